// Package compat holds the promises of docs/upgrade.md:
//
//   - The data directories and backups of every release open whole. A cluster below fsm.Oldest raises itself to that
//     level before it admits users. See "Recorded data" and "The automatic raise".
//   - A program that follows the previous release's manual keeps working. A break must prevent a wrong result, a loss or
//     a leak, and have its step in the changelog. See "The interface".
//   - The previous release runs beside the current code, in both directions. No older release does. See "Beside the
//     previous release".
//
// release_test.go lists the releases. Each has a directory in testdata, which was recorded with the release's own
// binary and is never recorded again. The mode determines which tests run:
//
//	-short          reads the recorded data of all releases, and starts no program
//	by default      also starts nodes on the previous release's data and backup, and compares bots and the Go client
//	MONIKER_LONG=1  also starts nodes on the other data, compares the other listings, and builds and runs releases
//
// A release is built from the git history once, and cached in moniker-releases in the user's cache directory.
//
// # Recorded data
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
// login. The files inherited.* hold a single server with inherited keys, which the release has taken over from 0.3.0.
// record_level5_test.go generates that data.
//
// From 0.6.0 on, people and bots have called rooms, and the archives have a call that is no longer in memory. Keys have
// been retired, revoked afterwards, and moved to another user. One user has no key left, and one has an exposed push
// topic. From 0.7.0 on, members have answered calls, and each snapshot has a meta.sum. record_level6_test.go generates
// that data.
//
// From 0.8.0 on, members have called each other, one has kept their push topic through a lockout, and each log entry
// has a checksum. record_level7_test.go generates that data. No key is retired, because a sync revokes it at once.
//
// From 0.9.0 on, a room was called twice in a row, and members have tapped the buttons of calls. record_level8_test.go
// generates that data. n2 has saved --push-text, and the single server has saved `--push off`.
//
// The data contains the nodes' addresses, so tests take turns with each release's nodes. From 0.6.0 on, these are fixed
// ports of 127.0.0.1, which must be free. The nodes of older releases need the loopback addresses 127.77.0.0/16.
//
// # The automatic raise
//
// In raise_test.go, the binaries of 0.1.0, 0.3.0 and 0.5.0 write messages and access rules, and the current binary
// takes the data over: on all nodes at once, on one node at a time, without a lost member, and after `restore` and
// `recover`. Other tests there return to the old release before the raise, and kill a server after each change to its
// files. A user tries to post throughout, and the log must show that she was admitted only after the raise.
//
// The automatic raise stops at fsm.Oldest. It brings the defaults of level 7, which are 0 for `forget` and
// `retention.bytes`, and the nodes log them. A setting that an operator has set stays, and so does who may log in.
//
// In raise_level6_test.go, 0.8.0 runs the data of 0.7.0 without `admin upgrade`. Its nodes know level 7, so a
// majority of current nodes raises the cluster, unless a member has last run 0.7.0. A current node among those of 0.8.0
// logs why it cannot reach them.
//
// Further tests cover what the raise and the readers of stored data convert: the first archive, the allowlist of users,
// an old search index, history that 0.3.0 has marked as lost, and saved drafts.
//
// # Beside the previous release
//
// TestRollingUpgrade upgrades and rolls back the nodes of a cluster one at a time while users chat. If the release has
// the newest feature level, `admin upgrade` changes nothing, and a node is rolled back once more. The tests in
// chat_test.go and bridges_test.go run the release's `moniker chat`, `moniker irc` and `moniker webhook` against
// current nodes, and the current clients against the release's nodes. The tests in drafts_test.go carry unsent text
// from one version to the other. scripts_test.go runs scripts through `ssh -tt`, expect and a Go client against both.
// The tests in rollcall_test.go ask a current node for the roll of a call that the release's nodes took, and run a Go
// bot that is built from the release. In rollback_test.go, the release opens the log, the votes and the witnessed
// indexes of current nodes.
//
// The tests in upgrade_calls_test.go run the release's drill, webhook and upgrade script beside current nodes and after a
// rollback, also while ntfy is down. They check that nodes of both releases push for each other, and that a button
// outlasts the upgrade. A cluster that 0.8.0 has created stays at level 7, so only `admin upgrade` brings the button and
// ends the interval between calls.
//
// The tests in upgrade_access_test.go upgrade, roll back and raise a team with the retired and misfiled keys of 0.7.0,
// a cluster with inherited keys and an `allow sync` job, and an open server. After each step they check as whom every
// key logs in, by itself and in a certificate. They also take the steps of docs/upgrade-before-0.9.md, and the
// manual's way back from a raise.
//
// The tests with Bursts in their names kill, suspend and demote nodes and move the leadership during a rolling upgrade
// and during the automatic raise. TestJobsOfPreviousReleaseSurviveUpgradeDuringBursts also runs the scripts and jobs
// from the release's manual meanwhile, with its webhook and its bot echo.py, and adds a rollback. The flags -rounds and
// -seed run these tests on more clusters, and -artifacts keeps the data directories.
//
// The tests in narrowpath_test.go run current nodes and clients over a path that silently drops packets above 1,280
// bytes. Each has its own network namespace, so they need root.
//
// # The interface
//
// Only the previous release has the directory interface/. Its files have one entry and its type per line:
//
//	commands.txt   commands and their flags
//	calls.txt      calls of all kinds, with their exit statuses
//	json.txt       the fields of JSON answers
//	chat.txt       slash commands and their arguments
//	settings.txt   settings, their bounds and defaults
//	metrics.txt    metrics and their labels
//	bot.txt        the requests of a bot, with the answers and events that it got
//	requests.txt   all further requests of a bot, in the form of bot.txt
//	host.txt       the commands of `ssh HOST` and their flags
//	variables.txt  environment variables and their effects
//	goclient.txt   the exported names of sshfront/bot/client, the only Go package for other programs
//
// TestInterfaceIsCompatibleWithPreviousRelease compares the current binary with these listings. New entries are
// allowed. An entry that is missing or has a different type fails the test. To break an entry on purpose, add it to
// intendedBreaks with the harm that this prevents, and name it under "Before you upgrade" in the changelog. Correct a
// recorded entry by hand only if the release's response was wrong, or if the entry depends on timing. Give the reason in
// the commit message.
//
// TestWebhookAnswersAsPreviousReleaseDid compares the HTTP statuses of the two programs, without a listing.
//
// # Recording a release
//
// Change only this package after the release commit. If other packages have changed, record in a clone of the release
// commit, into which you have copied this package, because the Go client and the output of the admin commands come
// from the checkout.
//
//  1. Add the release to the releases table, with new ports, and empty intendedBreaks.
//  2. Add its new features to calls_test.go, requests_test.go, variables_test.go and record_test.go, and the new jobs
//     of its manual to jobs_test.go. releasedUpgradeGate must read the page on which that manual has its upgrade script.
//  3. Run the command at the end of this page. It builds the release's binary, unless -program names one.
//  4. Add the checksum that TestReleaseFixturesAreUnchanged prints to the table.
//  5. Compare the listings with those of the release before, because an entry that was corrected there may need the
//     same correction. Then delete the interface/ of that release.
//
// fsm.Oldest need not follow the release's feature level.
//
//	go test ./test/compat -run 'TestInterfaceIsCompatible|TestRecordedDataGives' -record NAME
package compat
