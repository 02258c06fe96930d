// Package push tests that a call rings or says that it did not, that each unread mention is pushed in time, and that
// nothing else is pushed. Each seed runs three nodes with real Raft and the real front end in virtual time, and a
// stand-in for ntfy. The oracle shares no code with the product. It compares the requests and the callers' screens with
// a record of the faults, and of which line a push may have at which time (model_test.go).
//
// In push_test.go, users chat, read, edit, leave and lose their keys. In storm_test.go, a bot sends bursts of calls,
// some larger than a room's memory, and people call from a terminal on each node. Meanwhile leaders fail and the
// majority is lost. Nodes run without a push URL, or ntfy refuses, ignores or limits some or all of them.
//
// # Law 1: a call rings
//
// While a voter of the majority reaches ntfy, each unread call reaches the phone of each member with push, at the
// highest priority (delivery_test.go). It may wait for these, and then for 2 s:
//
//   - Its mailbox, for a minute after that mailbox's last push to the phone. One mailbox has the calls of people and
//     the calls of one user. The other has bots' calls of rooms.
//   - Its room, if it is a bot's call of a room: 1, 2, 4, 8 and then 10 minutes after each push for that room. The
//     backoff starts again after 15 quiet minutes. The mailbox then adds a minute at most.
//   - A new leader, for 6 s.
//   - Each voter that cannot push and does not know it yet, until 15 s after its first failed push has ended. A push
//     ends within 10 s. The stand-in then has 11 s. With one silent node that makes 38 s in all, and with two 76 s.
//   - A node that reaches ntfy again, for 70 s after its last failed push. After a 401 or a 403, the mailbox of that
//     push waits a minute, and the node need not stand in for 5 or 15 minutes.
//   - 5 s for each push before it, within 5 minutes of a 429. A 429 calls for no stand-in.
//
// A call is given up after 15 minutes, and a process need not push one that had left the memory before it began. The
// intervals also hold as lower bounds for each node (rate_test.go), but a node may repeat what another one has pushed.
// Only the leader pushes, and one stand-in while the leader cannot (senders_test.go).
//
// # Law 2: or else its caller is warned
//
// If no voter of the majority reaches ntfy, or the node that pushes gets a 429, the author of a call that has not rung
// reads the warning within 15 s of the end of the first failed push (warnings_test.go). If pushes failed before the
// call, that time counts from the call. If the checks must have found the failure, the answer itself warns. No caller
// is warned once the node that pushes has been healthy for 15 s. A 429 counts for 5 minutes.
//
// A stand-in learns of a 403 or a 429 only by pushing. If it has itself rung the phone within the last minute, the 15 s
// therefore begin when that interval ends. A 403 for a single topic among accepted pushes is no failed push.
//
// # The runs
//
// A leader may be lost only when a node is stopped, isolated or brought back, so ntfy causes no election. Each of the
// seeds 0 to 20 also fails if it judges too little. The bugs of planted_test.go show that the checks can fail.
// Without MONIKER_LONG=1 only seed 0 runs, which is brief.
//
// Users act only while there is a leader, so the outcome of every command is known. They also wait until an isolated
// leader has stepped down, because it cannot know what they do at its successor. Clocks are not skewed.
//
// A seed fixes the faults, but not the scheduling. So a failing seed may need several runs:
//
//	go test ./test/push -from 7 -seeds 1 -count 10
package push
