//go:build !race

package e2e

const (
	slower = 1
	leeway = 3 // multiplies the time limits that no invariant specifies, to allow for the load of parallel tests
)
