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

// upgradeNode registers a new incarnation of a node that supports the newest feature level, as after a binary
// upgrade.
func (st *harness) upgradeNode(node id.Node, inc, replaces id.Incarnation) {
	st.t.Helper()
	st.mustApply(0, Register{Node: node, Incarnation: inc, Replaces: replaces, Version: Newest})
	st.next[inc] = 0
}

// newUpgradedHarness returns a cluster of two nodes that was upgraded from level 1 to the newest feature level.
func newUpgradedHarness(t testing.TB) *harness { return newHarnessAtLevel(t, Newest) }

// newHarnessAtLevel returns a cluster of two nodes that was upgraded from level 1 to a feature level. Their
// incarnations are incA+200 and incB+200.
func newHarnessAtLevel(t testing.TB, level uint64) *harness {
	st := newHarnessFoundedAt(t, 1)
	for node, inc := range map[id.Node]id.Incarnation{nodeA: incA, nodeB: incB} {
		st.upgradeNode(node, inc+100, inc)
		st.upgradeNode(node, inc+200, inc+100)
	}
	st.mustApply(0, RaiseLevel{Level: level})
	return st
}

func TestRaiseLevelRequiresSupportFromAllMembers(t *testing.T) {
	st := newHarnessFoundedAt(t, 1)
	if got := st.s.Level(); got != 1 {
		t.Fatalf("the level is %d", got)
	}
	st.wantRefused(0, RaiseLevel{Level: 2}, HeldBack)
	st.upgradeNode(nodeA, 71, incA)
	st.wantRefused(0, RaiseLevel{Level: 2}, HeldBack)
	if held := st.s.Outdated(2); len(held) != 1 || held[0].ID != nodeB {
		t.Fatalf("it is held back by %+v", held)
	}
	st.mustApply(71, RemoveMember{nodeB}) // a removed node does not block the upgrade
	a := st.mustApply(0, RaiseLevel{Level: 2, By: alice})
	st.wantEvents(turn.LevelRaised)
	if e := st.last.Events[0]; e.ID != a.Event || e.Text != "2" || e.Identity != alice {
		t.Fatalf("it is told as %+v", e)
	}
	st.mustApply(0, RaiseLevel{Level: 2}) // a retry has no effect
	st.mustApply(0, RaiseLevel{Level: 1}) // the level never decreases
	st.wantEvents()
	if got := st.s.Level(); got != 2 {
		t.Fatalf("the level is %d", got)
	}
	if got := cloneViaSnapshot(t, st.s).Level(); got != 2 {
		t.Fatalf("after a restore the level is %d", got)
	}
}

func TestMemberThatNeverStartedBlocksFeatureLevelUpgrade(t *testing.T) {
	st := newHarnessFoundedAt(t, 1)
	st.upgradeNode(nodeA, 71, incA)
	st.upgradeNode(nodeB, 72, incB)
	st.mustApply(71, MakeToken{ID: "u", Role: 1, TTL: id.Hour})
	st.mustApply(71, AddMember{"u", "SHA256:late", "n3", "c:1", "c:2"})
	st.wantRefused(0, RaiseLevel{Level: 2}, HeldBack)
}

func TestOutdatedNonVoterBlocksFeatureLevelUpgrade(t *testing.T) {
	st := newHarnessFoundedAt(t, 1)
	st.upgradeNode(nodeA, 71, incA)
	st.mustApply(71, SetRole{Node: nodeB, Role: member.NonVoter})
	st.wantRefused(0, RaiseLevel{Level: 2}, HeldBack)
	st.upgradeNode(nodeB, 72, incB)
	st.mustApply(0, RaiseLevel{Level: 2})
}

func TestOutdatedNodeCannotRegister(t *testing.T) {
	st := newHarnessFoundedAt(t, 1)
	st.upgradeNode(nodeA, 71, incA)
	st.upgradeNode(nodeB, 72, incB)
	st.mustApply(0, Register{Node: nodeB, Incarnation: 73, Replaces: 72, Version: 1}) // a downgrade is allowed until the level is raised
	st.upgradeNode(nodeB, 74, 73)
	st.mustApply(0, RaiseLevel{Level: 2})
	st.wantRefused(0, Register{Node: nodeB, Incarnation: 75, Replaces: 74, Version: 1}, Outdated)
}

// A replica rejects an entry or snapshot with an unsupported feature level, without changing its state.
func TestReplicaStopsAtUnsupportedLevel(t *testing.T) {
	st := newUpgradedHarness(t)
	before := st.s.Digest()
	entry := EncodeEntry(nil, Stamp{}, 1, sampleProposal(RaiseLevel{Level: Newest + 1}).Encode(nil))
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

func TestNewClusterStartsAtRequestedLevel(t *testing.T) {
	s := New()
	entry := EncodeEntry(nil, Stamp{}, 1, sampleProposal(Bootstrap{Cluster: "c", Node: "n", Name: "n1", Level: 2}).Encode(nil))
	if _, err := s.Apply(1, 1, entry); err != nil || s.Level() != 2 || len(s.Outdated(2)) > 0 {
		t.Fatalf("level %d, held back by %v: %v", s.Level(), s.Outdated(2), err)
	}
}

// Entries and snapshots of level 1 stay readable by release 0.1.0.
func TestLevel1EncodingStaysBackwardCompatible(t *testing.T) {
	old, leveled := sampleProposal(Bootstrap{Cluster: "c"}).Encode(nil), sampleProposal(Bootstrap{Cluster: "c", Level: 2}).Encode(nil)
	if len(leveled) != len(old)+1 || !bytes.HasSuffix(leveled, []byte{2}) {
		t.Fatalf("%s with a level is %s", hex.EncodeToString(old), hex.EncodeToString(leveled))
	}
	zero := append(bytes.Clone(old), 0)
	zero[10]++ // this byte holds the length of the command
	if _, err := DecodeEntry(wrapInEntry(zero)); err == nil {
		t.Fatal("a level of zero has two encodings")
	}
	st := newHarnessFoundedAt(t, 1)
	st.upgradeNode(nodeA, 71, incA)
	st.upgradeNode(nodeB, 72, incB)
	low := st.s.Image().Encode()
	st.mustApply(0, RaiseLevel{Level: 2})
	high := st.s.Image().Encode()
	if low[len(snapshotMagic)] != snapshotVersion || high[len(snapshotMagic)] != snapshotVersionWithLevel {
		t.Fatalf("the snapshots have versions %d and %d", low[len(snapshotMagic)], high[len(snapshotMagic)])
	}
}

func TestCommandsAndSettingsAboveCurrentFeatureLevelAreRefused(t *testing.T) {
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

func TestRefusedPreferenceReportsRequiredFeatureLevel(t *testing.T) {
	lang := SetOwn{Name: profile.Lang, Value: "zh"}
	if a, newer := RefuseNewer(lang, 1); !newer || a.Code != NeedsLevel || a.Refusal.Limit != 2 {
		t.Errorf("at level 1 the answer is %+v", a)
	}
	if a, newer := RefuseNewer(lang, 2); newer {
		t.Errorf("at level 2 it is refused with %+v", a)
	}
}
