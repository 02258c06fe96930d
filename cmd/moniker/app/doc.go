// Package app parses the command line and wires together the components of a node. It is the only package that knows
// all of the components. It also bootstraps or joins a cluster on a node's first start.
package app
