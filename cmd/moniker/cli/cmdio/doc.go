// Package cmdio has what a command exchanges with its caller: the standard streams, inputs that may be a file or
// standard input, and errors with an exit status and a hint.
package cmdio
