// Package adminclient is the client side of `moniker admin`. It sends a command to a running node's local
// socket, and reads and writes the files that the command names. Package admin runs the command in the
// node.
package adminclient
