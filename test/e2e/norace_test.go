//go:build !race

package e2e

const (
	slower = 1
	leeway = 3 // multiplies time limits that are not product guarantees, to allow for the load from parallel tests
)
