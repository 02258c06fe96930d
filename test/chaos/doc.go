// Command chaos starts a cluster of real node processes, puts load on it with real SSH clients, injects faults,
// repairs them, and reports which invariants held. An invariant is a guarantee that moniker gives, for example "One
// owner": a nickname has one owner at a time.
//
//	go run ./test/chaos -for 60s -seed 7 -faults kill,pause,cut
//
// -list prints all faults. -faults all,-damage selects all faults except one family. -quick is a short run for use
// during development. Ctrl-C repairs all faults and checks the run so far. A second Ctrl-C terminates the program and
// its nodes immediately.
//
// With -each, a fault is repeated until it has an effect, and the run ends when each selected fault has been injected.
// The run fails if one is missing at the end of -for, even if this machine cannot inject it.
//
// As root on Linux, each node runs in its own network namespace. It also has its own file system if a fault needs
// one. Namespaces and file systems disappear with this process, so nothing has to be cleaned up and several runs can
// execute concurrently. On other systems the nodes listen on loopback and are connected by proxies. The run and its
// report list the faults that could not be injected there.
//
// Most faults overlap and are repaired after a few seconds. The families "lasting" and "crowd" and the fault
// late-snapshot are multi-step scenarios, which run with no other fault active. A lasting fault leaves a connected
// majority, and is not repaired until each node of that majority has accepted a command or 30 s have passed. No
// new fault is chosen after -for, and a fault that has started lasts its full time.
//
// Some checks need faults of their own:
//
//   - Elections are bounded (lasting-uneven, lasting-inbound). A bare majority runs for 20 s while one fsync in 20, or
//     one packet in 100, takes 400 ms. Or a former leader cannot be dialled for 10 s. The term may rise by 2 at most.
//   - Status is true (the same faults, lasting-dns and lasting-burst). If `admin status --strict` passes on any node,
//     each voter must accept a message within 6 s. Only two failures in a row count, because the status needs time to
//     notice a fault.
//   - One configuration (late). A connection is 7 to 12 s late, or delivers a snapshot that is older than a join.
//   - No crowd hurts the cluster (crowd). While 300 users log in to the leader and leave, the term must not rise and
//     no post may take over 3 s.
//
// -beside REVISION mixes in the previous release, whose node program is built from that git revision. The first node
// and every other one begin with it, so the cluster has its feature level. Each restart switches a node to the other
// release, which must then open the node's files. All faults and invariants apply. The run is inconclusive unless each
// release has led a node of the other.
//
// -skew makes the wall clocks disagree for the whole run, and the clock faults add to it. The nodes renew their leases
// every 5/3 s, so a skew such as 7.3s also shifts their renewals against each other.
//
// The nodes join with tokens, so chaos does not test --peers. A run writes run.json, which -judge reads again.
//
// Even a short run exercises log compaction, because the nodes are built with a hook that takes a snapshot on
// request. Scenarios use the hook to create followers that need a snapshot, and snapshots that predate an address
// change or a membership change. Unless the seed is a multiple of 4, the nodes also join a cluster whose log is
// already compacted.
//
// The seed fixes the sequence of faults and the random choices within each fault. It does not
// fix the timing of the processes, so the same command often finds the same problem, but not
// always.
//
// To test that the invariants are really checked, -sabotage NAME builds nodes in which one mechanism is replaced by a
// buggy one. -prove runs all these builds, each under the faults that expose its bug, and reports which invariant
// detected each bug and after how long.
//
// The harness consists of loosely coupled packages:
//
//	record    the record of a run, as plain data
//	node      moniker's node program, with a clock and a network that can be manipulated
//	relay     delays one connection of a node without affecting the others
//	resolver  resolves the host names of nodes, optionally late, wrongly or not at all
//	autopsy   reads the data of a stopped node, with the node's own program
//	stage     the node processes, the network between them, and the faults
//	load      SSH clients that claim nicknames, post and reconnect, and record what they saw
//	sabotage  the builds with a planted bug, and the hooks for snapshots and raft's indexes
//	verdict   decides from the record alone whether the invariants held
//	report    the HTML page with the plots
//
// The exit status is 1 if an invariant was violated, 2 if the run failed or an invariant's data is missing, and 0
// otherwise. Two results can occur by chance:
//
//   - The run is inconclusive, because it had too little traffic, a fault had no visible effect, or a search ran out of
//     time. Every run reports this, but only a run with -strict exits with 2. That flag is for seeds that are known to
//     pass.
//   - The term rose too much during one lasting fault or crowd. The fault is then repeated at once. The invariant is
//     violated if this happens twice, and in at least half of the faults of that kind.
//
// A run that cannot build or start its nodes or clients says that there is no verdict, and gives the cause.
//
// The limits on time apply to every run, so a run needs a machine that is not busy with other work.
//
// Network namespaces need TUN devices. Disk faults need strace, one-way connections need nft, and power cuts need loop
// devices and mkfs.ext4.
package main
