// Package tap lets a phone answer a call, without a session and without an open port.
//
//  1. The push of a call has ntfy's "http" action as a button. A tap on it posts a ticket to one topic of the same
//     server, without a login.
//  2. The ticket has the IDs of the calls, and a MAC under the user's push topic. It names no user and no place.
//  3. Every node subscribes to the topic, from 15 minutes back. It finds the user whose push topic gives that MAC, and
//     checks that each ID is a call of the last 12 hours that is addressed to that user.
//  4. The node proposes fsm.Tap, until it has an answer. The state machine posts each tap once, so nodes and
//     subscriptions may repeat it.
//
// A button that does nothing is worse than none, because an iPhone shows no failure. A node therefore offers it only
// if a test post without a login has come back since ntfy last refused the topic. It reports every failure to the
// operators. A test that has come back is repeated after an hour, or after a refused subscription as soon as the next one
// opens. A node may therefore take an hour to learn that ntfy refuses only posts without a login.
//
// Any client that knows the topic's name can post to it. A node reads the stream at a bounded rate into a bounded queue,
// and pauses between its searches for users. A flood therefore delays taps, but neither pushes nor the chat.
//
//	ticket.go    the ticket and the topic's name
//	listener.go  the subscription and the test posts
//	stream.go    reads ntfy's stream
//	access.go    whether the node offers the button, and what has failed
//	redeem.go    turns tickets into commands: steps 3 and 4
package tap
