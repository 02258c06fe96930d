package app

import (
	"moniker/cmd/moniker/internal/config"
	"moniker/cmd/moniker/internal/memlimit"
	"moniker/cmd/moniker/internal/stdio"
	"moniker/transport"
)

// Streams are the standard streams of the process: In, Out and Err.
type Streams = stdio.Streams

// PaceCollector sets the pace of the garbage collector by the memory in use, now and after each
// collection. It does nothing if the operator has set GOGC. A process calls it once.
func PaceCollector() { memlimit.PaceCollector() }

// Config configures a node. [config.Config] documents its fields. It is not an alias, so that the
// methods of that type stay out of the public API.
type Config config.Config

// Validate returns an error if an option is invalid. It has no side effects.
func (c Config) Validate() error { return config.Config(c).Validate() }

// Token returns a function that reads the join token. value is that of --token: @FILE, or - for
// standard input. Without it, environment has the token or @FILE. Token returns nil if there is neither.
func Token(value, environment string, read func(path string) ([]byte, error)) (func() (transport.JoinToken, error), error) {
	return config.Token(value, environment, read)
}
