// Package fsm is the replicated state machine through which nicknames are claimed, renewed and released, and in which
// they expire. It also holds rooms and recent messages. It is a pure function of the log: the same entries give the
// same state, answers and events, byte for byte, on every replica and through any snapshot.
//
// # The life of a nickname
//
// These commands are in ownership.go, and the package's example runs them:
//
//   - Claim. [Attach] claims a nickname at a login, and [Claim] at a rename. A free nickname is granted with a new
//     fencing token. If another identity owns it, the answer is [Taken].
//   - Renew. [Renew] extends the lease of a node, which holds the nicknames of all its sessions.
//   - Release. [Release] frees a nickname at once. [Detach] only ends the session, and the nickname stays with its owner
//     for a grace period.
//   - Expiry. [Tick] ends the leases and grace periods that are over in cluster time.
//
// docs/design.md traces each of these steps from the terminal to this package.
//
// # Invariants
//
//   - A nickname has at most one owner, and nicknames that look alike have the same owner (package lease). No two
//     room names look alike (package room).
//   - Every grant of a nickname has a larger fencing token than all earlier grants. A Post changes nothing if it
//     carries a stale token, or if it comes from a session whose node lease has ended.
//   - A [Tap] is the only message without a session. It changes nothing unless it carries its user's current push
//     topic, and that topic is not exposed. It is posted under a nickname that the user owns at that entry.
//   - Cluster time comes from the timestamp that the leader puts into each entry, and never goes backwards. Deadlines
//     take effect only in a Tick.
//   - A numbered command is executed exactly once (package stream).
//   - Bans and mutes apply on every node until they end. They do not apply to cluster operators, so that an operator
//     can always lift them.
//   - A room that has members has a room operator, unless all members were muted when the last operator left. In that
//     case the room has no operator until the last operator rejoins or a cluster operator appoints a new operator.
//     Cluster operators are operators of all rooms, and they are the only operators of the lobby. A room that is
//     or was a default room may have no other operator either.
//   - Everything is bounded. A command that reaches a limit is refused, and the refusal is
//     an answer like any other.
//
// The state machine has no access to a clock, its node, Raft, disks or connections. It starts no goroutines, takes no
// locks and writes no logs. Nicknames arrive normalised and are compared byte by byte.
//
// # Reading the code
//
// State.Apply (apply.go) reads the timestamp of an entry and runs its commands. Each subject has a file with its
// commands, such as ownership.go, messages.go and rooms.go, and command.go lists them all. rights.go decides who may
// do what in a room, and calls.go who may call. State.NextEpoch (epoch.go) is not a command. It derives the state of
// a new cluster from the state of a lost cluster.
//
// Commands change tables. Each table is a small package: lease (nicknames, sessions and node leases), stream, room,
// history, users (user records), keyring (users with several keys), profile, presence, ban, member, setting,
// ownerlog, audit, draft, bot, refused (blocked nicknames), origin (login addresses), learned (host keys that clients
// have learned) and forgotten (erased users). They share the packages id (identifiers and times), wire (the binary
// encoding), turn (the events and changes of an entry), table (rows and snapshots), archival (changes for the
// archive), boundedlog and scan.
//
// # Changing the state machine
//
// No code change, not even a bug fix, may alter the answers, events or rows that a stored entry produces. Nodes
// replay stored entries when they start, and compare a hash of the results with each other.
//
// To allow changes, the state has a feature level (level.go), which an operator raises when all nodes run a release
// that supports it. Every change to the effect of an entry must be conditional on State.Level: new commands, fields,
// settings, defaults, bounds, refusals, events and bug fixes.
//
// The data of every release must open whole, so this package keeps its conditions on all levels, and the commands
// that are only replayed. raiseLevel has every conversion between levels. Other packages serve users only from Oldest
// on, and have no condition on a level up to Oldest unless they read stored files. Go names are not frozen, but the
// golden files are, so a renamed command keeps its label there (goldenLabel in frozen_test.go).
//
// The levels of all releases are frozen. A change belongs to the level after frozenLevel (frozen_test.go), and takes
// these steps:
//
//  1. If Newest equals frozenLevel, increment it.
//  2. Make the change as described below, and list it in the changelog.
//  3. Run .ci/run update. It records the change in the golden files in testdata, and refuses to alter a line of a
//     frozen level.
//  4. Run go test ./fsm/..., which also replays long logs of each frozen level and compares a hash of the results.
//
// To add a command, write its type with the methods Kind, serializeFields and run in the file of its subject. In
// command.go, add its Kind constant before kindEnd, and a row with its feature level to commandSpecs. In
// codec_test.go, append a sample to sampleCommands, and raise the number of kinds in TestWireEnumValuesAreStable. A
// command that a session issues on its own behalf also has a By method, and its serializeFields calls
// serializeSessionAndToken first.
//
// To add a field to a command, put it last, and add its zero to the tests' literals that have no field names. Then:
//
//   - Encode it with wire.Added, so that the encoding of entries without the field does not change. A command can have
//     only one such call. If it has one already, extend that call to all added fields, as wire.AddedPair does.
//   - Add a case to RefuseNewer, as for Post.ReplyTo, because the previous release cannot decode the field.
//   - Append a second sample that sets the field to sampleCommands.
//   - If the command must also succeed at a lower level, let its proposer leave the field zero there.
//     This is always necessary for Attach, Claim and the commands that bypass streams (see Proposal). Nodes propose
//     those without calling RefuseNewer, so only the rolling upgrade in test/compat can find the mistake.
//
// A higher bound of a field needs a case in RefuseNewer for the longer values, too.
//
// To add a table to a package, write a row type with the methods Key and Code, and declare a map type as package
// table shows. List the table in the package's Parts under a new section. Code that stores or deletes a row must also
// write that change to the journal. A new package needs a field in State, its constructor in New and a line in
// State.tables, all in state.go. If users can add rows, the table needs a cost function and must be counted in
// UserBytes (bounds.go).
//
// To add a field to the rows of a table, leave their Serialize method unchanged, and list a table.ColumnPart in the
// package's Parts under a new section number. The field must be zero below its feature level. Code that sets the
// field must also write it to the journal.
//
// Append each new section, with its feature level, to table/journal.go. State its maximum size in
// TestTablesFitInMemory, or 0 if another limit covers it. Give it a row in sampleState, at its level.
//
// To add a setting, add its name to setting/setting.go. Insert its definition, with its feature level, into
// definitions, which is sorted by name. The admin commands, the help and the checks read the definition. Below its
// level a setting has the value zero and not its default, so code that reads it needs a condition on the level. A
// new default of a released setting is a line in changedDefaults. Its bounds cannot change, so add another setting
// instead.
//
// To add a preference, list it with its feature level in profile/definition.go. A new value of a released preference
// needs a case in RefuseNewer for the command that sets it, SetOwn or SetPush. Below the level of the value, that
// command must still answer BadValue.
//
// To add an event, add its kind before endOfKinds in turn/turn.go, and emit it where the state changes. A new field
// of turn.Event must not change the hash of existing events. Route the event in sshfront/chat/fanout/routes.go.
// Show it to users (sshfront/chat/texts/events.go), to scripts and bots (sshfront/chat/record/event.go and
// sshfront/bot/schema.json) and in admin watch (cmd/moniker/admin/event.go), or list it as hidden in their tests.
// These tests fail until that is done:
//
//	go test ./sshfront/... ./cmd/moniker/admin -run EventKind
//
// # Freezing a level
//
// A release with a new level freezes it before the tag. Write a test like level5_hash_test.go, whose logs reach every
// rule that the level adds, and which pins its new bounds. Put the hash that it prints into its constant, and append
// that constant to the list in frozenLevel. From then on, the level's lines in the golden files cannot change. Only the
// test of the newest frozen level runs with -short.
package fsm
