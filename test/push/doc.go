// Package push tests that a call rings or says that it did not, that a tap answers it, that each unread mention is pushed
// in time, and that nothing else is pushed. Each seed runs three nodes with real Raft and the real front end in virtual
// time, and a stand-in for ntfy. Leaders fail, the majority is lost, and ntfy refuses, ignores or limits nodes, while users
// chat (push_test.go), a bot and people call (storm_test.go), or members and strangers tap (phones_test.go).
//
// The oracle judges only the promises of docs/calls.md and docs/design.md. It compares the requests, the messages and the
// callers' screens with a record of the faults, and of what each user may get and answer (model_test.go). Exact timers
// belong in the unit tests of the product. If a seed fails, mend the product or the promise, and add no exception here.
//
// After any failure of ntfy, false warnings and false rings are allowed for 6 minutes. A voter of the majority that has
// had no failure for so long is called sound (senders_test.go). Only the leader pushes, or a voter that no sound one
// comes before.
//
// # Law 1: a call rings
//
// While the leader reaches ntfy or a voter is sound, an unread call reaches each phone within 2 minutes of the end of that
// phone's interval (delivery_test.go). So does a mention, while the leader reaches ntfy. The time begins again whenever
// the faults change, and 6 minutes after a 429.
//
// # Law 2: or else its caller is warned
//
// While no voter can ring phones, the author of a call that has not rung reads a warning within 30 s of the first failed
// push, or of the end of the phone's interval if that is later (warnings_test.go). No caller reads that pushes fail
// while a voter is sound.
//
// # Law 3: a tap answers its call, once, and does nothing else
//
// A valid ticket leads to "is coming" within 20 s, once a node of the majority has a subscription (taps_test.go). Each
// such message needs a ticket of its own that is still valid. A node does not push a call that it knows to be tapped.
//
// # Law 4: nothing else is pushed
//
// Each line of a push stands for an unread message that its user may get, and shows only what the settings allow
// (content_test.go). A call has the highest priority, and never replaces another push. A ticket lists only calls that its
// push shows and its user may answer (tickets_test.go). A process keeps a phone's minute and repeats no line, unless ntfy
// has not accepted the push. Faults excuse nothing here.
//
// # The runs
//
// A leader may be lost only when a node is stopped, isolated or brought back, so ntfy causes no election. A seed also
// fails if it judges too little. The bugs of planted_test.go and plantedtaps_test.go show that the laws can fail. Without
// MONIKER_LONG=1 only seed 0 runs, which is brief.
//
// Users act only while there is a leader, so the outcome of every command is known. They also wait until an isolated
// leader has stepped down, because it cannot know what they do at its successor. Clocks are not skewed.
//
// A seed fixes the faults, but not the scheduling. So a failing seed may need several runs:
//
//	go test ./test/push -from 7 -seeds 1 -count 10
package push
