// Package exec runs the commands that need no terminal: `ssh host COMMAND`. It receives all its dependencies in a
// Channel, and has no access to the server or the connection. Package host applies the rules of admission and the
// rate limits, and package cmdsession keeps a command's session and retries its changes.
//
// The commands send, join, part, tail -f and mentions -f open a session, which operators can list and end. The other
// commands have no session. They stop as soon as their client loses access to the server.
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
//
// # Sessions and nicknames
//
// host.Client.LoginNick chooses a command's nickname, and refuses a job that has a person's key. Only admin is exempt.
// A command's session keeps the nickname from expiring. A suspended client loses its session after 9 seconds by
// default, and continues on a new session. The command mentions omits the user's own messages, so that a script never
// answers itself.
//
// # Piped text
//
// A node reads at most 1 MiB ahead, and refuses more than 1 MiB of white space between two messages. If a file has an
// invalid encoding in its first megabyte, nothing is sent. A stream continues with U+FFFD for the invalid bytes.
// Different text under a known --id is sent completely, unless it begins with all messages of the previous text.
// Package plain describes encodings, line ends and escape sequences.
//
// # Reading without a quorum
//
// A node that has had no quorum since it started shows nothing, because its copy may contain erased messages. A
// command waits 10 seconds for the quorum, and then exits with status 3. The command mentions -f exits with
// the same status after 20 seconds without a quorum.
//
// # Output
//
// The quote of a reply has the first 300 bytes of the text. The command mentions -f does not follow edits.
package exec
