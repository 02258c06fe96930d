//go:build race

package linear

const fewSeeds = 6 // each takes ten times as long

const withSQLite = false // it takes twenty times as long
