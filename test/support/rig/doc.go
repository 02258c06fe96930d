// Package rig provides the helpers shared by the test harnesses that run real processes: test/e2e, test/compat,
// test/chaos, test/bench and test/picture. Tests of the product's packages may import it, too.
//
//	build.go      Build and BuildForTest build a program of this module
//	process.go    Start and Run start a process, and capture its output and exit status
//	node.go       Node starts, joins and administers a node
//	output.go     Output collects what a process or a node prints, and a test can wait for it
//	poll.go       Eventually and WaitUntil wait for a change that another process makes
//	ssh.go        Dial connects a user whose key is derived from the nickname
//	tempdir.go    SocketDir creates a directory for Unix sockets
//	screen.go     Screen is a terminal emulator
//	terminal.go   StartInTerminal runs a process on such a screen
//	skip.go       RequireTools and SkipUnavailable skip a test that this machine cannot run
//
// The package imports no product code and knows none of the product's invariants. Each harness decides what to run
// and what is correct, so that the harnesses cannot share a mistake in their checks.
//
// Every wait has a deadline. On Linux, no process outlives the program that started it.
package rig
