package fsm

import (
	"fmt"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/learned"
	"moniker/fsm/member"
	"moniker/fsm/setting"
)

func TestStateRecordsOnlyLastHostKeyThatClientLearned(t *testing.T) {
	st := newUpgradedHarness(t)
	st.mustApply(incA+200, LearnHostKey{"SHA256:a", "SHA256:first", "n1"})
	st.mustApply(incA+200, LearnHostKey{"SHA256:a", "SHA256:second", "n1"})
	st.wantRefused(incA+200, LearnHostKey{id.Fingerprint(id.Guest("g")), "SHA256:second", "n1"}, NoKey)
	st.reloadFromSnapshot()
	if s := st.s; s.KnowsHostKey("SHA256:a", "SHA256:first") || !s.KnowsHostKey("SHA256:a", "SHA256:second") || s.KnowsHostKey("SHA256:b", "SHA256:second") {
		t.Error("the record is not of the last host key, or not of one login key")
	}
}

func TestOldestHostKeyRecordsAreEvicted(t *testing.T) {
	st := newUpgradedHarness(t)
	limitRows := func(rows int64) {
		st.mustApply(incA+200, SetSetting{Name: setting.LimitPeopleBytes, Value: 16 * rows * learned.RowBytes})
	}
	check := func(want string) {
		t.Helper()
		got := ""
		for i := range 8 {
			if st.s.KnowsHostKey(id.Fingerprint(fmt.Sprint("SHA256:", i)), "SHA256:h") {
				got += fmt.Sprint(i)
			}
		}
		if got != want {
			t.Errorf("the keys %s have a record, want %s", got, want)
		}
	}
	limitRows(6)
	for i := range 8 {
		st.mustApply(incA+200, LearnHostKey{id.Fingerprint(fmt.Sprint("SHA256:", i)), "SHA256:h", "n1"})
	}
	check("234567")
	limitRows(4)
	st.tick()
	check("4567")
}

func TestHostKeyRecordIsEvictedWithItsUser(t *testing.T) {
	st := newUpgradedHarness(t)
	st.mustApply(incA+200, SetSetting{Name: setting.LimitPeople, Value: 10})
	gone := st.logIn("gone", ForUser)
	st.mustApply(incA+200, LearnHostKey{gone.who.First(), "SHA256:h", "n1"})
	st.mustApply(incA+200, Release{Session: gone.s})
	for i := range 10 {
		st.logIn(fmt.Sprint("user", i), ForUser)
	}
	if st.s.KnowsHostKey(gone.who.First(), "SHA256:h") {
		t.Error("the record is kept")
	}
}

func TestHostKeyLearnedByClientCoversAllNodesAtSameAddress(t *testing.T) {
	st := newUpgradedHarness(t)
	st.mustApply(incA+200, MakeToken{ID: "u", Role: member.Voter, TTL: id.Hour})
	st.mustApply(incA+200, AddMember{"u", "SHA256:c", "n3", "c:1", "chat:22"})
	st.mustApply(incA+200, MakeToken{ID: "v", Role: member.Voter, TTL: id.Hour})
	st.mustApply(incA+200, AddMember{"v", "SHA256:d", "n4", "d:1", "chat:22"})
	for at, want := range map[string]string{"n1": "n1", "n3": "n3n4", "gone": "", "": "n1n2n3n4"} {
		st.mustApply(incA+200, LearnHostKey{"SHA256:a", "SHA256:h", at})
		st.reloadFromSnapshot()
		got := ""
		for _, node := range []string{"n1", "n2", "n3", "n4"} {
			if st.s.KnowsHostKeyAt("SHA256:a", "SHA256:h", node) {
				got += node
			}
		}
		if got != want {
			t.Errorf("a record of %q counts for %q, want %q", at, got, want)
		}
	}
}
