//go:build !race

package e2e

const (
	slower = 1
	leeway = 3 // factor for measurements without a limit in a law, because the tests run in parallel
	// together is the maximum number of parallel tests. It is more than there are, because tests that
	// wait for one of the lanes count, too.
	together = 100
)
