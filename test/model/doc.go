// Package model is an explicit-state model checker for the nickname ownership protocol. It is independent of the
// implementation and imports no other moniker package. The model has nodes, leader changes, lost, delayed and
// duplicated messages, clock jumps and sleeping machines. Each protocol rule can be disabled to see which invariant
// is violated without it. Every state that the search visits is checked against the invariants.
//
// # How to read it
//
//	go test ./test/model -v -run TestWithoutRuleInvariantIsViolated/anchor    print the shortest counterexample without that rule
//	go test ./test/model -v -run Invariants -walks 1000000 -depth 150 -seed 7
//
// A trace has one line per move. The columns are the real time in seconds, the cluster time after the move, and the
// move with its effects. n2#4 is incarnation 4, which runs on n2. s3 is a session. *sun* and *moon* are nicknames.
//
//	 at  cluster
//	  0        0  n1 is suspended
//	  0        0  a second passes
//	  1        0  a second passes
//	  2        0  a second passes
//	  3        0  n1 is resumed
//	  3        3  n1 proposes an entry -> with a Tick; cluster time is 3; n1#1 ENDS; n2#2 ENDS; ...
//	BROKEN  Never early: a stall or a change of leader used up a lease: ...
//
// The files are
//
//	rules.go                  the rules that can be disabled
//	state.go                  the state of the model
//	machine.go, nicknames.go  the replicated state machine
//	leader.go                 the leader
//	node.go, clients.go       the nodes and their clients
//	moves.go, apply.go        which moves are possible, and their effects
//	invariants.go             the invariants that are checked
//	search.go                 breadth-first search and random walks
//	scenarios.go              the configuration in which each rule is tested
//
// # What is modelled
//
// There are up to three nodes. Raft may elect any running node at any time. The previous leader's uncommitted entries
// may survive, be lost, or be appended in a later term of the same node. Real time advances in whole seconds. Each
// node has a wall clock that may jump and a monotonic clock that stops while the machine sleeps. A leader's clock may
// run fast. A process may be suspended, crash and restart, a machine may sleep, a node may be partitioned, and Raft
// may stall. Messages may be lost, delayed, reordered and duplicated. Followers may apply entries late. The commands
// are Register, Renew, Attach, Claim, Post, Release, Detach, Tick, LeaderStart and a change of the TTL and grace
// period. Commands in a stream are numbered. There are two nicknames, two users and three connections.
//
// # What is not modelled
//
//   - Raft consensus. There is a single log, and only the newest leader commits to it. Messages from an old leader
//     are lost.
//   - Fractions of a second. Work that the real code does every 250 ms happens once per second, and a node's safety
//     margin of 2% plus 250 ms becomes one second.
//   - Permanent lag. A lagging node catches up in one step.
//   - The leader's processing time. Time passes only while the leader is idle, suspended or stalled. Otherwise a
//     leader could delay its Tick indefinitely, and the invariant "Never late" could not be checked.
//   - Cleaning up an ended incarnation in batches of a thousand. The model cleans up in one step.
//   - The periodic sweep that detaches sessions without a client. In the real code, the sweep is only a fallback for
//     the rule detachFollows, and it runs too late to satisfy the invariant "No ghosts".
//   - Look-alike nicknames, guests, registration, rooms, taps, all limits except the session limit, snapshots, restoring
//     into a new epoch, node removal, admin commands, Exit, and idempotency keys. In the real code, idempotency keys
//     are only a fallback for the rule unsentAfterEnd.
//   - Liveness. The model checks only time bounds, not that something eventually happens.
//
// # What the invariants mean here
//
// "Never early" is checked in two ways. First, a lease must last for its TTL in real time, counted from when its last
// accepted renewal was sent. That check is not enough, because a node cannot renew while no leader is working.
// Second, a lease must therefore last for one TTL of working time, in which a leader is running, accepting commands
// and committing. Working time is counted from the last renewal or, after a leader change, from when the first new
// leader began to accept commands. A stall may shorten this TTL by one second. In addition, a lease must not expire
// if its renewal reached the leader before the Tick was proposed.
//
// "Never late" is checked against two clocks. In cluster time, a lease may last TTL + 1 seconds, and another TTL + 1
// seconds from the start of the first new leader. In the time during which leaders were working, one extra second is
// allowed per leader change. "Fenced" is checked in the log, where a post from an ended session or with a stale token
// must be refused. "Fenced" is also checked on each node, which must stop relying on its lease before the lease
// expires.
//
// # Rules found by the model
//
// neverShortens: a renewal never moves a lease's deadline earlier. A deadline is normally the time of the last
// renewal plus the current TTL. If the TTL is reduced, the next renewal could set an earlier deadline than the
// previous renewal promised. A node that is partitioned at that point learns of neither the new TTL nor the renewal.
// The node would keep relying on the old deadline after its lease has expired. With a short grace period, another
// user could already own one of its nicknames by then.
//
// drainBeforeLeading: a node starts to lead a new term only after everything that it submitted to Raft in an earlier
// term has been applied or rejected. Otherwise an old LeaderStart would use up a lease extension, and an old Register
// or Renew would be granted at an outdated cluster time.
//
// # How much is checked
//
// With MONIKER_LONG=1, go test visits about 10,000 states per scenario and runs 10,000 random walks in each of
// AllFaultsConfig and FlappingLeaderConfig, with all rules enabled. Without that variable, it does a fifth as much. A
// larger run visited 200,000 states per scenario (8.0 million in total, exhaustive to a depth of 9 to 39 moves) and
// ran a million walks per configuration (282 million states). That run found no violation. If any rule in the table
// below except drainBeforeLeading is disabled, 2,000 walks per configuration are enough to find a violation.
//
// # The rules
//
// With all rules enabled, every invariant holds in all visited states. Each line below names a rule and the invariant
// that is violated without it. The last column is the length, in moves, of the shortest counterexample in the rule's
// scenario. Two rules on one line are redundant, so the violation occurs only if both are disabled.
//
//	leaderClock                        Never early                 3
//	anchorAfterBarrier                 Never late                 13
//	markAfterBarrier                   Never early                 9
//	timeStandsStill                    Never early                 8
//	drainBeforeLeading                 Never late                 19
//	stampOfItsTerm                     Never early                 9
//	stampOfItsTerm+laterStampsOnly     Time is the log's           9
//	anchorAfterBarrier+laterStampsOnly Time is the log's           5
//	turnCapped                         Never early                 6
//	idleTurns                          Never late                  5
//	stallAddsNothing                   Never early                 8
//	idleStamps                         Never late                 13
//	leaderStartExtends                 Never early                 8
//	oncePerRenewal                     Never late                 16
//	leaderStartFirst                   Never early                 8
//	ttlInForceThen                     Never early                 6
//	neverShortens                      Fenced                      8
//	neverShortens                      Fenced                     11
//	renewCounter                       Never late                 10
//	expiryOnlyInTick                   Never early                 5
//	tickLast                           Never early                 5
//	tickLast                           The owner returns at once   8
//	tickWaitsForRenew                  Never early                 5
//	endIsFinal                         An end is final             7
//	compareAndSwap                     Never early                 9
//	rivalsRefused                      One owner                   3
//	ownerJoins                         The owner returns at once   3
//	graceFirst                         Never early                 5
//	graceFixed                         Never early                 6
//	tokensGrow                         Fenced                      3
//	sessionChecked                     Fenced                      5
//	tokenChecked+claimWaits            Fenced                      5
//	detachFollows                      No ghosts                   4
//	leaveNamesSession                  No ghosts                   5
//	onceOnly                           Exactly once                5
//	gapRefused                         Exactly once                5
//	unsentAfterEnd                     Exactly once               14
//	worthApplied                       Fenced                      7
//	firstSending                       Fenced                      7
//	bootClock                          Fenced                      6
//	margin                             Fenced                      4
//
// Some rules have no line of their own. laterStampsOnly, tokenChecked and claimWaits are needed only if another rule
// is disabled, as shown above. oneTick protects no invariant but saves log entries. The second tickLast line covers
// the rule that a batch executes an owner's Attach before it expires the grace period.
package model
