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
// docs/nickname.md follows them from the terminal to this package.
//
// # Invariants
//
//   - A name has at most one owner, and names that look alike have the same one (package
//     lease). No two rooms look alike (package room).
//   - Every grant of a name has a larger fencing token than any before. A Post with another
//     token, or from a session whose node lease has ended, changes nothing.
//   - Time is the stamp that the leader puts into an entry. It never goes back. Nothing
//     ends because time passes, except in Tick.
//   - A numbered command is executed exactly once (package stream).
//   - Bans and mutes hold on every node until they end. They do not apply to operators of
//     the cluster, so that somebody can always lift them.
//   - A room has an operator while it has members, unless all were muted when the last operator
//     left. Then it waits until that user enters again, or an operator of the cluster names
//     another. The operators of the cluster run all rooms, and they alone run the lobby.
//   - Everything is bounded. A command that reaches a limit is refused, and the refusal is
//     an answer like any other.
//
// The state machine does not know the time, its node, raft, disks or connections. It
// starts no goroutines, takes no locks and writes no logs. Names arrive normalised, and it
// compares their bytes.
//
// # Reading the code
//
// State.Apply (apply.go) reads the time stamp of an entry and runs its commands. Each subject has a file with its
// commands, such as ownership.go, messages.go and rooms.go, and command.go lists them all. rights.go decides who may do
// what in a room. State.NextEpoch (epoch.go) is not a command. It derives the state of a new cluster from the state
// of a lost cluster.
//
// Commands change tables. Each table is a small package: lease (names, sessions and node
// leases), stream, room, history, people, keyring (people with several keys), profile,
// presence, ban, member, setting, ownerlog, audit, draft, bot, refused (names), origin (of
// logins), learned (host keys) and forgotten (erased people). They share id (identifiers and times), wire (the binary form),
// turn (the events and changes of an entry), table (rows and snapshots) and boundedlog.
//
// # Changing it
//
// Nothing may change what a stored entry does: its answer, its events, its rows. Nodes
// apply stored entries again when they start, and compare a hash of the results with each
// other. That includes corrections. The golden files in testdata hold the bytes of today. A
// change that needs them written anew breaks existing clusters.
//
// So the state has a feature level (level.go), which an operator raises when all nodes run
// a release that knows it. Everything that changes what an entry does asks State.Level: new
// commands, fields, settings, defaults, bounds, refusals, events and corrections. A release
// closes its level, and the first change after it adds one to Newest.
//
// Levels 1 to 3 are closed, so every change to what an entry does is level 4. level1_test.go,
// level2_test.go and level3_hash_test.go replay long logs of these levels and compare a hash of
// the results.
//
// To add a command, write its type with the methods Kind, fields and run in the file of its
// subject. Append its number, and its row in the table commandSpecs with its feature level, to
// command.go, and a specimen to codec_test.go; tests and fuzzing go through both lists. A
// command that a session gives in its own name also has By and begins its fields with
// speaker. A new field of an existing command is the last one, and is coded by wire.Added
// or a function like it, so that entries without it keep their bytes.
//
// To add a table to a package, write a row type with the methods Key and Code, declare a type
// for its map as package table shows, and list it in the package's Parts under a new number in
// table.Section, which has a feature level. A new package also needs a field and a line in
// tables, both in state.go. If users can add rows, it has a cost function and is part of
// PeopleBytes (bounds.go).
//
// To add a field to the rows of a table, leave their Code alone, and list a table.ColumnPart in
// the package's Parts under a new number. The field is zero below its level, and goes into the
// journal where it is set.
//
// To add a setting, append its name and its definition, with its feature level, to
// setting/setting.go. The admin commands, the help and the checks read the definition.
//
// To add an event, append its kind to turn.Kind and emit it where the state changes. A new
// field of turn.Event must not be part of the hash of events that exist.
package fsm
