// Package host enforces the rules for users who are connected to a node. Terminals, pipes, `moniker chat`, exec
// commands and bots all act through an Attachment and read through a Reader, so none of them implements its own
// admission, access control or rate limiting. The package does no rendering.
//
// # Guarantees
//
//   - Access is decided by the newest applied state, because events can be late or lost.
//   - A reader gets the current text of a message, never a deleted or replaced text. Of the events that happened in a
//     room before its user joined, it gets only the messages that are still in the history.
//   - A reader learns when events or messages are missing.
//   - An exec command or a bot never evicts or slows down a terminal session of the same user.
//   - Each login and each logout is counted and logged exactly once.
//
// # Lifecycle of an exec command or bot
//
//	client.AwaitCatchUp(ctx, server)               wait until the state is recent enough
//	reason := client.NotAdmitted()                 check admission
//	name, err := client.LoginNick(kind, "")        choose the nickname
//	user := client.NewAttachment(kind, wake, wake) open a local seat; nothing is proposed yet
//	defer user.Close(how, reason, timeout)
//	user.Login(ctx, name)                          claim a nickname, which starts the session
//	user.Wait(cost, now), user.Propose             or user.Do, which retries until there is an answer
//	reader := user.NewReader()                     reader.Next returns events; a Follower adds history
//	user.Check()                                   after each wake-up, check whether the session has ended
//
// A terminal logs in, proposes commands and reads events asynchronously, because it must stay responsive while it
// waits.
//
// # Delivery
//
// An event's route is computed once. Sessions outside the route skip the event, so a quiet session never falls off
// the feed's ring. Events in the ring's pages are never overwritten, so readers share them without copying.
//
// A Follower reads history up to the position at which it continues in the feed. If the feed has moved on meanwhile,
// it reads history again from there, so no message is missed or repeated.
//
// # Files
//
//	cluster.go      the interfaces that the front end needs from its node
//	health.go       tracks whether the node can serve
//	host.go         the configuration and counters that all clients of a node share
//	log.go          rate-limits log lines that any client can trigger
//	client.go       a client's identity and admission; networks.go matches banned networks
//	loginnick.go    the nickname of a login, and the refusal of a job that has a person's key
//	attachment.go   a client's session in the cluster: its seat, nickname and commands
//	moves.go        ends the session that a client has abandoned on another node
//	audit.go        records that a cluster operator enters a private room
//	program.go      login, retries and session checks for exec commands and bots
//	command.go      an exec command's session, which is reopened after interruptions
//	sender.go       sends piped text
//	idempotency.go  the keys that prevent a retried command from sending duplicates
//	rate.go         per-user rate limits; archivelock.go serializes a user's archive reads
//	access.go       which places a user may read
//	reader.go       reads events; revisions.go applies later edits and deletions to them
//	backlog.go      reads history in pages
//	quote.go        finds the messages that replies quote
//	mentions.go     selects the messages that are addressed to a user
//	roll.go         waits for the answers to a call
//	follower.go     reads history and then live events, for exec commands and bots
//	routes.go       which sessions an event is routed to
//	presence.go     which logins and logouts are announced
//	fanout.go       wakes the sessions on an event's route through the scheduler
//
// A node ends sessions when the access lists in its state change, rather than on an event, because a snapshot can skip
// events. For announcing joins, a room's size is the smaller of its members and the cluster's sessions, because both
// are known without counting and are the same on every node.
package host
