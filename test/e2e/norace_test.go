//go:build !race

package e2e

const (
	slower = 1
	leeway = 3 // factor for measurements without a limit in a law, because the tests run in parallel
)
