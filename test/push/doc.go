// Package push tests that each unread mention or call is pushed in time, and that nothing else is pushed. Each seed
// runs three nodes with real Raft and the real front end in virtual time. Users chat while leaders fail, the majority
// is lost, and a stand-in for ntfy refuses, hangs or loses its answers.
//
// The oracle shares no code with the sender. For each mention, the model records which line a push may have at which
// time (model_test.go). After the run, the requests are compared with that record (oracle_test.go). Each of the first 20
// seeds also fails if it judges too few mentions.
//
// Users act only while there is a leader, so the outcome of every command is known. They also wait until an isolated
// leader has stepped down, because it cannot know what they do at its successor. Clocks are not skewed.
//
// A seed fixes the faults, but not the scheduling. So a failing seed may need several runs:
//
//	go test ./test/push -from 7 -seeds 1 -count 10
package push
