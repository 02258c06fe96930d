//go:build !race

package linear

const fewSeeds = 24

const withSQLite = true
