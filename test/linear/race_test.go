//go:build race

package linear

const longSeeds = 6 // each takes ten times as long

const withSQLite = false // it takes twenty times as long

const quickSearch = checkTime
