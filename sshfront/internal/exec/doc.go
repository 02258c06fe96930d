// Package exec runs the commands that need no terminal: `ssh host COMMAND`. It gets all that it
// needs in a Channel, and knows neither the server nor the connection. Package host decides who may
// run a command, read, and send how fast.
//
// send, join, part, tail -f and mentions -f have a session, which operators list and end. The others have
// none, and end as soon as their client would not be admitted.
//
// # Files
//
//	exec.go      Run, and the exit statuses
//	commands.go  the table of commands, their options and their help
//	session.go   keeps the session of a command while the command waits
//	send.go      send, join and part; sendline.go reads the command line of send
//	read.go      tail and history; mentions.go: what mentions adds to that
//	bounds.go    the IDs and times between which they read
//	search.go    search
//	list.go      who, whois and rooms
package exec
