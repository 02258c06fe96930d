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
// replicas change at the same entry. The package documentation lists what each level has.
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
	if post, ok := c.(Post); ok && post.ReplyTo != (id.Event{}) {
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
