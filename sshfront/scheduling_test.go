package sshfront_test

import (
	"fmt"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/scheduler"
	"moniker/sshfront/internal/scheduler/schedulertest"
	"moniker/sshfront/record"
)

// waitsForItsTurn checks that an act has its effect only when the scheduler runs.
func waitsForItsTurn(s *fronttest.Scene, act func(), hasEffect func() bool) {
	s.Helper()
	resume := schedulertest.Stall(s.Srv.Scheduler)
	act()
	synctest.Wait()
	early := hasEffect()
	resume()
	synctest.Wait()
	if early || !hasEffect() {
		s.Errorf("it has its effect before its turn: %v; after it: %v", early, hasEffect())
	}
}

// readCounter counts the bytes that a client gets.
type readCounter struct {
	net.Conn
	bytes *atomic.Int64
}

func (c readCounter) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.bytes.Add(int64(n))
	return n, err
}

func countReads(s *fronttest.Scene) *atomic.Int64 {
	bytes := new(atomic.Int64)
	s.Wrap = func(c net.Conn) net.Conn { return readCounter{c, bytes} }
	return bytes
}

func TestWorkOfClientsWaitsForTheScheduler(t *testing.T) {
	for name, test := range map[string]func(*fronttest.Scene){
		"a handshake": func(s *fronttest.Scene) {
			bytes := countReads(s)
			waitsForItsTurn(s, func() { go s.Connection() }, func() bool { return bytes.Load() > 0 })
		},
		"a message": func(s *fronttest.Scene) {
			v := s.Try("ops")
			waitsForItsTurn(s, func() { s.Says("bob", "ops", "news") }, func() bool { return strings.Contains(v.Text(), "news") })
		},
		"a key": func(s *fronttest.Scene) {
			v := s.Try("ops")
			waitsForItsTurn(s, func() { v.Input("typed") }, func() bool { return strings.Contains(v.Text(), "typed") })
		},
		"a request of a bot": func(s *fronttest.Scene) {
			v := s.Ready(fronttest.WayNamed("bot"), "ops")
			waitsForItsTurn(s, func() { v.Request(fronttest.CanSay, "beep") }, func() bool { return slices.Contains(s.Said("ops"), "beep") })
		},
		"a late keepalive, which ends no session": func(s *fronttest.Scene) {
			bytes := countReads(s)
			v := s.Try("ops")
			bytes.Store(0)
			waitsForItsTurn(s, func() { s.Wait(20 * time.Second) }, func() bool { return bytes.Load() > 0 })
			s.Settle()
			v.IsOpen()
		},
		"a lost link": func(s *fronttest.Scene) {
			c := s.Connection()
			s.Open(s.Way, c, "ops")
			waitsForItsTurn(s, func() { c.Close() }, func() bool { return len(s.Sessions()) == 0 })
		},
	} {
		t.Run(name, func(t *testing.T) { fronttest.InScene(t, test) })
	}
}

func TestKeyDoesNotWaitForACrowdInAnotherRoom(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		v := s.Try("ops")
		resume := schedulertest.Stall(s.Srv.Scheduler)
		last := make(chan struct{})
		defer close(last)
		crowd := append(slices.Repeat([]func(){func() {}}, 100*runtime.GOMAXPROCS(0)), func() { <-last })
		for _, queue := range []string{"#lobby", scheduler.Shared} {
			s.Srv.Scheduler.Wake(scheduler.Input, queue, crowd...)
		}
		v.Input("typed")
		synctest.Wait()
		resume()
		synctest.Wait()
		v.Shows("typed")
	})
}

func TestSearchesForMentionsWaitForThoseOfOthers(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		noise := func() { // more than one step reads, and less than two
			const size = 1000
			for range past.DefaultWork / size * 5 / 4 {
				s.Says("bob", "ops", strings.Repeat("x", size))
			}
		}
		othersScanForAMinute := func() {
			for time.Until(s.Srv.Scheduler.NextScan()) < time.Minute {
			}
		}
		noise()
		s.Says("bob", "ops", "alice: the needle")
		noise()

		othersScanForAMinute()
		command := s.Command("mentions --after " + record.ID(s.Old).String())
		terminal := s.Try("ops")
		s.Wait(50 * time.Second)
		command.Hides("needle")

		othersScanForAMinute()
		s.Wait(50 * time.Second)
		command.Shows("needle")
		terminal.Hides("needle")
		s.Wait(20 * time.Second)
		terminal.Shows("needle")
	})
}

func TestLineTypedWhileTheLoginWaitsGoesToNoUnseenRoom(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		c := s.Connection()
		resume := schedulertest.Stall(s.Srv.Scheduler)
		v := &fronttest.Visit{Scene: s, Way: s.Way}
		s.Way.Connect(v, c)
		s.Settle()
		v.Input("secret\n")
		s.Settle()
		resume()
		s.Settle()
		v.Shows("secret")
		if said := slices.Concat(s.Said("lobby"), s.Said("ops"), s.Said("spare")); len(said) > 0 {
			s.Errorf("alice has said %q", said)
		}
	})
}

func TestTailShowsAllPagesThatHaveGathered(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		const lines = 1500
		tail := s.Command("tail -f ops")
		resume := schedulertest.Stall(s.Srv.Scheduler)
		for i := range lines {
			s.Says("bob", "ops", fmt.Sprintf("line %d.", i))
		}
		resume()
		synctest.Wait()
		tail.ShowsLines(0, lines)
	})
}
