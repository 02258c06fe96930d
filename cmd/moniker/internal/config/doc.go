// Package config defines and validates the options of a node. They come from the command line, the
// environment and the record in the data directory, in that order of precedence. [Config.Merge] returns the
// record that a node starts with.
//
// A new cluster's secret must be random characters or plain words, because anything else may be an unexpanded
// placeholder. A cluster that has registered such a secret continues to use it, with a warning.
package config
