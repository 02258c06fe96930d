// Package fsm is moniker's replicated state machine. It decides who owns which nickname,
// who is in which room, and keeps what was said. It is a pure function of the log: the
// same entries give the same state, answers and events, byte for byte, on every replica
// and through any snapshot.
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
// State.Apply (apply.go) takes the stamp of an entry and runs its commands. The commands
// stand in files by subject: names.go, sessions.go, messages.go, rooms.go, bans.go,
// people.go, notify.go, drafts.go, bots.go, erase.go, keys.go, hostkeys.go, members.go, nodes.go,
// allowlist.go, team.go, settings.go, retention.go and acts.go.
// rights.go decides who may do what in a room. State.BeginEpoch (epoch.go) is no
// command: it makes the state of a new cluster from that of a lost one.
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
// Level 1 is all that release 0.1.0 does. Level 2, of release 0.2.0, adds:
//
//   - the record of operators' acts: BeginAct, EndAct and the table of package audit
//   - bounds in bytes for the history and for what is kept about people (bounds.go)
//   - lower limits that are reached in steps, so that no command removes many rows
//   - codes for keys that Tick removes when they have expired
//   - operators who change the keys of other people: AssignKey and RevokeKey
//   - drafts that wait for the next login: KeepDraft, TakeDraft and the table of package draft
//   - sessions for commands, of which the others are not told (sessions.go)
//   - names that are kept for a while after /quit and /nick (names.go), and the setting
//     keepalive.hold
//   - names that operators refuse: RefuseName, PermitName and the table of package refused. A user
//     whom an operator renames is refused the old name
//   - from where users log in: Attach.Address and the table of package origin
//   - all messages of a user deleted at once: RoomClear and Clear
//   - removed nodes that are forgotten after 30 days: ForgetMember and the times of removals
//   - the preference lang
//   - rooms and clusters for registered users only: SetRegistered and the setting registered
//   - bots and their slash commands: SetBot, MarkBot, CallBot and the table of package bot
//   - the setting page.names
//
// Level 3, of release 0.3.0, adds:
//
//   - what a session is for: a terminal, a pipe, a command or a bot. At limit.sessions a program
//     never ends a terminal (sessions.go). A user who has only commands counts as absent for
//     news of kicks and bans, and for CallBot. The end of a command is never the end of a visit
//   - the event that created a room: room.Room.Made
//   - several drafts of one user, for each place of each terminal
//   - leaving a room only if that deletes no messages: PartSafely
//   - messages that are drawn without markup: Post.Form
//   - replies: Post.ReplyTo
//   - read positions in conversations of which only the archives have messages
//   - the removal of a key closes its user's open code, and AssignKey does not count as a login
//   - since when a bot offers each command, and no CallBot for a bot that is muted
//   - muted members who inherit no room (rights.go), and muted operators who delete no messages
//   - rooms that wait for their operator: room.Room.Awaits
//   - rooms for announcements: SetReadOnly and room.Room.ReadOnly
//   - the preference private: who may write to a user in private, and invite them; room.Read.Wrote
//   - nodes that join by a shared secret, and replace one that has lost its disk (secret.go)
//   - which clients have learned a new SSH host key: LearnHostKey and the table of package learned
//   - a level for each of a user's rooms: SetNotify; the preferences keywords, desktop, preview and title
//   - @here (rights.go): the form Here, the settings here, here.interval and here.members,
//     room.Room.Alerted and lease.Session.Began
//   - the newest entry that has erased text: State.Erased and the setting erase.within
//   - names that a login registers: the setting registration.auto
//   - retention (retention.go): the settings retention.age and retention.bytes, Expire, RoomRetain,
//     Retain and room.Room.Keeps
//   - erasure (erase.go): ForgetPerson, ForgetSelf, DeleteRoom and the table of package forgotten. Clear and
//     RoomClear erase all at once, and messages of any age can be deleted: DeleteMessage
//
// Level 4 adds:
//
//   - an allowlist of keys instead of users (allowlist.go), and DisallowKey. A key that leaves the list closes
//     its user's code, and opens no other
//   - names of the team, which do not expire (team.go): JoinTeam, LeaveTeam and lease.Name.Team
//   - a deputy for a room whose operators the allowlist keeps out, and heirs with access first (rights.go)
//   - the setting forget, and ForgetSelf in the audit
//   - an @here that stays a mention after the connection ends (rights.go): room.Room.LastHere and room.Member.LastHere
//
// To add a command, write its type with the methods Kind, fields and run in the file of its
// subject. Append its number, and its line in Kind.command with its feature level, to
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
//
// # Example: a login
//
// alice's key authenticates on n2. n2 proposes Attach{session, identity, name} as number 17
// of its incarnation's stream. The leader puts it into an entry with a stamp. Every replica
// applies the entry: 17 is next in the stream, nobody else has a name that looks like it,
// and the name is free, so it is granted under token 71. The event Granted is emitted, and
// the answer {OK, event, 71} is kept for number 17. n2 completes alice's login when it has
// applied the entry itself, so she sees her own change. If the leader had died before, n2
// would have sent number 17 again to the next one.
package fsm
