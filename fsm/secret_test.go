package fsm

import (
	"fmt"
	"slices"
	"testing"

	"moniker/fsm/audit"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/setting"
)

// newSharedSecretHarness returns a cluster of the nodes n1 and n2 whose shared secret has the fingerprint "f".
func newSharedSecretHarness(t *testing.T) *harness {
	st := newHarnessFoundedAt(t, 1)
	st.mustApply(0, Register{nodeA, upgradedIncA, incA, "a:1", "a:2", Newest})
	st.mustApply(0, Register{nodeB, upgradedIncB, incB, "b:1", "b:2", Newest})
	st.mustApply(0, RaiseLevel{Level: Newest})
	st.wantRefused(upgradedIncA, newAdmitMemberCommand("SHA256:c", "n3", "c:1"), NoSuchToken)
	st.mustApply(upgradedIncA, SetSecret{Fingerprint: "f", First: true})
	return st
}

func newAdmitMemberCommand(node id.Node, name, peer string) AdmitMember {
	return AdmitMember{Fingerprint: "f", Node: node, Name: name, Peer: peer}
}

func (st *harness) wantRole(node id.Node, want member.Role) {
	st.t.Helper()
	if m, _ := st.s.Members().Member(node); m.Role != want {
		st.t.Fatalf("%s has role %d, want %d", node, m.Role, want)
	}
}

func TestAdmitMemberRequiresRegisteredSecret(t *testing.T) {
	st := newSharedSecretHarness(t)
	st.wantRefused(upgradedIncA, SetSecret{Fingerprint: "g", First: true}, Exists)
	st.wantRefused(upgradedIncA, AdmitMember{Fingerprint: "g", Node: "SHA256:c", Name: "n3", Peer: "c:1"}, NoSuchToken)
	st.mustApply(upgradedIncA, newAdmitMemberCommand("SHA256:c", "n3", "c:1"))
	st.wantRole("SHA256:c", member.Voter)
	st.mustApply(upgradedIncA, newAdmitMemberCommand("SHA256:c", "n3", "c:1")) // a retry after a lost answer
	st.wantEvents()

	st.mustApply(upgradedIncA, SetSecret{})
	st.wantRefused(upgradedIncB, SetSecret{Fingerprint: "f", First: true}, Exists)
	st.wantRefused(upgradedIncA, newAdmitMemberCommand("SHA256:d", "n4", "d:1"), NoSuchToken)
	st.wantRefused(upgradedIncA, AdmitMember{Node: "SHA256:d", Name: "n4", Peer: "d:1"}, NoSuchToken)
	st.mustApply(upgradedIncA, SetSecret{Fingerprint: "f"})
	st.mustApply(upgradedIncA, newAdmitMemberCommand("SHA256:d", "n4", "d:1"))
}

func TestWipedNodeReplacesMemberWithSameNameAndAddress(t *testing.T) {
	st := newSharedSecretHarness(t)
	st.mustApply(upgradedIncA, SetRole{nodeB, member.NonVoter})
	st.wantRefused(upgradedIncA, newAdmitMemberCommand("SHA256:c", "n2", "b:1"), InUse)
	st.mustApply(0, Exit{upgradedIncB})
	st.wantRefused(upgradedIncA, newAdmitMemberCommand("SHA256:c", "n2", "c:1"), Exists)
	st.wantRefused(upgradedIncA, newAdmitMemberCommand("SHA256:c", "n3", "b:1"), Exists)
	st.mustApply(upgradedIncA, newAdmitMemberCommand("SHA256:c", "n2", "b:1"))
	st.wantRole(nodeB, member.Removed)
	st.wantRole("SHA256:c", member.NonVoter)
	if acts := st.s.AuditLog().Entries(); len(acts) != 1 || acts[0].Name != audit.BySecret || acts[0].Command != "replace n2" || acts[0].Node != "n1" {
		t.Errorf("the record is %+v", acts)
	}
	st.wantRefused(upgradedIncA, newAdmitMemberCommand(nodeB, "n2", "b:1"), Denied)
	st.mustApply(upgradedIncA, newAdmitMemberCommand("SHA256:d", "n2", "b:1")) // the replacement node also loses its disk, before it has ever started
}

func TestRemovedNodeCannotRejoinWithSecret(t *testing.T) {
	st := newSharedSecretHarness(t)
	st.mustApply(upgradedIncA, RemoveMember{nodeB})
	st.advanceTime(member.KeepRemoved)
	st.renew(upgradedIncA)
	st.mustApply(upgradedIncA, ForgetMember{nodeB})
	st.mustApply(upgradedIncA, SetSecret{Fingerprint: "g"})
	st.mustApply(upgradedIncA, SetSecret{Fingerprint: "f"})
	st.reloadFromSnapshot()
	st.wantRefused(upgradedIncA, newAdmitMemberCommand("SHA256:c", "n2", "b:1"), Unwanted)
	st.wantRefused(upgradedIncA, PermitNode{"n3"}, NotThere)
	st.mustApply(upgradedIncA, PermitNode{"n2"})
	st.mustApply(upgradedIncA, newAdmitMemberCommand("SHA256:c", "n2", "b:1"))

	st.mustApply(upgradedIncA, RemoveMember{"SHA256:c"})
	st.mustApply(upgradedIncA, MakeToken{ID: "u", Role: member.Voter, TTL: id.Hour})
	st.mustApply(upgradedIncA, AddMember{"u", "SHA256:d", "n2", "b:1", ""})
	st.mustApply(upgradedIncA, newAdmitMemberCommand("SHA256:e", "n2", "b:1")) // joining with a token has unblocked the node name
}

func TestNodeRemovedBeforeSecretWasSetCannotRejoin(t *testing.T) {
	st := newHarnessFoundedAt(t, 1)
	st.mustApply(incA, RemoveMember{nodeB})
	st.mustApply(0, Register{nodeA, upgradedIncA, incA, "a:1", "a:2", Newest})
	st.mustApply(0, RaiseLevel{Level: Newest})
	st.mustApply(upgradedIncA, SetSecret{Fingerprint: "f", First: true})
	st.wantRefused(upgradedIncA, newAdmitMemberCommand("SHA256:c", "n2", "b:1"), Unwanted)
}

func TestNodeReplacementsDoNotExhaustMemberLimit(t *testing.T) {
	st := newSharedSecretHarness(t)
	st.mustApply(upgradedIncA, SetSetting{Name: setting.LimitMembers, Value: 3})
	st.mustApply(0, Exit{upgradedIncB})
	st.mustApply(upgradedIncA, newAdmitMemberCommand("SHA256:c", "n2", "b:1"))
	next := newAdmitMemberCommand("SHA256:d", "n2", "b:1")
	st.wantRefused(upgradedIncA, next, TooMany)
	next.Forget = nodeA
	st.wantRefused(upgradedIncA, next, TooMany)
	next.Forget = nodeB
	st.mustApply(upgradedIncA, next)
	st.wantRefused(upgradedIncA, AddMember{"t", nodeB, "n9", "b:9", ""}, NoSuchToken)
}

func TestBlockedNodeNameListIsBounded(t *testing.T) {
	st := newSharedSecretHarness(t)
	st.mustApply(upgradedIncA, SetSetting{Name: setting.LimitMembers, Value: 1000})
	for i := range member.MaxBlockedNames + 1 {
		name := fmt.Sprint("x", i)
		st.applyEntry(st.nextProposal(upgradedIncA, newAdmitMemberCommand(id.Node(name), name, name)), st.nextProposal(upgradedIncA, RemoveMember{id.Node(name)}))
	}
	if s, _ := st.s.Members().Secret(); len(s.BlockedNames) != member.MaxBlockedNames || slices.Contains(s.BlockedNames, "x0") {
		t.Errorf("%d names, the first is %s", len(s.BlockedNames), s.BlockedNames[0])
	}
}

func TestNewEpochAcceptsNewSecretButPreservesRevocations(t *testing.T) {
	for _, revoked := range []bool{false, true} {
		st := newSharedSecretHarness(t)
		st.mustApply(upgradedIncA, RemoveMember{nodeB})
		if revoked {
			st.mustApply(upgradedIncA, SetSecret{})
		}
		if _, err := st.s.NextEpoch("c2", member.Member{ID: "SHA256:c", Name: "n1"}); err != nil {
			t.Fatal(err)
		}
		s, _ := st.s.Members().Secret()
		if s.Inherited == revoked || !slices.Equal(s.BlockedNames, []string{"n2"}) {
			t.Errorf("the secret is %+v", s)
		}
		for i, want := range map[bool][]Code{false: {OK, Exists}, true: {Exists, Exists}}[revoked] {
			st.s.applySyntheticEntry(func(tx *tx) {
				if a := (SetSecret{Fingerprint: fmt.Sprint(i), First: true}).run(tx); a.Code != want {
					t.Errorf("revoked: %v, secret %d gets %v", revoked, i, a.Code)
				}
			})
		}
	}
}
