// Package transport carries bytes between the nodes of one cluster.
//
// Each node opens one TCP port, its Port. All connections use TLS 1.3, and both sides show a
// certificate of the cluster's own Authority. The ALPN name selects the protocol: a handler
// (Port.Handle), a stream layer for raft (Port.Layer), or joining (Port.HandleJoin). When a
// handler gets a connection, the other side is authenticated: Conn.PeerID is the fingerprint
// of its key, it has a certificate of this cluster, and it was neither denied nor a stranger
// when the connection was made. A removed node is denied for ever. A stranger is a node that
// is not known as a member, and it may try again (Config.Stranger). Removing a node takes
// effect at once: after Config.Denied returns true for it and Port.Drop has returned, the node
// has no connections and gets no new ones.
//
// The authority can be replaced while the port runs (Port.SetCredentials). Nodes do that at
// different times, so a member whose key is known (Roster) is accepted with a certificate of any
// authority. Other keys need one of the port's present authority.
//
// A node that is not a member yet has no certificate. It joins (Join) with a JoinToken that is
// valid once. Both sides prove that they know the token. The proof includes a value that is
// unique to the TLS connection, so the secret is never sent and a man in the middle cannot use
// the proof. A secret that all nodes share is proven in the same way (SecretToken), also to a node
// that is no member yet (Newcomer).
//
// Nodes of different clusters refuse each other. A port reports them (Observer), and AwaitCaller and
// ClusterAt find them without a port. None of this is authenticated.
//
// WriteFrame and ReadFrame divide a connection into messages. Peer and Serve use them for
// numbered calls and one-way messages.
//
// The package does not depend on wall clocks. It measures time only to give up on a silent
// connection. Input is limited before memory is allocated for it. A slow connection does not
// delay others: handshakes have a deadline and a limited number of slots, and when all slots
// are taken, the oldest handshake is closed.
//
// The package knows nothing of chat, raft, the reasons for membership, files, or the meaning
// of the data. The network is replaceable (Network): production uses TCP, simulations use
// package memnet.
//
// # Versions of a protocol
//
// Nodes of different releases work in one cluster during an upgrade. The name of a protocol
// ends in its newest version: moniker-raft/2. The node that dials offers this version and all
// earlier ones. The node that answers selects the newest version that it also knows, and
// Conn.Version returns it on both sides. This is part of the TLS handshake (ALPN). It
// therefore needs no extra message, and no attacker between the nodes can change it. Release
// 0.1.0 offers and knows version 1 of each protocol.
//
// A change that a node of version 1 would reject needs a new version:
//
//   - Raise the number in the protocol's name. Handlers still get the connections of
//     earlier versions.
//   - If Conn.Version is lower, send the earlier form, and do not expect the newer one.
//   - Decoders ignore bytes after the last field they know, so that most messages can
//     grow without a new version. Those of 0.1.0 do not.
//   - A new kind of call needs no version. A node that does not know it answers with
//     an error.
package transport
