//go:build !race

package linear

const longSeeds = 24

const withSQLite = true

// quickSearch is porcupine's time limit for one name in the saboteur tests. A search usually takes a
// tenth of a second, so it is faster to record another history than to wait for a long one.
const quickSearch = checkTime / 4
