// Package app parses the command line and connects the parts of a node. It is the only package that knows
// all of them. It also bootstraps or joins a cluster at the first start.
package app
