// Package stage runs the node processes of a chaos run, each on its own simulated machine, and injects faults into
// the nodes and into the network between them.
//
// A machine is a network namespace. This process is the switch that connects the machines: it
// reads every packet, and drops, delays or throttles it as the active faults demand. Dropped
// packets are lost silently, as with a pulled cable. Nothing remains after a run, however it ends,
// because namespaces and devices end with the process that holds them, and the nodes are killed
// with it. Where network namespaces are not available (without root, or not on Linux), the nodes
// listen on loopback and a proxy connects each pair of them. Stage.Environment tells which is the
// case.
//
// Each family of faults has its own file, and FaultKinds lists all faults. A fault locks the nodes that it affects,
// so that no two faults affect one node at a time. Stage.Repair undoes one fault and Stage.RepairAll undoes all of
// them. Some repairs need a majority, for example replacing a node that lost its data. These repairs are retried
// until they succeed.
//
// A scenario (scenario.go) is a multi-step fault that runs with no other fault active. A scenario may check that the
// surviving nodes still accept commands, and record how long each node took to accept one.
//
// This package knows nothing about invariants or about the messages of clients.
package stage
