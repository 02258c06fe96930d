// Package moves tests that a client's requests take effect in their order, although the client moves between nodes. Each
// seed runs three nodes with real Raft and the real front end in virtual time. Its clients are moniker chat, a bot with
// package client, and moniker irc.
//
// # The law
//
// Once a request of a client has taken effect, none of its earlier requests does. The final state is therefore that of
// the client's order.
//
// In each round, one node is cut off from the other nodes, or paused, which also cuts it off from its clients. Each
// client makes a change, such as an invitation, and then takes it back. The node returns with the requests that it still
// holds, and no change may come back (moves_test.go). Before some rounds, the node loses its lease while its clients
// stay, so that they have other sessions than at their login. In some rounds, the second node fails too.
//
// cost_test.go checks that a move without an unanswered request takes no further command. sessions_test.go plays fixed
// cases on a fake cluster: which sessions a move ends, and what users and the log are shown.
//
// # More seeds
//
// Without MONIKER_LONG=1 only seed 0 runs. A seed fixes the faults, but not the scheduling. So a failing seed may need
// several runs:
//
//	go test ./test/moves -from 7 -seeds 1 -count 10
package moves
