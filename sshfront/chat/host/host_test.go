package host

import (
	"net"
	"reflect"
	"testing"
	"time"

	"moniker/sshfront/limit/gate"
	"moniker/test/support/fake"
)

func TestHostStatisticsIncludeEveryCounter(t *testing.T) {
	h := New(Config{})
	c := &h.counts
	for i, a := range []interface{ Store(int64) }{
		&c.begun, &c.ended, &c.namesRefused, &c.rejected, &c.codesWrong, &c.linesPosted, &c.throttled, &c.skipped,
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
	source := func(n int) gate.Source {
		return gate.SourceOf(&net.TCPAddr{IP: net.IPv4(10, 0, byte(n>>8), byte(n))})
	}
	var s logLimiter
	at := fake.Born()
	flood := func(from func(try int) int) (lines int) {
		for try := range 9_000 {
			at = at.Add(time.Millisecond)
			if _, ok := s.allow("late", source(from(try)), at); ok {
				lines++
			}
		}
		return lines
	}
	if lines := flood(func(int) int { return 0 }); lines != sourceBurst {
		t.Errorf("%d lines of one address", lines)
	}
	if leftOut, ok := s.allow("late", source(1), at); !ok || leftOut != 9_000-sourceBurst {
		t.Errorf("another address after the flood: logged %t, %d left out", ok, leftOut)
	}
	if lines := flood(func(try int) int { return try }); lines < totalBurst || lines > totalBurst+9 {
		t.Errorf("%d lines of many addresses", lines)
	}
	if _, ok := s.allow("gave way", source(0), at); !ok {
		t.Error("one message silences another")
	}
}
