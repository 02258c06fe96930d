package fsm

import (
	"fmt"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/internal/learned"
	"moniker/fsm/setting"
)

func TestLoginKeyKnowsTheHostKeyThatItLearnedLast(t *testing.T) {
	st := storyAt(t, 3)
	st.ok(incA+200, LearnHostKey{"SHA256:a", "SHA256:first"})
	st.ok(incA+200, LearnHostKey{"SHA256:a", "SHA256:second"})
	st.refused(incA+200, LearnHostKey{id.Fingerprint(id.Guest("g")), "SHA256:second"}, NoKey)
	st.reload()
	if s := st.s; s.KnowsHostKey("SHA256:a", "SHA256:first") || !s.KnowsHostKey("SHA256:a", "SHA256:second") || s.KnowsHostKey("SHA256:b", "SHA256:second") {
		t.Error("the record is not of the last host key, or not of one login key")
	}
}

func TestOldestRecordsOfHostKeysAreForgotten(t *testing.T) {
	st := storyAt(t, 3)
	keep := func(rows int64) {
		st.ok(incA+200, SetSetting{Name: setting.LimitPeopleBytes, Value: 16 * rows * learned.RowBytes})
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
	keep(6)
	for i := range 8 {
		st.ok(incA+200, LearnHostKey{id.Fingerprint(fmt.Sprint("SHA256:", i)), "SHA256:h"})
	}
	check("234567")
	keep(4)
	st.tick()
	check("4567")
}

func TestRecordOfAHostKeyIsForgottenWithItsUser(t *testing.T) {
	st := storyAt(t, 3)
	st.ok(incA+200, SetSetting{Name: setting.LimitPeople, Value: 10})
	gone := st.visitor("gone", ForUser)
	st.ok(incA+200, LearnHostKey{gone.who.First(), "SHA256:h"})
	st.ok(incA+200, Release{Session: gone.s})
	for i := range 10 {
		st.visitor(fmt.Sprint("user", i), ForUser)
	}
	if st.s.KnowsHostKey(gone.who.First(), "SHA256:h") {
		t.Error("the record is kept")
	}
}
