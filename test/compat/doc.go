// Package compat tests that the current code is compatible with the interfaces and the stored data of earlier
// releases.
//
// release_test.go lists the releases. Each has a directory in testdata, which was recorded with the release's own
// binary and is never recorded again. The files in interface/ describe the release's public interface, with one entry
// and its type per line:
//
//	commands.txt   commands and their flags
//	calls.txt      calls of all kinds, with their exit statuses
//	json.txt       the fields of JSON answers
//	chat.txt       slash commands and their arguments
//	settings.txt   settings, their bounds and defaults
//	metrics.txt    metrics and their labels
//	bot.txt        the requests of a bot, with the answers and events that it got (from 0.2.0 on)
//	goclient.txt   the exported names of sshfront/bot/client, with their types (from 0.7.0 on)
//	requests.txt   all further requests of a bot, in the form of bot.txt (from 0.3.0 on)
//	host.txt       the commands of `ssh HOST` and their flags (from 0.3.0 on)
//	variables.txt  environment variables and their effects (from 0.3.0 on)
//
// TestInterfaceIsCompatibleWithEveryRelease compares the current binary with every release. New entries are allowed.
// An entry that is missing or has a different type fails the test. A recorded entry may be corrected by hand in three
// cases: the release's response was wrong, the entry depends on timing, or a Go type was renamed and its old name
// remains as an alias. Give the reason in the commit message. The newest names.txt stands for every release, because
// recording deletes the previous one only if the new one has all its entries.
//
// data/ holds the data directories of three nodes, written by the release itself. They contain data of every kind, a
// snapshot, and log entries after the snapshot. From 0.2.0 on there is also a backup. record_test.go generates these
// files. answers.json and backup.json hold the output of the release's admin commands for that data. The tests replay
// the data without nodes and compare the output, start nodes on copies of the data, and restore the backup. The keys
// in the data are used nowhere else.
//
// From 0.3.0 on, the nodes share a secret and have archives. The archives contain a search index, messages that are
// no longer in memory, and erasures of every kind. record_level3_test.go generates that data. archive.txt lists the
// erasures and a checksum of each place's rows. reads.json holds the release's responses to history, search and
// mentions.
//
// From 0.4.0 on, the cluster has a team and enforces an allowlist of keys, and the archives have sums. The release has
// repaired a damaged row in the archive of n1, and a destroyed page in the archive of n3. record_level4_test.go
// generates that data.
//
// From 0.5.0 on, the team has users with certificates, some users have push, and there are default rooms. accounts.txt
// lists those users' identities and push topics. The nodes have stored a loopback address as their push server, where
// the tests run a stand-in. A test user of the form NICK@AUTHORITY gets a new certificate without an expiry for each
// login. The files inherited.* hold a single server with inherited keys, which the release has upgraded from 0.3.0.
// record_level5_test.go generates that data.
//
// From 0.6.0 on, people and bots have called rooms, and the archives have a call that is no longer in memory. Keys have
// been retired, revoked afterwards, and moved to another user. One user has no key left, and one has an exposed push
// topic. record_level6_test.go generates that data.
//
// The data contains the nodes' addresses, so tests take turns with each release's nodes. From 0.6.0 on, these are fixed
// ports of 127.0.0.1, which must be free. The nodes of older releases need the loopback addresses 127.77.0.0/16.
//
// Other tests build the releases from the git history. TestRollingUpgrade upgrades and rolls back the nodes of a
// cluster one at a time while users chat. If the release has the newest feature level, `admin upgrade` changes nothing,
// and a node is rolled back once more. TestChatClientResumesOnNodesOfAnotherRelease runs each release's `moniker chat`
// against current nodes, and the current client against each release's nodes.
// TestBridgesWorkWithNodesOfAnotherRelease does the same for `moniker irc` and `moniker webhook`. A release is built
// once and cached in moniker-releases in the user's cache directory.
//
// The tests in rollcall_test.go ask a current node for the roll of a call that nodes of 0.6.0 took, and type /rollcall
// while a bot that is built from 0.6.0 offers that command.
//
// The tests in narrowpath_test.go run nodes and clients over a path that silently drops packets above 1,280 bytes, also
// beside 0.6.0. Each has its own network namespace, so they need root.
//
// TestScriptsWithPtyDeliverWhatReleasesDelivered runs scripts through `ssh -tt`, expect and a Go client against the
// releases and the current code. The tests in drafts_test.go carry unsent text from one version to the other.
//
// TestBurstsOfFaultsDoNotBreakRollingUpgrade and TestBurstsOfFaultsDoNotBreakAdminUpgrade upgrade a cluster while
// nodes are killed, suspended, demoted and made leader. TestJobsOfReleasesSurviveUpgradeDuringBursts also runs the
// scripts and jobs from each release's manual meanwhile, with the release's webhook and from 0.5.0 on its bot echo.py,
// and adds a rollback. The flags -rounds and -seed run these tests on more clusters, and -artifacts keeps the data
// directories.
//
// The mode determines which tests run:
//
//	-short          reads the recorded data of all releases, and starts no program
//	by default      also starts nodes on the newest release's data and backup, and compares bots and Go names
//	MONIKER_LONG=1  also starts nodes on the other data, compares the other listings, and builds and runs the releases
//
// To record a release, change only this package after the release commit. Add the release to the releases table, with
// new ports. Add its new features to calls_test.go, requests_test.go, variables_test.go and record_test.go. Then run
//
//	go test ./test/compat -run 'TestInterfaceIsCompatibleWithEveryRelease|TestRecordedDataGives' -record NAME
//
// and add the checksum that TestReleaseFixturesAreUnchanged prints to releases. Compare the listings with those of the
// previous release, because an entry that was corrected there may need the same correction.
//
// The command builds the release's binary from its commit, unless -program names one. The Go names and the output of
// the admin commands come from the checkout, and -source redirects only the names. If other packages have changed
// since the release, record in a clone of the release commit, into which you have copied this package.
//
// # Beside older releases
//
// A current node accommodates release 0.1.0 in these ways:
//
//   - 0.1.0 accepts no extra fields in a report, so the long form goes only to nodes that ask for it.
//   - It stops at an entry whose hash differs from its own, so a leader stamps only confirmed hashes. It does not
//     report its hash, so nothing is confirmed while such nodes are the majority.
//   - It has no greeting on raft's connections, so it neither notices nor reports the rollback of a data directory.
//   - It refuses version 2 of the join protocol, so a new node retries with version 1, which implies feature level 1.
//   - It cannot be asked whether a node is a member, so the leader that its report names counts as a member.
//   - It waits only 300 ms for a heartbeat, so a leader sends heartbeats as often in a slow cluster as in a fast one.
//   - It cannot read a snapshot in pieces. At feature level 1, a part of the state in which no identity repeats is
//     therefore held in memory while it is written.
//
// Releases up to 0.2.0 have these limits:
//
//   - A late snapshot can leave them with a stale raft configuration, which they neither report nor repair. Detecting
//     it needs two nodes of a later release.
//   - They do not name their cluster when they dial, so a node warns of such a caller only while it is the only
//     member.
//   - They vote but do not answer the failover poll, so raft's timeouts decide unless the newer nodes are a majority.
//
// Releases up to 0.3.0 have these limits:
//
//   - They do not call the leader back. Such a node counts as unable to dial the leader when its renewal is a second
//     overdue, so the handover can take longer.
//   - They do not report whether they can dial a majority, so they count as possible successors. A leader does not
//     nominate such a node again for 30 s, unless the node has led meanwhile. `admin node lead` skips this pause.
//   - They do not report whether they serve, so `admin status` judges by the lease and by whether they know a leader.
package compat
