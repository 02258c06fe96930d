package transport

import (
	"errors"
	"testing"
	"testing/synctest"
)

// fixedRoster is a static Roster that always reports version 7.
type fixedRoster map[string]bool

func (r fixedRoster) Knows(id string) bool { return r[id] }
func (fixedRoster) AbsentAt(string) uint64 { return 7 }

func TestCertificateFromAnotherCAIsAcceptedOnlyForKnownMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		a, known, unknown := w.newPort("a", 1), w.newPort("known", 2), w.newPort("unknown", 3)
		for _, p := range []*Port{a, known, unknown} {
			p.SetRoster(fixedRoster{a.ID(): true, known.ID(): true})
			p.Handle(testProto, echo)
		}
		defer runPorts(t, a, known, unknown)()
		old, before := a.Credentials()
		next, err := NewAuthorityAt(old.ClusterID, 1, seededRand(77))
		if err != nil {
			t.Fatal(err)
		}
		if a.SetCredentials(newMemberCredentials(t, next, 2)) == nil {
			t.Error("the port takes the key of another node")
		}
		if err := a.SetCredentials(newMemberCredentials(t, next, 1)); err != nil {
			t.Fatal(err)
		}
		if _, now := a.Credentials(); now.Generation != 1 || !now.After(before) || before.After(now) {
			t.Errorf("%v follows %v", now, before)
		}
		dial := func(from *Port, addr string) error {
			conn, err := from.Dial(t.Context(), testProto, addr, "")
			if err == nil {
				conn.Close()
			}
			return err
		}
		if err := errors.Join(dial(a, "known:1"), dial(known, "a:1")); err != nil {
			t.Errorf("a member with the old CA: %v", err)
		}
		if err := dial(unknown, "a:1"); !errors.Is(err, UnknownPeerError{AbsentAt: 7}) {
			t.Errorf("an unknown node with the old CA is answered: %v", err)
		}
		if dial(a, "unknown:1") == nil {
			t.Error("the port connects to an unknown node with the old CA")
		}
	})
}
