package loglimit

import (
	"net"
	"testing"
	"time"

	"moniker/sshfront/limit/gate"
	"moniker/test/support/fake"
)

func TestFloodDoesNotFillTheLog(t *testing.T) {
	source := func(n int) gate.Source {
		return gate.SourceOf(&net.TCPAddr{IP: net.IPv4(10, 0, byte(n>>8), byte(n))})
	}
	var s Limiter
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
