//go:build !race

package linear

const longSeeds = 24

const withSQLite = true
