// Package sshfront is the SSH front end: it authenticates users by their keys and runs their
// sessions and commands.
//
// # Directories
//
// This package is the SSH server. Below it, each directory imports only those before it:
//
//	wakeup/     lets a goroutine wait for a signal or a duration
//	text/       parses, cleans, translates and formats text, and knows no users or rooms
//	limit/      protects a node from its clients
//	reconnect/  finds a node for a client
//	chat/       the rules that all interfaces share; fsm has the last word on what a user may do
//	slash/      the slash commands
//	exec/       the interface `ssh HOST COMMAND`
//	bot/        the interface for bots, and their Go client
//	terminal/   the interface for a person at a terminal, and for a pipe
//
// # The way of a line
//
// The packages follow in the order in which a line meets them. Start reading at terminal/session, chat and
// chat/host.
//
// The user connects, and claims a nickname:
//
//	limit/gate         admits the connection, and reads the client's address from a load balancer
//	limit/budget       limits its memory
//	chat/pubkey        decides which keys can log in, and whom a certificate logs in as
//	limit/loglimit     keeps its refusals from filling the log
//	chat/clientkind    says whether a person or a program has connected
//	chat/admission     decides whether it may log in, and under which nickname
//	text/nick          checks the nickname, and detects look-alikes
//	chat/keycode       has the codes that add another device
//
// Keystrokes become a line:
//
//	terminal/session   runs one terminal or pipe, and drives the steps below
//	terminal/line      edits the line
//	wakeup             wakes the session when there is work
//	terminal/queue     holds it, with its audience, until the cluster accepts it
//
// Or a program sends the line:
//
//	exec               runs `ssh host COMMAND`
//	exec/cmdsession    keeps its session, and retries its changes
//	text/flaghelp      lists a command's flags in its help
//	bot                serves the moniker-json protocol
//	text/plain         converts piped bytes and files to plain text
//	text/packer        splits piped or pasted text into messages
//
// The line becomes a command for the cluster:
//
//	slash              runs the slash commands
//	text/words         splits their arguments
//	text/amount        parses durations, sizes and numbers
//	text/when          parses points in time, and time zones
//	chat/lookup        finds the owner of a nickname, and the connected users
//	text/safe          removes unsafe characters
//	chat               builds the command for all interfaces, with the Audience and Consent invariants
//	limit/ratelimit    delays a user who is too fast
//	chat/host          has the client's session in the cluster, and proposes the command
//	chat/auditlog      first records an operator's join or invitation in a private room of others
//	chat/propose       says what can become of the proposal
//
// The cluster commits the command, and on every node the line reaches the other screens:
//
//	chat/fanout        wakes the sessions that its event concerns
//	limit/scheduler    decides when each session runs
//	chat/delivery      hands a session the events that its user may read
//	terminal/timeline  turns events into rows of text
//	chat/mention       decides whom a message addresses
//	text/match         finds a nickname, a keyword or a search term in a text
//	chat/texts         words refusals and notices, and says which package a sentence belongs in
//	text/lang          translates them
//	text/fsmtime       converts the state's times
//	text/markup        parses the author's formatting
//	text/render        wraps and colours the rows
//	terminal/screen    draws them above the prompt
//	terminal/reading   decides when the message counts as read
//	chat/record        turns the event into JSON for scripts and bots
//
// The line rings phones:
//
//	chat/calls         has calls, pushes, taps and the roll, and leads from @all to the phone and back
//
// The line is read later:
//
//	chat/chathistory   reads messages from memory and the archive
//	chat/search        finds old messages
//	chat/export        writes a room or a user as JSON lines
//
// A node fails on the way:
//
//	terminal/resume    moves the terminal of moniker chat to another node
//	reconnect          finds a node that answers, for every client
//
// # Packages for other programs
//
// Only [moniker/sshfront/bot/client] is for other modules. Write a bot with it, starting from bot/examples.
//
// # Guarantees
//
//   - A user is identified by the key that authenticated, never by a key that was merely offered.
//   - Unauthenticated connections cannot lock out clients from other addresses. See package gate.
//   - A client that does not read does not slow down other clients. Once a write has been stuck for too long, a
//     terminal loses its connection and a bot loses its channel.
//   - Everything that a client controls is limited: connections (in total and per address), handshakes, requests, key
//     exchanges, sizes and input. A client that exceeds a limit gets a message that says so.
//   - A read is limited in size and in time, and a long list holds the state's lock for only one part at a time. See the
//     packages chathistory and lookup.
//   - A read position advances only after the client has confirmed the output, and never past a message for the user
//     that they have not seen. See package reading.
//   - Serve returns only after all its goroutines have exited.
//
// # Out of scope
//
// The package knows nothing about Raft, leaders, other nodes (except their addresses) or what an admin command does.
// It accesses the cluster through host.Cluster, which the program provides.
//
// # Files
//
//	server.go     accepts connections that package gate admits; refuse.go refuses the others
//	config.go     configures a Server; counts.go has its metrics
//	handshake.go  authenticates clients; keychoice.go selects a key, and credential.go says what it counts as
//	conn.go       serves one connection
//	memory.go     charges channels to the memory budget, and evicts them if a client exceeds it
//	pipe.go       reads a command's piped input; keyboard.go reads its terminal input
//	liveness.go   sends keepalives, which also confirm reads; suspension.go waits for silent clients
//	channel.go    turns the requests of a channel into a session or a command
//	exec.go       connects a channel to `ssh host COMMAND`, and bot.go to a bot; output.go writes for both
//	packets.go    splits all output into small SSH packets
//	resume.go     handles the requests of moniker chat, whose terminals outlive a node
//	hostkeys.go   offers a new host key to clients, and tracks which of them learn it
//	bans.go       ends sessions when a network is banned
//
// # Tests
//
// The tests in this directory cover the SSH server: handshakes, channels, limits, hostile clients and failover. The
// tests of another package are in or below its directory. Three suites test the whole front end:
//
//	test/front/rules          checks every rule on every interface
//	test/front/typists        simulates users and webhooks under random faults
//	test/front/features       covers features that span packages, such as guests, the roll call and search
//
// The tests share these packages:
//
//	test/support/fronttest    runs a real SSH server, and simulates its clients
//	test/support/fakecluster  has two nodes on one real state machine, without Raft
//	test/support/testkey      has the SSH keys
//	test/support/fake         has further test doubles
package sshfront
