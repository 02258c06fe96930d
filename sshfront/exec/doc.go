// Package exec runs the commands that need no terminal: `ssh host COMMAND`. It receives all its dependencies in a
// Channel, and has no access to the server or the connection. Package host applies the rules of admission and the
// rate limits, and package cmdsession keeps a command's session and retries its changes.
//
// The commands send, join, part, tail -f and mentions -f open a session, which operators can list and end, and which
// keeps the nickname from expiring. The other commands have no session. They stop as soon as their client loses access
// to the server.
//
// This package words the usage, help and warnings of its commands. Package texts says where other sentences belong.
//
// # Files
//
//	exec.go      Run, and the exit statuses
//	commands.go  the table of commands, their options and their help
//	session.go   maintains the session of a command while the command waits
//	send.go      send, join and part
//	sendline.go  parses the command line of send
//	read.go      tail and history
//	mentions.go  mentions, which builds on read.go
//	bounds.go    parses --before, --after, --since and --until
//	search.go    search
//	rollcall.go  rollcall
//	list.go      who, whois and rooms
package exec
