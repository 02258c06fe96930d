// Package model checks the rules of name ownership without the code that implements them. It
// is an explicit-state model checker. Its small world has nodes, leaders that change, messages
// that are lost, late or repeated, clocks that jump and machines that sleep. Each rule can be
// turned off, to see which law breaks without it. If a law breaks in any state that the search
// visits, it is found. The package uses no other package of moniker.
//
// # How to read it
//
//	go test ./test/model -v -run TestWithout/anchor    the shortest way to break a law without that rule
//	go test ./test/model -v -run Laws -walks 1000000 -depth 150 -seed 7
//
// A story has one line for each move: real time in seconds, cluster time after the move, the move
// and its effects. n2#4 is incarnation 4, which runs on n2. s3 is a session. *sun* and *moon* are
// names.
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
//	rules.go             the rules that can be turned off
//	state.go             the state of the world
//	machine.go, names.go the replicated state machine
//	leader.go            the leader
//	node.go, clients.go  the nodes and their clients
//	moves.go, make.go    which moves are possible, and their effects
//	laws.go              the laws that are checked
//	search.go            breadth-first search and random walks
//	scenarios.go         the configuration in which each rule is tested
//
// # What is modelled
//
// There are up to three nodes. Raft may elect any running node at any time. Entries that the last
// leader gave to raft survive it or not, or are appended in a later term of the same node. Real
// time advances in whole seconds. Each node has a wall clock that may jump and a monotonic clock
// that stops while the machine sleeps. A leader's clock may be fast. A process may be suspended,
// crash and restart, a machine may sleep, a node may be cut off, and raft may be stuck. Messages
// are lost, delayed, reordered and repeated. Followers may apply entries late. The commands are
// Register, Renew, Attach, Claim, Post, Release, Detach, Tick, LeaderStart and a change of TTL
// and grace period. Commands in a stream are numbered. There are two names, two users and three
// connections.
//
// # What is not modelled
//
//   - The consensus of raft: there is one log, and only the newest leader commits to it. The
//     messages of an old leader are lost.
//   - Parts of a second: what the code does every 250 ms happens every second, and the margin of
//     2 % and 250 ms that a node keeps is one second.
//   - Permanent lag: a node that is behind applies everything in one step.
//   - The time that a leader needs for its work: time passes only when the leader has nothing to
//     do, is suspended or is stuck. Only this makes "Never late" a question that can be checked.
//   - The cleanup after an incarnation in steps of a thousand: here it happens at once.
//   - The sweep that detaches sessions without a client. It is a second protection beside
//     detachFollows, and slower than the law allows.
//   - Similar names, guests, registration, rooms, all limits but one, snapshots, restoring into a
//     new epoch, removal of nodes, operator commands, Exit, and line ids, which are a second
//     protection beside unsentAfterEnd.
//   - Liveness: only bounds are checked, not that something happens eventually.
//
// # What the laws mean here
//
// "Never early" is checked in two ways. First, a lease lasts its TTL in real time from when its
// last accepted renewal was sent. A leader could satisfy this and still leave a node no time to
// renew. So second, a lease also lasts a TTL of time in which a leader works (it is open, runs and
// commits), from its last renewal or from the first leader that opened after it. A stall may use
// up one second of that. In addition, a renewal that reached the leader before the Tick was
// proposed is in time.
//
// "Never late" is checked in cluster time (TTL + 1, and the same again from the first new leader)
// and in the time that leaders worked, of which each change of leader may lose a second. "Fenced"
// is checked in the log, where an ended session or an old token must not post, and in the nodes,
// which must stop relying on their lease before it ends.
//
// # Rules found by the model
//
// neverShortens: the deadline of a lease is its last renewal plus the TTL in force then. If the
// TTL is reduced, the next renewal would move the deadline before the one that the previous
// renewal promised. A node that is cut off in between knows neither the new TTL nor that renewal.
// It would rely on the old promise after its lease has ended, and with a short grace period after
// another user owns the name. So the later of the two deadlines counts.
//
// drainBeforeLeading: a node starts to lead a new term only after everything that it gave to raft
// in an earlier term is applied or refused. Otherwise an old LeaderStart would use up an
// extension, and an old Register or Renew would be granted at an outdated cluster time.
//
// # How much is checked
//
// With MONIKER_LONG=1, go test visits about 10,000 states in each scenario and makes 10,000 random
// walks in each of two worlds, Wide and Flapping, with all rules on. Without the switch it does a
// fifth of that. A larger run visited 200,000 states in each scenario (8.0 million in all, which
// are all states up to 9 to 39 moves away) and made a million walks in each world (282 million
// states). No law broke. 2,000 walks in each world detect every missing rule in the table below
// except drainBeforeLeading.
//
// # The rules
//
// With all rules on, every law holds in all visited states. Without a rule, the law in its line
// breaks. The last column is the smallest number of moves for that in the rule's scenario. Two
// rules in one line protect the same thing: no law breaks while one of them is on.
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
// Not in the table: laterStampsOnly, tokenChecked and claimWaits are needed only if another rule
// is off, see above. oneTick protects no law but saves entries. The rule that a batch takes an
// owner's Attach before the end of the grace period is the second line of tickLast.
package model
