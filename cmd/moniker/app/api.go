package app

import (
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/resources"
	"moniker/transport"
)

// Streams holds the standard input, output and error streams of the process.
type Streams = cmdio.Streams

// PaceCollector tunes the garbage collector's target percentage to the memory in use, immediately and after each
// collection. It does nothing if GOGC is set. Call it once per process.
func PaceCollector() { resources.TuneGC() }

// Config configures a node.
type Config = config.Config

// Token returns a function that reads the join token. The first argument is the value of the --token flag, which is
// @FILE or "-" for standard input. If the flag is empty, Token uses the second argument, which comes from the
// environment and is the token itself or @FILE. Token returns nil if both arguments are empty.
func Token(value, environment string, read func(path string) ([]byte, error)) (func() (transport.JoinToken, error), error) {
	return config.NewTokenLoader(value, environment, read)
}
