// Package config defines and validates the options of a node. They come from the command line, the
// environment and the record in the data directory, in that order of precedence. [Config.Merge] returns the
// record that a node starts with.
//
// A new cluster's secret is refused as an unexpanded placeholder if it has both punctuation and a word such as "secret"
// or "vault". Punctuation alone causes a warning, and so does a placeholder that the cluster has registered already.
package config
