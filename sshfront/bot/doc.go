// Package bot serves chat bots over the SSH subsystem moniker-json. A bot and its node exchange JSON objects, one per
// line. docs/bots.md explains the protocol to bot authors, and schema.json describes every object. Package client
// implements the client side in Go. Package host applies the rules of admission, of reading and of rates. Package chat
// implements the operations. This package words the errors of the protocol, and package texts says where other
// sentences belong.
//
// # Guarantees
//
//   - A bot receives the events of the places that it may read, in order. If it reconnects and passes the ID of the
//     last event that it saw, it first receives the events that it missed.
//   - Each request is answered once per connection. The node retries a request until the cluster responds, except
//     for a slash command that posts nothing and may have been applied. If the bot resends a message with the same
//     request ID, on any node, the message is not posted twice. A different message that reuses the ID is posted
//     normally.
//   - A bot that floods or stops reading affects only itself. Each bot has one goroutine for its input and one for
//     everything else. The second goroutine writes nothing new while the bot is not reading.
//
// # Files
//
//	bot.go          the connection loop, from hello to disconnect
//	protocol.go     the protocol objects; input.go reads request lines, and decode.go decodes their fields
//	moves.go        ends the session that a hello replaces, and binds a connection to its session
//	events.go       follows the events and reports gaps; describe.go adds reader-specific fields
//	kinds.go        the table of request types
//	request.go      drives a request through the rate limit and the cluster to its response
//	job.go          resolves the fields that requests share, such as the place and the target user
//	messages.go     say, edit, delete, react
//	idempotency.go  the idempotency keys of messages
//	rooms.go        join, leave, topic, and moderation
//	user.go         nick and slash commands; offer.go registers the slash commands of bots
//	lists.go        rooms, conversations, users and bans
//	history.go      history, mentions, search
//	positions.go    read positions
//
// # Adding a request
//
// The request "command" runs any slash command. Add a request only if programs need fields or errors that they can
// compare. It needs an entry in kinds.go, an object in schema.json, its fields in package client, and an entry in
// fronttest.Interfaces. A request that acts in a room has its entry in chatActions instead, which is in
// test/front/rules/actions_test.go. These tests fail until all four agree:
//
//	go test ./sshfront/bot/... ./test/front/rules -run 'Schema|InterfaceTable'
//
// Also send the request in test/compat/requests_test.go, so that the next release records it.
package bot
