// Package transport carries bytes between the nodes of one cluster.
//
// Each node opens one TCP port, its Port. All connections use TLS 1.3, and both sides present a certificate from the
// cluster's own Authority. The ALPN name selects the protocol: a handler (Port.Handle), a stream layer for Raft
// (Port.Layer), or joining (Port.HandleJoin). A handler only receives connections from peers that have a certificate
// of this cluster and were known members when they connected. Conn.PeerID identifies the peer by its key fingerprint.
// A peer that is not yet known as a member is refused but may retry (Config.IsUnknownPeer). A removed node is refused
// permanently and immediately. Once Config.Denied returns true for a node and Port.Drop has returned, the node has no
// connections and cannot open new ones.
//
// The CA can be replaced while the port is running (Port.SetCredentials). Nodes switch to the new CA at different
// times, so a member whose key is in the Roster is accepted with a certificate from any CA. Any other peer needs a
// certificate from the port's current CA.
//
// A node that is not yet a member has no certificate. It calls Join with a one-time JoinToken. Both sides prove that
// they know the token without sending its secret. The proof is bound to the TLS connection, so a man in the middle
// cannot reuse it. Nodes prove knowledge of the cluster's shared secret in the same way (SecretToken), even to a node
// that is not yet a member (Newcomer).
//
// Nodes of different clusters refuse each other's connections. A port reports nodes of other clusters to its
// Observer. AwaitCaller and ClusterAt detect such nodes without a running port. Information about other clusters is
// never authenticated.
//
// WriteFrame and ReadFrame divide a connection into messages. Peer and Serve use them for
// numbered calls and one-way messages. RepeatConn uses them to shorten a message that repeats the one before it.
//
// The package does not depend on wall clocks. It measures time only to time out silent connections. Input sizes are
// checked before memory is allocated. A slow connection does not delay others, because handshakes have a deadline and
// a limited number of slots. When all slots are taken, the oldest handshake is aborted.
//
// The package does not deal with chat, Raft, membership decisions or files, and does not interpret the data that it
// carries. The Network is pluggable. Production uses TCP, and simulations use package memnet.
//
// The other packages in this directory serve any connection of the program. Package accept retries a listener, package
// dnscache remembers addresses while DNS is down, and package switchboard cuts the links of a demo.
//
// # Versions of a protocol
//
// During an upgrade, nodes of two consecutive releases run in the same cluster. Most changes need no new version:
//
//   - Decoders ignore bytes after the last field that they know, so a message can grow.
//   - A node answers a kind of call that it does not know with an error.
//
// A protocol name ends in its version, as in moniker-raft/3, and both sides must use the same name. Any other change
// therefore needs a new name, and one release that handles both names.
package transport
