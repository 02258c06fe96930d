// Package exec runs the commands that need no terminal: `ssh host COMMAND`. It gets all that it
// needs in a Channel, and knows neither the server nor the connection.
//
// # Files
//
//	exec.go      Run, and the exit statuses; argv.go splits a command line into words
//	commands.go  the table of commands, their options and their help
//	send.go      send, join and part; packer.go cuts piped text into messages
//	read.go      tail and history
//	list.go      who, whois and rooms
package exec
