// Package host has the rules for a user who is connected to a node. A terminal, a pipe, `moniker
// chat`, a command and a bot are views of one Attachment, and read through one Reader. None of them
// decides by itself who may enter, stay, read, or send how fast. The package knows no screen.
//
// # What it guarantees
//
//   - Access is decided by the newest applied state, because events can be late or lost.
//   - A reader gets the present text of a message. It gets no deleted or replaced text, and no
//     event of a room from before its own membership, except messages that the history has.
//   - A reader learns when events or messages are missing.
//   - A command or a bot never ends a terminal of its user, and never slows one down.
//   - Each name that a session gets is counted and logged once, and so is its end.
//
// # The life of a program
//
//	why := client.NotAdmitted()            may it enter?
//	user := client.Attach(way, wake, wake) a seat, with the client's address
//	defer user.Close(how)
//	user.Login(ctx, name)                  a session under a name
//	user.Wait(cost, now), user.Propose     or user.Do, which repeats until there is an answer
//	reader := user.NewReader()             reader.Next gives events; a Follower adds old messages
//	user.Check()                           after each wake-up: why the session has ended
//
// A terminal does the same in steps, because it stays responsive while it waits.
//
// # Files
//
//	cluster.go     what the front end needs of its node; health.go follows whether the node serves
//	host.go        what all clients of a node share: configuration and counters
//	log.go         limits the lines of the log that any client can cause
//	client.go      who a client is, and whether it may enter and stay; networks.go: banned networks
//	attachment.go  a client's session in the cluster: its seat, name and commands
//	audit.go       records that an operator of the cluster enters a private room
//	program.go     the login, the retries and the end of a command or a bot
//	command.go     the session of a command that outlasts interruptions; sender.go sends piped text
//	series.go      the ids by which a repeated command sends nothing twice
//	rate.go        how fast a user may send
//	access.go      what a user may read
//	reader.go      events; revisions.go keeps their texts current
//	backlog.go     old messages, in pages; quote.go: those that replies answer;
//	               mentions.go: those that are meant for a user
//	follower.go    old messages and then events, for programs
//	routes.go      which sessions an event is for; presence.go: which logins and logouts are announced
//	audience.go    has the scheduler wake those sessions
package host
