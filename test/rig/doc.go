// Package rig holds what the harnesses of real processes share: test/e2e, test/compat, test/chaos,
// test/bench and test/picture. Tests of the product's packages may import it, too.
//
//	build.go      Build and Program link a program of this module
//	process.go    Start and Run start a process, and keep its output and exit status
//	output.go     Output collects what a process or a node prints, and a test can wait for it
//	poll.go       Eventually and Holds wait for a change that another process makes
//	ssh.go        Dial connects a user whose key is derived from the name
//	screen.go     Screen is a terminal emulator
//	terminal.go   StartInTerminal runs a process on such a screen
//	skip.go       RequireTools and Unavailable skip a test that needs something that a machine may lack
//
// The package imports nothing of the product and knows none of its laws. A harness decides what to
// run and what is correct, so that a mistake in one judge cannot hide in another.
//
// Every wait has a deadline. On Linux, no process outlives the program that started it.
package rig
