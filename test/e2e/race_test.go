//go:build race

package e2e

const (
	slower = 5 // factor for all time limits
	leeway = slower
)
