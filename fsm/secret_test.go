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

// secretStory returns a cluster of n1 and n2 whose secret has the fingerprint f.
func secretStory(t *testing.T) *story {
	st := newStory(t)
	st.ok(0, Register{nodeA, newA, incA, "a:1", "a:2", Newest})
	st.ok(0, Register{nodeB, newB, incB, "b:1", "b:2", Newest})
	st.ok(0, RaiseLevel{Level: Newest})
	st.refused(newA, admit("SHA256:c", "n3", "c:1"), NoSuchToken)
	st.ok(newA, SetSecret{Fingerprint: "f", First: true})
	return st
}

func admit(node id.Node, name, peer string) AdmitMember {
	return AdmitMember{Fingerprint: "f", Node: node, Name: name, Peer: peer}
}

func (st *story) role(node id.Node, want member.Role) {
	st.t.Helper()
	if m, _ := st.s.Members().Member(node); m.Role != want {
		st.t.Fatalf("%s has role %d, want %d", node, m.Role, want)
	}
}

func TestOnlyTheRegisteredSecretAdmits(t *testing.T) {
	st := secretStory(t)
	st.refused(newA, SetSecret{Fingerprint: "g", First: true}, Exists)
	st.refused(newA, AdmitMember{Fingerprint: "g", Node: "SHA256:c", Name: "n3", Peer: "c:1"}, NoSuchToken)
	st.ok(newA, admit("SHA256:c", "n3", "c:1"))
	st.role("SHA256:c", member.Voter)
	st.ok(newA, admit("SHA256:c", "n3", "c:1")) // its answer was lost
	st.told()

	st.ok(newA, SetSecret{})
	st.refused(newB, SetSecret{Fingerprint: "f", First: true}, Exists)
	st.refused(newA, admit("SHA256:d", "n4", "d:1"), NoSuchToken)
	st.refused(newA, AdmitMember{Node: "SHA256:d", Name: "n4", Peer: "d:1"}, NoSuchToken)
	st.ok(newA, SetSecret{Fingerprint: "f"})
	st.ok(newA, admit("SHA256:d", "n4", "d:1"))
}

func TestEmptyNodeReplacesTheMemberWithItsNameAndAddress(t *testing.T) {
	st := secretStory(t)
	st.ok(newA, SetRole{nodeB, member.NonVoter})
	st.refused(newA, admit("SHA256:c", "n2", "b:1"), InUse)
	st.ok(0, Exit{newB})
	st.refused(newA, admit("SHA256:c", "n2", "c:1"), Exists)
	st.refused(newA, admit("SHA256:c", "n3", "b:1"), Exists)
	st.ok(newA, admit("SHA256:c", "n2", "b:1"))
	st.role(nodeB, member.Removed)
	st.role("SHA256:c", member.NonVoter)
	if acts := st.s.Acts().Acts(); len(acts) != 1 || acts[0].Name != audit.BySecret || acts[0].Command != "replace n2" || acts[0].Node != "n1" {
		t.Errorf("the record is %+v", acts)
	}
	st.refused(newA, admit(nodeB, "n2", "b:1"), Denied)
	st.ok(newA, admit("SHA256:d", "n2", "b:1")) // the disk is lost again before the node has run
}

func TestRemovedNameDoesNotReturnByTheSecret(t *testing.T) {
	st := secretStory(t)
	st.ok(newA, RemoveMember{nodeB})
	st.pass(member.KeepRemoved)
	st.renew(newA)
	st.ok(newA, ForgetMember{nodeB})
	st.ok(newA, SetSecret{Fingerprint: "g"})
	st.ok(newA, SetSecret{Fingerprint: "f"})
	st.reload()
	st.refused(newA, admit("SHA256:c", "n2", "b:1"), Unwanted)
	st.refused(newA, PermitNode{"n3"}, NotThere)
	st.ok(newA, PermitNode{"n2"})
	st.ok(newA, admit("SHA256:c", "n2", "b:1"))

	st.ok(newA, RemoveMember{"SHA256:c"})
	st.ok(newA, MakeToken{ID: "u", Role: member.Voter, TTL: id.Hour})
	st.ok(newA, AddMember{"u", "SHA256:d", "n2", "b:1", ""})
	st.ok(newA, admit("SHA256:e", "n2", "b:1")) // the token has permitted the name
}

func TestNameThatWasRemovedBeforeTheFirstSecretStaysOut(t *testing.T) {
	st := newStory(t)
	st.ok(incA, RemoveMember{nodeB})
	st.ok(0, Register{nodeA, newA, incA, "a:1", "a:2", Newest})
	st.ok(0, RaiseLevel{Level: Newest})
	st.ok(newA, SetSecret{Fingerprint: "f", First: true})
	st.refused(newA, admit("SHA256:c", "n2", "b:1"), Unwanted)
}

func TestReplacementsDoNotUseUpTheLimitOfMembers(t *testing.T) {
	st := secretStory(t)
	st.ok(newA, SetSetting{Name: setting.LimitMembers, Value: 3})
	st.ok(0, Exit{newB})
	st.ok(newA, admit("SHA256:c", "n2", "b:1"))
	next := admit("SHA256:d", "n2", "b:1")
	st.refused(newA, next, TooMany)
	next.Forget = nodeA
	st.refused(newA, next, TooMany)
	next.Forget = nodeB
	st.ok(newA, next)
	st.refused(newA, AddMember{"t", nodeB, "n9", "b:9", ""}, NoSuchToken)
}

func TestBarredNamesAreBounded(t *testing.T) {
	st := secretStory(t)
	st.ok(newA, SetSetting{Name: setting.LimitMembers, Value: 1000})
	for i := range member.MaxBarred + 1 {
		name := fmt.Sprint("x", i)
		st.entry(st.proposal(newA, admit(id.Node(name), name, name)), st.proposal(newA, RemoveMember{id.Node(name)}))
	}
	if s, _ := st.s.Members().Secret(); len(s.Barred) != member.MaxBarred || slices.Contains(s.Barred, "x0") {
		t.Errorf("%d names, the first is %s", len(s.Barred), s.Barred[0])
	}
}

func TestNewEpochTakesAnotherSecretAndKeepsWhatWasForbidden(t *testing.T) {
	for _, revoked := range []bool{false, true} {
		st := secretStory(t)
		st.ok(newA, RemoveMember{nodeB})
		if revoked {
			st.ok(newA, SetSecret{})
		}
		if err := st.s.BeginEpoch("c2", member.Member{ID: "SHA256:c", Name: "n1"}); err != nil {
			t.Fatal(err)
		}
		s, _ := st.s.Members().Secret()
		if s.Inherited == revoked || !slices.Equal(s.Barred, []string{"n2"}) {
			t.Errorf("the secret is %+v", s)
		}
		for i, want := range map[bool][]Code{false: {OK, Exists}, true: {Exists, Exists}}[revoked] {
			st.s.step(func(tx *tx) {
				if a := (SetSecret{Fingerprint: fmt.Sprint(i), First: true}).run(tx); a.Code != want {
					t.Errorf("revoked: %v, secret %d gets %v", revoked, i, a.Code)
				}
			})
		}
	}
}
