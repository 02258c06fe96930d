// Package push tests that a call rings or says that it did not, that a tap answers it, that each unread mention is pushed
// in time, and that nothing else is pushed. Each seed runs three nodes with real Raft and the real front end in virtual
// time, and a stand-in for ntfy. The oracle shares no code with the product. It compares the requests, the messages and
// the callers' screens with a record of the faults, and of what a user may get and answer at which time (model_test.go).
//
// In push_test.go, users chat, read, edit, leave and lose their keys. In storm_test.go, a bot sends bursts of calls,
// some larger than a room's memory, and people call from a terminal on each node. Meanwhile leaders fail and the
// majority is lost. Nodes run without a push URL, or ntfy refuses, ignores or limits some or all of them.
//
// In phones_test.go, members tap the buttons that they have got: at once, late, repeatedly, and after they have lost
// their address or a right. Strangers post junk and altered tickets, and members make tickets for messages that do not
// call them. Meanwhile subscriptions also break or go silent, a node with a stale state is the only one that listens, and
// changes overtake taps that their nodes have already checked.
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
// # Law 3: a tap answers its call, once, and does nothing else
//
// Each "is coming" needs its own call in its place, and a ticket for that call under its author's topic (taps_test.go).
// When the message is posted, the call is at most 12 hours old, and that topic is current and not exposed. The author may
// log in, is in the room, is not muted, and does not ignore the caller.
//
// A valid ticket leads to such a message within 2 s, if a node of the majority has a subscription that works. After a
// fault it has 15 s from the time at which that holds again. A node that reaches ntfy has a subscription within 100 s,
// once its failed requests no longer count against it. The law has these exceptions:
//
//   - A ticket is given up 15 minutes after it was posted to ntfy.
//   - A node takes 60 taps of one user at once, and then 10 a minute. The runs stay below that.
//   - A ticket adds no message if a tap of its user already follows the call.
//   - A ticket that was refused may be posted later, when its user has the right again, because each new subscription
//     repeats the last 15 minutes.
//   - A tap that its node has already checked is posted even if its user begins to ignore the caller meanwhile.
//   - A member may answer a call that was made before they joined the room.
//
// A ticket has only IDs and a MAC, so it names no user and no room. It lists only calls that its push shows and that its
// user may answer, so a member outside a private room learns nothing (tickets_test.go). A node adds the button exactly
// while its test has come back and ntfy does not refuse the topic. The refusal of a subscription lasts until another one
// opens. A node tests the topic at most once an hour.
//
// No node pushes a call once it has applied a tap for that call, or for a later call of its mailbox and place that it
// would otherwise push. Law 1 excuses only those calls. A newer call must ring, also after a failover, even if the message
// of a tap follows it.
//
// # The runs
//
// A leader may be lost only when a node is stopped, isolated or brought back, so ntfy causes no election. Each of the
// seeds 0 to 20 also fails if it judges too little. The bugs of planted_test.go and plantedtaps_test.go show that the
// checks can fail. Without MONIKER_LONG=1 only seed 0 runs, which is brief.
//
// Users act only while there is a leader, so the outcome of every command is known. They also wait until an isolated
// leader has stepped down, because it cannot know what they do at its successor. Clocks are not skewed.
// All nodes are down during the 12 hours that a ticket needs to expire.
//
// A seed fixes the faults, but not the scheduling. So a failing seed may need several runs:
//
//	go test ./test/push -from 7 -seeds 1 -count 10
package push
