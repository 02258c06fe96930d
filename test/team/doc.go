// Package team checks the laws of the team file. It runs the admin commands and the SSH login on a real state machine,
// without Raft, at the oldest and the newest feature level. It knows the sync only by its output and its effects.
//
// Each case makes a company with a past (company_test.go), and syncs right, old, wrong and truncated files
// (file_test.go), with and without consent. Some syncs fail halfway, and some follow a restore. Every sync must keep
// the laws in laws_test.go. Then an operator syncs the right file and follows the printed advice (operator_test.go),
// which must lead back to the right team.
//
// `go test ./test/team -rapid.checks 2000 -v` tries more cases, and shows how often they reach each situation.
package team
