// Package client implements a moniker-json client that fails over between nodes. `moniker irc`, `moniker webhook` and
// the example bots use it. The documentation of package bot explains the protocol.
//
// # Guarantees
//
//   - The program receives each event once and in order. After losing a connection, the client resumes on another
//     node, after the last event that it received.
//   - Requests are executed in call order. An unanswered request is resent with the same ID, so a message is posted
//     only once. Slash commands are never resent, because they must not run twice.
//   - Every program must consume its events. Unconsumed events normally queue up on the node. While a request is
//     outstanding, they queue up in the client instead, so that a program can call Do while it handles an event.
//
// # Files
//
//	client.go   the API, and the request and event queues
//	run.go      the reconnect loop, and the handling of one connection
//	dial.go     the two transports: an OpenSSH subprocess and an ssh.Conn
//	objects.go  the protocol objects
package client
