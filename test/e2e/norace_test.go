//go:build !race

package e2e

const (
	slower = 1
	leeway = 3 // multiplier for time limits that no invariant specifies, because the tests run in parallel
)
