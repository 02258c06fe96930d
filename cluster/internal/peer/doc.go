// Package peer handles communication with the other nodes. It tracks their addresses, manages the connections, and
// carries calls and one-way messages. Raft uses only Dial and has its own message protocol.
//
// Other components register a handler for a message kind with Handle or HandleOneway, and send messages with Call or
// Send. This package itself handles only MsgReport.
//
// # Invariants
//
//   - Message kinds are never renumbered, and Decode ignores unknown trailing fields. A node drops a one-way message
//     of an unknown kind. It responds to a call of an unknown kind with an error, which the caller gets as a
//     transport.RemoteError.
//   - A connection is used only after the peer has authenticated with its key. An address is only a hint.
//   - A removed node may send only MsgReport, MsgElectable and MsgMember.
//   - Address lookups never wait for the state lock, because raft looks up an address for every message.
//
// # Addresses
//
// A peer has up to three addresses: where it last answered, the address in the state, and the address in raft's
// configuration. Any of them can be outdated, so a dial tries them all, at most 200 ms apart, and finally the last IP
// address that worked. The address that answers is stored at once, because this node may be the next to move.
//
// # Adding a message
//
// Data that must be the same on all nodes goes through the log. A message is for the rest, such as a question about
// one node. A new field goes at the end of its message, and is optional for as long as the previous release does not
// send it.
//
//  1. Append a kind to message.go.
//  2. Give the payload a type with a Serialize method, like request in package secrets. Bound each string and list.
//  3. Register the handler in the constructor of the component that answers, as roster.NewAuthorizer does. A one-way
//     handler must not block.
//  4. Call with a deadline from the node's timing.Timing. base.ParallelMap and base.AtLeastN ask several nodes at
//     once.
//  5. Treat an error as no answer, and never as a yes. During a rolling upgrade, nodes of the previous release answer
//     the new kind with a transport.RemoteError.
//  6. Test it with fake.Ports, pin its bytes, and give its decoder a fuzz target. Test its purpose in test/sim, and
//     run TestRollingUpgrade in test/compat with MONIKER_LONG=1.
package peer
