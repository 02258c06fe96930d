// Package host connects a client to its node, from its admission to the end of its session. Terminals, pipes,
// `moniker chat`, exec commands and bots all act through a Client and an Attachment, so none of them can bypass a rule.
//
// The rules themselves are in packages that know nothing of this one:
//
//	chat/admission   who may log in or stay, and under which nickname
//	limit/ratelimit  how fast a user may write and read
//	chat/propose     what can become of a proposal, and when to retry it
//	chat/auditlog    which changes of an operator are recorded first
//	chat/fanout      which sessions an event wakes
//	chat/delivery    what a session may read
//
// # Guarantees
//
//   - An exec command or a bot never evicts or slows down a terminal session of the same user.
//   - Each login and each logout is counted and logged exactly once.
//   - A session ends when the access lists in the state change, rather than on an event, because a snapshot can skip
//     events.
//
// # Lifecycle of an exec command or bot
//
//	client.AwaitCatchUp(ctx, server)               wait until the state is recent enough
//	reason := client.NotAdmitted()                 check admission
//	name, err := client.LoginNick(kind, "")        choose the nickname
//	user := client.NewAttachment(kind, wake, wake) open a local seat; nothing is proposed yet
//	defer user.Close(how, reason, timeout)
//	n, err := user.Actor().ParseNickToClaim(name)
//	user.Login(ctx, n)                             claim the nickname, which starts the session
//	user.TakeRateToken(cost, now), user.Apply      obey the rate limit, and propose a change
//	reader := user.Events.NewReader()              reader.Next returns events
//	user.Check()                                   after each wake-up, check whether the session has ended
//
// A terminal logs in, proposes commands and reads events asynchronously, because it must stay responsive while it
// waits.
//
// # Files
//
//	cluster.go      the interfaces that the front end needs from its node
//	host.go         the configuration and counters that all clients of a node share
//	health.go       tracks whether the node can serve
//	client.go       a client's identity
//	catchup.go      waits until the node's state is recent enough for a client
//	admit.go        applies the admission rules to a client, and counts and logs refusals
//	attachment.go   a client's session in the cluster: its seat and its nickname
//	program.go      the login and the session checks of exec commands and bots
//	moves.go        ends the session that a client has abandoned on another node
//	throttle.go     applies the rate limits to a client; archivelock.go serializes a user's archive reads
//	apply.go        proposes changes
//	ending.go       why a session has ended
package host
