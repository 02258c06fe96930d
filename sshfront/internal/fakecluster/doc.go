// Package fakecluster is the cluster of the front end's tests: two nodes on one real state machine, without
// Raft or a network. A test can hold proposals, lose answers, advance cluster time and let the replica
// fall behind.
//
// It imports neither sshfront nor session, so that their internal tests can use it. Its log is package
// test/memlog, which the tests of chat and admin use directly.
package fakecluster
