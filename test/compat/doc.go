// Package compat tests that what a release offered and stored goes on working.
//
// release_test.go lists the releases: 0.1.0 and 0.2.0. Each has a folder in testdata, which was
// recorded from its own program and is never recorded again. interface/ lists what the release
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
// Other tests build the releases from the history of this repository. TestRollingUpgrade replaces
// the nodes of their clusters one at a time, in both directions, while users talk.
// TestChatResumesAtNodesOfAnotherRelease runs their `moniker chat` against today's nodes, and
// today's against their nodes.
//
// To record a release, change nothing but this package after its commit. Add it to releases, and
// what is new in it to calls_test.go, bot_test.go and record_test.go. Then run
//
//	go test ./test/compat -run 'TestInterface|TestRecordedDataGives' -record NAME
//
// and add the checksum that TestRecordedDataIsUnchanged prints to releases. If the release has a
// new feature level, give it a test like fsm/level2_test.go. Last, raise comingRelease in
// cmd/moniker/app/version.go, and begin a section for it in the changelog.
package compat
