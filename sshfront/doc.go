// Package sshfront is the SSH front end: it authenticates users by their keys and runs their
// sessions and commands.
//
// # What it promises
//
//   - A user is the key that authenticated, never one that was merely offered.
//   - Unauthenticated connections keep no other address out: see package gate.
//   - A client that does not read costs the others nothing. Once a write has been stuck too
//     long, a terminal loses its connection, and a bot its channel.
//   - Everything from outside is bounded: connections, in all and of an address, handshakes,
//     requests, new keys, sizes, input. A client that exceeds a bound gets a message that says so.
//   - Serve returns after all its goroutines.
//
// # What it does not know
//
// Raft, leaders, other nodes except their addresses, and what an admin command does. It uses
// the cluster through session.Cluster, which the program provides.
//
// # Where to find what
//
//	server.go     accepts connections that package gate admits; refuse.go refuses the others
//	handshake.go  authenticates; keychoice.go finds the right one among a client's keys
//	conn.go       carries one connection
//	memory.go     charges channels to the budget, and ends those of a client that holds too much
//	pipe.go       reads the input of a command, and keyboard.go that at a terminal
//	liveness.go   finds out whether the client is there, and what it has read; suspension.go waits for it
//	channel.go    turns the requests of a channel into a session or a command
//	exec.go       connects a channel to `ssh host COMMAND`, and bot.go to a bot; output.go writes for both
//	resume.go     the requests of moniker chat, whose terminals outlive a node
//	hostkeys.go   offers a new host key to clients, and finds out which of them learn it
//	bans.go       ends sessions when a network is banned
//
// The packages below it:
//
//	internal/host    the rules for every way in: admission, the session, the rate limit, what a user may read
//	session          one user at a terminal or a pipe: the login, and the way of a typed line
//	internal/exec    the commands without a terminal
//	bot              programs that chat: the protocol moniker-json, with its Go client and examples
//	resume           carries the terminal of moniker chat from node to node
//	gate             admission of connections; internal/budget: the bytes that they make the node keep
//	internal/scheduler  decides when a session or a handshake may run
//	internal/proxy   the PROXY header, by which a load balancer names the client
//	chat             the slash commands; internal/texts: refusals and notices
//	internal/ops     the operations that every way in calls, with the laws Audience and Consent
//	internal/online  lists the users who are connected
//	internal/search  finds old messages, for /search and `ssh host search`
//	line             the line editor; internal/queue: what was entered and is not done
//	internal/screen  draws and writes; internal/timeline: events become lines
//	record           messages, events, rooms and users as JSON, for programs
//	export           a room or a person as JSON lines
//	render           text, tables and colours on a terminal; markup reads what users write
//	nick             which names look alike; keycode: codes for another device
//	pubkey           users' public keys as people have them, and which of them can log in
//	internal/words   splits command lines, for both kinds of command
//	amount           spans, sizes, numbers and on/off as people write them; when: points in time
//	internal/packer  cuts piped or pasted text into messages
//	plain            what a terminal would show of a program's text; charset: its encoding
//	safe             removes from text what others must not be shown
//
// Tests stand beside their subject, and use internal/fronttest and internal/fakecluster. The tests of this
// package cover connections, and check every rule on every way in.
package sshfront
