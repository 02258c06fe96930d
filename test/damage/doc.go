// Package damage tests that only an operator gives history up. Each seed gives a simulated cluster a past, damages its
// SQLite archives as disks do, and mixes that with talk, joins, removals, backups, imports, restores and recoveries.
//
// The oracle shares no code with the repair. It records what the users were told (past_test.go), and reads the bytes of
// all files before and after each fault (image_test.go). A message is excused only if that fault has destroyed its last
// copy, so a loss that the product causes is never excused. laws_test.go has the laws.
//
// A seed fixes the choices, but not the scheduling or the layout of the files. So a failing seed may need several runs:
//
//	go test ./test/damage -run Seeds -from 7 -seeds 1 -count 10 -logs
package damage
