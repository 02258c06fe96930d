// Command chaos starts a cluster of real node processes, puts load on it with real SSH
// clients, injects faults, repairs them, and reports which laws held. A law is a guarantee
// that moniker gives, for example "One owner": a name has one owner at a time.
//
//	go run ./test/chaos -for 60s -seed 7 -faults kill,pause,cut
//
// -list prints all faults. -faults all,-damage selects all faults except one family. -quick
// is a short run for use during development. Ctrl-C repairs all faults and judges the run so
// far. A second Ctrl-C ends the program and its nodes at once.
//
// As root on Linux, each node runs in a network namespace of its own. It also has a file
// system of its own if a fault needs one. Both end with this process, so nothing has to be
// cleaned up and several runs can go on side by side. On other systems the nodes listen on
// loopback and are connected by proxies. The report lists the faults that could not be
// injected there.
//
// Most faults overlap, and are repaired after some seconds. The families "lasting" and "crowd" and
// late-snapshot are scenes of several steps, which run alone. A lasting fault leaves a majority that can
// talk, and is not repaired until each node of that majority has accepted a command or 30 s are over.
// A scene that has begun is finished, even if that takes longer than -for.
//
// The cluster has a past. Its nodes are built so that they take a snapshot on request. Scenes
// use that for followers that need a snapshot, and for snapshots that are older than a move or a
// change of members. Unless the seed is a multiple of 4, the nodes also join a cluster whose log
// is already compacted.
//
// The seed fixes the sequence of faults and the random choices within each fault. It does not
// fix the timing of the processes, so the same command often finds the same problem, but not
// always.
//
// To test that the laws are really checked, -sabotage NAME builds nodes in which one mechanism
// is replaced by a wrong one. -prove runs all these builds, each under the faults that expose
// it, and reports which law detected each one and after how long.
//
// The parts are packages that know little of each other:
//
//	record    the record of a run, as plain data
//	node      the node program: moniker's, with a clock and a network that can be manipulated
//	relay     holds back one connection of a node, while the others flow
//	resolver  resolves the host names of nodes, also late, wrongly or not at all
//	autopsy   reads the data of a stopped node, with the node's own program
//	stage     the node processes, the network between them, and the faults
//	load      SSH clients that claim names, post, disconnect and return, and record what they saw
//	sabotage  the builds with a wrong mechanism, and the hooks for snapshots and raft's indexes
//	verdict   decides from the record alone whether the laws held
//	report    the HTML page with the plots
//
// The exit status is 0 if every law held and 1 if a law was broken. It is 2 if the run failed,
// if there was too little traffic to judge, if a kind of fault had no effect, or if a law could
// not be decided in time or is unchecked because its data is missing.
package main
