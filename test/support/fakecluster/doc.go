// Package fakecluster provides a fake cluster for front end tests: two nodes that share one real state machine,
// without Raft or a network. A test can pause commits, lose results, advance cluster time and make the replica fall
// behind.
//
// The package imports neither sshfront nor session, so that their internal tests can use it. Its log comes from
// package test/support/memlog, which the tests of chat, slash and admin use directly.
package fakecluster
