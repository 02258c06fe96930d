// Package team checks the two laws of the team file, which cmd/moniker/internal/team states. It runs the admin commands
// and the SSH handshake on a real state machine, without Raft.
//
// Each seed makes a company with a past (company_test.go), and syncs files with the slips that people make
// (slips_test.go), with and without consent. After each sync the first law must hold, no leaver may have returned
// without consent, and a stolen key must be locked out with its certificates. Then an operator syncs the right file and
// runs the printed commands (operator_test.go), and the second law must hold.
//
// To try more seeds, or to see the transcript of one:
//
//	go test ./test/team -seeds 5000 -from 1
//	go test ./test/team -seeds 1 -from 7 -v
package team
