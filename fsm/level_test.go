package fsm

import (
	"bytes"
	"encoding/hex"
	"errors"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/profile"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

// upgrade registers a node again with the newest level, as after an upgrade of its program.
func (st *story) upgrade(node id.Node, inc, replaces id.Incarnation) {
	st.t.Helper()
	st.ok(0, Register{Node: node, Incarnation: inc, Replaces: replaces, Version: Newest})
	st.next[inc] = 0
}

// newestStory returns a cluster of two nodes at the newest feature level.
func newestStory(t testing.TB) *story { return storyAt(t, Newest) }

// storyAt returns a cluster of two nodes at a feature level. Their incarnations are incA+200 and incB+200.
func storyAt(t testing.TB, level uint64) *story {
	st := newStory(t)
	for node, inc := range map[id.Node]id.Incarnation{nodeA: incA, nodeB: incB} {
		st.upgrade(node, inc+100, inc)
		st.upgrade(node, inc+200, inc+100)
	}
	st.ok(0, RaiseLevel{Level: level})
	return st
}

func TestLevelIsRaisedWhenAllMembersKnowIt(t *testing.T) {
	st := newStory(t)
	if got := st.s.Level(); got != 1 {
		t.Fatalf("the level is %d", got)
	}
	st.refused(0, RaiseLevel{Level: 2}, HeldBack)
	st.upgrade(nodeA, 71, incA)
	st.refused(0, RaiseLevel{Level: 2}, HeldBack)
	if held := st.s.Outdated(2); len(held) != 1 || held[0].ID != nodeB {
		t.Fatalf("it is held back by %+v", held)
	}
	st.ok(71, RemoveMember{nodeB}) // who is no member holds nothing back
	a := st.ok(0, RaiseLevel{Level: 2, By: alice})
	st.told(turn.LevelRaised)
	if e := st.last.Events[0]; e.ID != a.Event || e.Text != "2" || e.Identity != alice {
		t.Fatalf("it is told as %+v", e)
	}
	st.ok(0, RaiseLevel{Level: 2}) // a repeat
	st.ok(0, RaiseLevel{Level: 1}) // it never falls
	st.told()
	if got := st.s.Level(); got != 2 {
		t.Fatalf("the level is %d", got)
	}
	if got := restored(t, st.s).Level(); got != 2 {
		t.Fatalf("after a restore the level is %d", got)
	}
}

func TestMemberThatNeverRanHoldsTheLevelBack(t *testing.T) {
	st := newStory(t)
	st.upgrade(nodeA, 71, incA)
	st.upgrade(nodeB, 72, incB)
	st.ok(71, MakeToken{ID: "u", Role: 1, TTL: id.Hour})
	st.ok(71, AddMember{"u", "SHA256:late", "n3", "c:1", "c:2"})
	st.refused(0, RaiseLevel{Level: 2}, HeldBack)
}

func TestNonVoterOfAnOlderReleaseHoldsTheLevelBack(t *testing.T) {
	st := newStory(t)
	st.upgrade(nodeA, 71, incA)
	st.ok(71, SetRole{Node: nodeB, Role: member.NonVoter})
	st.refused(0, RaiseLevel{Level: 2}, HeldBack)
	st.upgrade(nodeB, 72, incB)
	st.ok(0, RaiseLevel{Level: 2})
}

func TestNodeOfAnOlderReleaseCannotRegister(t *testing.T) {
	st := newStory(t)
	st.upgrade(nodeA, 71, incA)
	st.upgrade(nodeB, 72, incB)
	st.ok(0, Register{Node: nodeB, Incarnation: 73, Replaces: 72, Version: 1}) // back again, while it may
	st.upgrade(nodeB, 74, 73)
	st.ok(0, RaiseLevel{Level: 2})
	st.refused(0, Register{Node: nodeB, Incarnation: 75, Replaces: 74, Version: 1}, Outdated)
}

// A replica stops before it applies what it does not know.
func TestReplicaStopsAtALevelThatItDoesNotKnow(t *testing.T) {
	st := newestStory(t)
	before := st.s.Digest()
	entry := EncodeEntry(nil, Stamp{}, 1, propose(RaiseLevel{Level: Newest + 1}).Encode(nil))
	if _, err := st.s.Apply(st.index+1, 1, entry); !errors.As(err, new(TooNew)) {
		t.Fatalf("the entry is applied: %v", err)
	}
	if st.s.Digest() != before {
		t.Fatal("the entry has changed the state")
	}
	im := st.s.Image()
	im.level = Newest + 1
	if _, err := Restore(im.Encode()); !errors.As(err, new(TooNew)) {
		t.Fatalf("the snapshot is restored: %v", err)
	}
}

func TestNewClustersStartAtTheirLevel(t *testing.T) {
	s := New()
	entry := EncodeEntry(nil, Stamp{}, 1, propose(Found{Cluster: "c", Node: "n", Name: "n1", Level: 2}).Encode(nil))
	if _, err := s.Apply(1, 1, entry); err != nil || s.Level() != 2 || len(s.Outdated(2)) > 0 {
		t.Fatalf("level %d, held back by %v: %v", s.Level(), s.Outdated(2), err)
	}
}

// Entries and snapshots of level 1 stay readable by release 0.1.0.
func TestNothingNewIsWrittenAtLevel1(t *testing.T) {
	old, leveled := propose(Found{Cluster: "c"}).Encode(nil), propose(Found{Cluster: "c", Level: 2}).Encode(nil)
	if len(leveled) != len(old)+1 || !bytes.HasSuffix(leveled, []byte{2}) {
		t.Fatalf("%s with a level is %s", hex.EncodeToString(old), hex.EncodeToString(leveled))
	}
	zero := append(bytes.Clone(old), 0)
	zero[10]++ // the length of the command
	if _, err := DecodeEntry(entryOf(zero)); err == nil {
		t.Fatal("a level of zero has two encodings")
	}
	st := newStory(t)
	st.upgrade(nodeA, 71, incA)
	st.upgrade(nodeB, 72, incB)
	low := st.s.Image().Encode()
	st.ok(0, RaiseLevel{Level: 2})
	high := st.s.Image().Encode()
	if low[len(snapshotMagic)] != snapshotVersion || high[len(snapshotMagic)] != leveledVersion {
		t.Fatalf("the snapshots have versions %d and %d", low[len(snapshotMagic)], high[len(snapshotMagic)])
	}
}

func TestNewerCommandsAndSettingsAreRefused(t *testing.T) {
	guests := SetSetting{Name: setting.Guests, Value: 1}
	if a, newer := RefuseNewer(guests, 1); newer {
		t.Errorf("a setting of level 1 is refused with %+v", a)
	}
	if a, newer := RefuseNewer(guests, 0); !newer || a.Code != NeedsLevel || a.Refusal.Limit != 1 {
		t.Errorf("the answer is %+v", a)
	}
	if _, newer := RefuseNewer(SetSetting{Name: "nonsense"}, 1); newer {
		t.Error("a setting that does not exist needs no newer level")
	}
}

func TestNewerPreferenceIsRefusedWithItsLevel(t *testing.T) {
	lang := SetOwn{Name: profile.Lang, Value: "zh"}
	if a, newer := RefuseNewer(lang, 1); !newer || a.Code != NeedsLevel || a.Refusal.Limit != 2 {
		t.Errorf("at level 1 the answer is %+v", a)
	}
	if a, newer := RefuseNewer(lang, 2); newer {
		t.Errorf("at level 2 it is refused with %+v", a)
	}
}
