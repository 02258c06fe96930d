//go:build race

package e2e

const (
	slower   = 5 // factor for all time limits
	leeway   = slower
	together = 4 // maximum number of parallel tests, because every process needs CPU time
)
