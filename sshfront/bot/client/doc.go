// Package client implements a moniker-json client that fails over between nodes. `moniker irc`, `moniker webhook` and
// the example bots use it. The documentation of package bot explains the protocol.
//
// # Guarantees
//
//   - The program receives each event once and in order. After losing a connection, the client resumes on another
//     node, after the last event that it received.
//   - Requests are executed in call order. An unanswered request is resent with the same ID, so a message is posted
//     only once. Slash commands are never resent, because they must not run twice. The next login ends the session
//     of an unanswered or cancelled request, so that the old node cannot execute it after later requests.
//   - The client does not wait for a silent node while another answers. It dials the nodes half a second apart, and
//     uses the first that answers. If its own node is silent for a second, it searches beside the connection, and
//     stays if its node answers first. With OpenSSH, that search begins only when ssh gives up.
//   - Every program must consume its events. Unconsumed events normally queue up on the node. While a request is
//     outstanding, they queue up in the client instead, so that a program can call Do while it handles an event.
//
// # Files
//
//	client.go      the API, and the request and event queues
//	run.go         the reconnect loop
//	search.go      chooses a node, and notices when it falls silent
//	link.go        dials one node and reads its events
//	connection.go  handles the requests and events of the chosen node
//	dial.go        the two transports: an OpenSSH subprocess and an ssh.Conn
//	objects.go     the protocol objects
package client
