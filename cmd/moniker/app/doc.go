// Package app parses the command line and wires together the components of a node. It is the only package that knows
// all of the components. It also bootstraps or joins a cluster on a node's first start.
//
// # Goroutines
//
// run (serve.go) starts the node, the SSH server, the admin socket and the metrics port. The SSH server stops first,
// so that its sessions can end in the log. The node follows, and then the socket and the metrics.
//
//   - Raft has a few goroutines, and two for each follower. backgroundLoops in cluster/node.go lists the node's own.
//   - The SSH server has one goroutine for the fan-out, one for the scheduler, and a few for each connection. A
//     session has one that reads the keyboard. Shared workers draw for all sessions.
//   - Three goroutines write the log file, standard output and standard error. They may block indefinitely, but a
//     goroutine that logs never waits, because a full queue drops lines.
//   - The admin socket has 32 slots, 16 of them for watch. If none is free, a client that has paused for 30 s loses
//     its slot. The metrics port has 256 connections, and waits 10 s for a client.
//
// At exit the process waits up to 5 s for the node's goroutines, and 5 s for the others.
//
// # Adding an option of serve
//
// Add a field to config.Config, a field to datadir.Further, and a row to the table in node/config/options.go. The
// option then has an environment variable, and the data directory remembers it. Probe the variable in
// test/compat/variables_test.go, and run .ci/run update.
package app
