// Package bot serves programs that chat: the SSH subsystem moniker-json. A bot and its node send
// each other JSON objects, one a line. docs/bots.md explains the protocol to authors of bots, and
// schema.json describes every object. Package client is the other end, in Go.
// Package host decides who may log in, read, and send how fast. Package ops has the operations.
//
// # What it guarantees
//
//   - A bot gets the events of the places that it may read, in their order. If it connects
//     again and names the last event that it has seen, it first gets what came after that.
//   - Each request is answered once on a connection. The node sends a request again by itself when
//     the cluster did not answer, until it does, unless it is a slash command. A message that the
//     bot sends again under the same id, on any node, is not said twice. Another message under that id is said.
//   - A bot that does not read, or that floods, costs only itself: it has one goroutine for its
//     input and one for the rest, which writes nothing new while the bot does not read.
//
// # Files
//
//	bot.go        the loop, from the hello to the end
//	protocol.go   the objects of the protocol; input.go reads their lines, and decode.go their fields
//	events.go     follows the events, and finds what was missed; describe.go adds what they mean for the reader
//	kinds.go      the table of requests
//	request.go    takes a request through the rate limit and the cluster to its answer
//	job.go        the fields that requests share: a place, a user, a short text
//	messages.go   say, edit, delete, react; once.go has the ids under which the cluster says a message once
//	rooms.go      join, leave, topic, and moderation
//	user.go       nick and slash commands; offer.go has those of bots
//	lists.go      rooms, conversations, users and bans
//	history.go    history, mentions, search
//	positions.go  how far the user has read
package bot
