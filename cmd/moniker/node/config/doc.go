// Package config defines and validates the options of a node. They come from the command line, the
// environment and the record in the data directory, in that order of precedence. [Config.Merge] returns the
// record that a node starts with.
package config
