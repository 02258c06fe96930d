// Package client is a client of moniker-json that outlives nodes. `moniker irc`, `moniker webhook` and the
// example bots use it. The page of package bot explains the protocol.
//
// # What it guarantees
//
//   - The program gets each event once and in order. After a lost connection the client continues at another
//     node, after the last event that it has got.
//   - Requests are done in the order of the calls. One without an answer is sent again under its id, so a
//     message is said once. Only a slash command is not, because it may not be done twice.
//   - Events wait in the node while the program does not take them. While a request is unanswered they wait in
//     the client, so that a program may call Do while it handles an event. So every program takes its events.
//
// # Files
//
//	client.go   what a program calls, and the queues of requests and events
//	run.go      goes from node to node, and serves one connection
//	dial.go     two ways to reach a node: OpenSSH, and a connection of package ssh
//	objects.go  the objects of the protocol
package client
