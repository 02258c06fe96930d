package fsm

import (
	"fmt"
	"strconv"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/profile"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Newest is the newest feature level that this code knows. A node reports it when it
// registers. Everything that changes what an entry does asks State.Level, so that all
// replicas change at the same entry.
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
//   - names that are kept for a while after /quit and /nick (ownership.go), and the setting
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
//     never ends a terminal (eviction.go). A user who has only commands counts as absent for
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
const Newest = 4

// TooNew is the error of a replica that meets a feature level that it does not know.
type TooNew struct{ Level uint64 }

func (e TooNew) Error() string {
	return fmt.Sprintf("fsm: the cluster is at feature level %d, and this moniker knows only up to %d: run the release of the other nodes here too", e.Level, Newest)
}

// RaiseLevel switches the cluster to a newer feature level. It is refused while a member
// does not know that level. A replica that does not know it stops at this entry, so a node
// proposes it only after it has seen that all members do.
type RaiseLevel struct {
	Level uint64
	By    id.Identity // empty if it came through a node's socket
}

// Kind implements Command.
func (RaiseLevel) Kind() Kind { return KindRaiseLevel }

func (c RaiseLevel) fields(x *wire.Coder) Command {
	wire.Uint(x, &c.Level)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c RaiseLevel) run(t *tx) Answer {
	switch {
	case c.Level <= t.meta.level:
		return Answer{Code: OK}
	case len(t.Outdated(c.Level)) > 0:
		return refuse(HeldBack)
	}
	hadArchive := t.HasArchive()
	at := t.raise(c.Level, c.By)
	if !hadArchive {
		t.textErased() // earlier levels do not record what was deleted
	}
	return done(at)
}

// raise sets the feature level.
func (t *tx) raise(level uint64, by id.Identity) id.Event {
	before := t.meta.level
	if before < KeyListLevel && level >= KeyListLevel {
		t.bans.ReplaceAllowances(t.Turn, t.ListedKeys()) // the same keys can log in
	}
	t.meta.level = level
	t.setting.Raise(level)
	at := t.Emit(turn.Event{Kind: turn.LevelRaised, Identity: by, Text: strconv.FormatUint(level, 10)})
	if before < archiveLevel && t.HasArchive() {
		t.beginArchive(at)
	}
	if before < 2 {
		t.makeRoomForAll(by)
		t.noteEarlierRemovals()
	}
	return at
}

// RefuseNewer returns the refusal of a command, a setting or a reply that is newer than a
// feature level. Callers ask it before they number a command, because a leader of an older
// release would drop the command, and the stream would stand still.
func RefuseNewer(c Command, level uint64) (a Answer, newer bool) {
	needs := c.Kind().Level()
	if set, ok := c.(SetSetting); ok {
		if d, known := setting.Define(set.Name); known {
			needs = max(needs, d.Level)
		}
	}
	if set, ok := c.(SetOwn); ok {
		d, _ := profile.Define(set.Name)
		needs = max(needs, d.Level)
	}
	if post, ok := c.(Post); ok && !post.ReplyTo.IsZero() {
		needs = 3
	}
	if needs <= level {
		return Answer{}, false
	}
	return Answer{Code: NeedsLevel, Refusal: &Refusal{Limit: int64(needs)}}, true
}

// Level returns the feature level of the state: 1 for everything that release 0.1.0
// wrote. It never falls.
func (s *State) Level() uint64 { return s.meta.level }

// Outdated returns the members that do not know a feature level. A member that has never
// run is one of them, because nobody knows its release.
func (s *State) Outdated(level uint64) (all []member.Member) {
	for _, m := range s.members.Members() {
		if m.Role != member.Removed && m.Version < level {
			all = append(all, m)
		}
	}
	return all
}
