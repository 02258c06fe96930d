package host

import (
	"reflect"
	"testing"
	"time"

	"moniker/sshfront/fake"
)

func TestCountsHasEveryCounter(t *testing.T) {
	h := New(Config{})
	c := &h.counts
	for i, a := range []interface{ Store(int64) }{
		&c.begun, &c.ended, &c.namesRefused, &c.turnedAway, &c.codesWrong, &c.linesSaid, &c.heldBack, &c.skipped,
	} {
		a.Store(int64(i) + 1)
	}
	v := reflect.ValueOf(h.Counts())
	if fields := reflect.TypeFor[counters]().NumField(); fields != v.NumField() {
		t.Errorf("%d counters in %d fields", fields, v.NumField())
	}
	for i := range v.NumField() {
		if got := v.Field(i).Int(); got != int64(i)+1 {
			t.Errorf("%s is counter %d", v.Type().Field(i).Name, got)
		}
	}
}

func TestFloodDoesNotFillTheLog(t *testing.T) {
	var s logLimiter
	at := fake.Born()
	said, left := 0, 0
	for range 10_000 {
		at = at.Add(time.Millisecond)
		if n, ok := s.may("late", at); ok {
			said++
			left += n
		}
	}
	if said != 10 || left != 9_000-9 {
		t.Errorf("%d lines in 10 s, %d left out", said, left)
	}
	if _, ok := s.may("gave way", at); !ok {
		t.Error("one kind silences another")
	}
}
