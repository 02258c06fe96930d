// Package session runs the session of one user at a terminal, or of a program whose input is
// piped in. It logs the user in under a name, sends what they type to the cluster, and shows
// them what happens there.
//
// # What it guarantees
//
//   - A message is shown when it is committed, in the order that all users see. A message that
//     could not be sent comes back to its author.
//   - A user is shown only what they may read at that moment, and a message is sent only to the
//     place that it was typed for. The newest applied state decides both, because events can be
//     late or lost.
//   - No session waits for another one. Each has its own goroutines, its own cursor in the feed
//     of events and a bounded buffer.
//   - Each Take of a seat is followed by a Leave when the session ends, for whatever reason.
//
// # Files
//
// The session and its loop:
//
//	session.go     the loop, in the one goroutine that owns the session
//	inbox.go       how other goroutines wake that one up
//	deputy.go      that goroutine writes by itself, and a deputy acts while a write is stuck
//	login.go       getting a name; keys.go: codes that add a key to a user
//	welcome.go     what a user is shown on entering a place
//	typing.go      what keys and entered lines do
//	commands.go    lines that wait are sent or run, one after the other
//	feed.go        events become lines on the screen
//	view.go        which place the user looks at, and how its messages are shown
//	cutoff.go      what is typed waits while the node has no majority
//	standstill.go  a closed laptop or a suspended ssh goes on later
//	draft.go       a draft outlives a lost connection
//	carried.go     a terminal of moniker chat goes on at another node
//	ending.go      how a session ends, and the exit status
//
// Its parts, which know nothing of the session:
//
//	access.go      what the user may read, and where they may speak
//	input.go       lines that wait, or that came back to their author
//	screen.go      draws what is shown; presence.go: joins and leaves share a line
//	outbox.go      what waits to be written to the client
//	unread.go      counts messages in other places
//	idle.go        whether something is typed
//	terminals.go   the user's sessions on other nodes
//	prefs.go       the user's settings
//	moderation.go  tells of bans, topics and the like
//	reasons.go     tells why something was refused
//
// What is not of one session:
//
//	client.go      who the client is, and whether it may log in
//	host.go        what all sessions of a node share; pace.go: how fast a user may send
//	audience.go    which sessions an event wakes
//	cluster.go     what a session needs of its node
//	program.go     the rules of a session, for programs that have none
//	sender.go      sends for a command without a terminal
package session
