// Package typists tests the front end with simulated users and webhooks under random faults, in virtual time. The
// users connect through real SSH servers to a fake cluster. The tests compare the users' screens with the cluster's
// state. The comment of each test lists its invariants.
//
//	audience_test.go    a message reaches only the audience that its writer saw on the screen
//	held_lines_test.go  a line is held only if its audience is in doubt
//	seen_test.go        a message is marked read only after the user has seen it
//	entry_test.go       the first entry into a room lists the earlier mentions once
//	alerts_test.go      a webhook's post is neither lost nor repeated
//	places_test.go      no client is shown text from a place that its user cannot read
//
// The first five share the simulation in simulation_test.go. The test of places draws its steps with package rapid.
// The seed chooses each terminal: an xterm, a dumb terminal, or a silent one, which never reports its cursor.
// doubt_test.go plays fixed cases after a failed switch, with these terminals, a script and a pipe.
//
// # More seeds
//
// MONIKER_LONG=1 runs more seeds. The flags -seeds and -from select the seeds of the simulation, and -rapid.checks
// sets the number of cases for the test of places:
//
//	go test ./test/front/typists -skip AcrossPlaces -seeds 2000 -from 1 -cpu 1 -timeout 0
//	go test ./test/front/typists -run AcrossPlaces -rapid.checks 2000 -timeout 0
//
// A seed fixes the faults, but not the scheduling. So a failing seed may need several runs:
//
//	go test ./test/front/typists -run ReadMeansSeen -seeds 1 -from 7 -count 10
package typists
