//go:build !race

package long

// Race is true if the race detector is on, which makes code several times slower.
const Race = false
