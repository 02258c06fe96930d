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
//   - A removed node may send only MsgReport and MsgElectable.
//   - Address lookups never wait for the state lock, because raft looks up an address for every message.
//
// # Addresses
//
// A peer has up to three addresses: where it last answered, the address in the state, and the address in raft's
// configuration. Any of them can be outdated, so a dial tries them all, at most 200 ms apart, and finally the last IP
// address that worked. The address that answers is stored at once, because this node may be the next to move.
package peer
