// Package sshfront is the SSH front end: it authenticates users by their keys and runs their
// sessions and commands.
//
// # Guarantees
//
//   - A user is identified by the key that authenticated, never by a key that was merely offered.
//   - Unauthenticated connections cannot lock out clients from other addresses. See package gate.
//   - A client that does not read does not slow down other clients. Once a write has been stuck for too long, a
//     terminal loses its connection and a bot loses its channel.
//   - Everything that a client controls is limited: connections (in total and per address), handshakes, requests, key
//     exchanges, sizes and input. A client that exceeds a limit gets a message that says so.
//   - Serve returns only after all its goroutines have exited.
//
// # Out of scope
//
// The package knows nothing about Raft, leaders, other nodes (except their addresses) or what an admin command does.
// It accesses the cluster through session.Cluster, which the program provides.
//
// # Bounds on reads
//
//   - A login, entering a room, /mentions and /rooms read up to 2 MiB of unread messages from the archive. The rest
//     of the current room and of DMs follows in steps of that size. "/mentions more" takes 16 steps or 2 s.
//   - /history reads up to 1,000 messages or 256 KiB. Exec commands and bots read one page at a time.
//   - If the archive does not answer in 5 s, a page has only the messages in memory, and reports the others as
//     unavailable.
//   - Lists hold the state's lock for one group of sessions or 500 rows at a time.
//   - Tab completion visits at most 5,000 members, and the sessions in larger rooms. Once the cluster knows over 500
//     users, it counts as a read in the rate limit. The Crowd benchmarks of package chat measure lists and
//     completion.
//
// # Read positions
//
// A read position advances only after the client has confirmed the bytes, and never past a message for the user that
// they have not seen. The screen counts rows to know whether a key was pressed while such a message was visible.
// After a resize or a failover it cannot know, so it repeats the message.
//
// # Layout
//
//	server.go     accepts connections that package gate admits; refuse.go refuses the others
//	handshake.go  authenticates clients; keychoice.go selects one of a client's keys
//	conn.go       serves one connection
//	memory.go     charges channels to the memory budget, and evicts them if a client exceeds it
//	pipe.go       reads a command's piped input; keyboard.go reads its terminal input
//	liveness.go   sends keepalives, which also confirm reads; suspension.go waits for silent clients
//	channel.go    turns the requests of a channel into a session or a command
//	exec.go       connects a channel to `ssh host COMMAND`, and bot.go to a bot; output.go writes for both
//	resume.go     handles the requests of moniker chat, whose terminals outlive a node
//	hostkeys.go   offers a new host key to clients, and tracks which of them learn it
//	bans.go       ends sessions when a network is banned
//
// The subpackages are:
//
//	internal/host    rules shared by all interfaces: admission, sessions, rate limit, read access
//	session          one user at a terminal or a pipe: login and the handling of typed lines
//	internal/exec    the commands without a terminal
//	bot              the moniker-json protocol for bots, with its Go client and examples
//	resume           moves the terminal of moniker chat from node to node
//	gate             admission of connections; internal/budget: their memory accounting
//	internal/scheduler  decides when a session or a handshake may run
//	internal/proxy   the PROXY header, in which a load balancer passes the client's address
//	chat             the slash commands; internal/texts: refusals and notices
//	internal/ops     operations shared by all interfaces, with the Audience and Consent invariants
//	internal/search  finds old messages, for /search and `ssh host search`
//	internal/chathistory  reads history from memory and the archive; internal/mention: finds mentions
//	internal/push    sends unread mentions to an ntfy server
//	internal/lookup  finds the owner of a nickname
//	internal/reconnect  the order in which a client tries nodes
//	lang             translations; fsmtime: converts the state's times; internal/zone: time zones
//	line             the line editor; internal/queue: unsent lines and their audiences
//	internal/screen  draws the screen; internal/timeline: turns events into lines; internal/reading: decides what is read
//	record           messages, events, rooms and users as JSON, for programs
//	export           exports a room or a user as JSON lines
//	render           text, tables and colours on a terminal; markup: parses users' formatting
//	nick             detects lookalike nicknames; keycode: codes for adding another device
//	pubkey           parses users' public keys and decides which of them can log in; internal/authority: certificates
//	internal/words   splits command lines, for both kinds of command
//	amount           human-readable durations, sizes, numbers and on/off; when: points in time
//	internal/packer  splits piped or pasted text into messages
//	plain            reduces program output to what a terminal would show; charset: its encoding
//	safe             sanitizes text before it is shown to other users
//
// Tests live in or below the package that they test, and use internal/fronttest and internal/fakecluster. The tests of
// this package cover connections, resume, host and search through a server, and check every rule on every interface.
package sshfront
