// Package rules tests that every interface of the front end enforces the same rules, such as those for admission,
// privacy, moderation and rate limits. An interface is a terminal, a pipe, an exec command, a bot request or a bridge.
//
// TestEveryInterfaceEnforcesEveryRule checks each row of the table in rules_test.go on the rows of
// fronttest.Interfaces that it applies to. Two tests fail if an exec command or a bot request is in no table. The other
// files have the checks of one subject each, and the tests of that subject that need no table.
//
// To add a rule, write a function that checks it on a fronttest.Fixture, and add a row to the table. A request that
// acts in a room has a row in chatActions (actions_test.go).
//
// # How to run it
//
// The tests use no seeds. By default each rule is checked on about a quarter of its interfaces. A long run checks
// every pair, so use it to select one rule:
//
//	MONIKER_LONG=1 go test ./test/front/rules
//	MONIKER_LONG=1 go test ./test/front/rules -run EveryRule/privacy/quotes
package rules
