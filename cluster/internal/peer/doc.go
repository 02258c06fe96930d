// Package peer talks to the other nodes: where they are, the connections to them, and the calls and
// one-way messages on those connections. Raft's own messages use only Dial.
//
// Other parts register a handler for their kind of message with Handle or HandleOneway, and send
// with Call or Send. The one message that this package answers itself is the Report.
//
// # Invariants
//
//   - The numbers of the kinds are append-only, and Decode ignores added fields at the end. A node
//     drops a one-way message of an unknown kind, and answers such a call with an error, which the
//     caller gets as a transport.RemoteError.
//   - A connection to a node is used only after that node has proven its key. An address is a hint.
//   - A removed node may only ask for a report, and whether this node can succeed it as leader.
//   - Finding an address never waits for the state's lock, because raft asks for every message.
package peer
