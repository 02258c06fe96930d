// Package compat tests that what a release offered and stored goes on working.
//
// release_test.go lists the releases: 0.1.0, 0.2.0 and 0.3.0. Each has a folder in testdata, which
// was recorded from its own program and is never recorded again. interface/ lists what the release
// offered, an entry a line with its type:
//
//	commands.txt   commands and their flags
//	calls.txt      calls of all kinds, with their exit statuses
//	json.txt       the fields of JSON answers
//	chat.txt       slash commands and their arguments
//	settings.txt   settings, their bounds and defaults
//	metrics.txt    metrics and their labels
//	bot.txt        the requests of a bot, with the answers and events that it got (from 0.2.0 on)
//	names.txt      exported Go names outside test, with their types (from 0.2.0 on)
//	requests.txt   all further requests of a bot, in the form of bot.txt (from 0.3.0 on)
//	host.txt       the commands of `ssh HOST` and their flags (from 0.3.0 on)
//	variables.txt  environment variables and their effects (from 0.3.0 on)
//
// TestInterface compares the program with every release. New entries are fine; one that
// is gone or has another type fails the test. If a release answered wrongly, if an entry depends
// on timing, or if a Go type was renamed and has left an alias, correct the entry in its list by
// hand and give the reason in the commit.
//
// data/ has the folders of three nodes, which the release wrote itself, with data of every
// kind, a snapshot and a log behind it, and from 0.2.0 on a backup; record_test.go makes them.
// answers.json and backup.json are what the admin commands of the release answered on that data.
// The tests apply it without nodes and compare the answers, start nodes on copies of it, and
// restore the backup. The keys in it are used nowhere else.
//
// From 0.3.0 on the nodes share a secret and have archives, with a search index, messages that the
// state no longer has, and erasures of every kind; record_level3_test.go makes those. archive.txt
// lists the erasures and a checksum of each place's rows. reads.json has the release's answers to
// history, search and mentions.
//
// Other tests build the releases from the history of this repository. TestRollingUpgrade replaces
// the nodes of their clusters one at a time, in both directions, while users talk.
// TestChatResumesAtNodesOfAnotherRelease runs their `moniker chat` against today's nodes, and
// today's against their nodes. TestBridgesWorkWithNodesOfAnotherRelease does the same for
// `moniker irc` and `moniker webhook`. A release is built once, and kept in moniker-releases in the
// user's cache directory.
//
// TestBurstsDuringRollingUpgrade and TestBurstsDuringAdminUpgrade upgrade a cluster while nodes are
// killed, suspended, demoted and made leader. -rounds and -seed give them more clusters, and
// -artifacts keeps the data directories.
//
// How much runs depends on the mode:
//
//	-short          reads the recorded data of all releases, and starts no program
//	by default      also starts nodes on that data, restores the backups, and compares bots and Go names
//	MONIKER_LONG=1  also compares the rest of the interface, and builds and runs the releases
//
// To record a release, change nothing but this package after its commit. Add it to releases, and
// what is new in it to calls_test.go, requests_test.go, variables_test.go and record_test.go.
// Then run
//
//	go test ./test/compat -run 'TestInterface|TestRecordedDataGives' -record NAME
//
// and add the checksum that TestRecordedDataIsUnchanged prints to releases. If the release has a
// new feature level, give it a test like fsm/level3_hash_test.go. Last, raise comingRelease in
// cmd/moniker/app/version.go, and begin a section for it in the changelog.
package compat
