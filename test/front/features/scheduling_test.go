package features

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

	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/limit/scheduler"
	"moniker/sshfront/limit/scheduler/schedulertest"
	"moniker/test/support/fronttest"
)

// assertWaitsForScheduler checks that an action takes effect only once the scheduler runs.
func assertWaitsForScheduler(s *fronttest.Fixture, act func(), hasEffect func() bool) {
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

func countReceivedBytes(s *fronttest.Fixture) *atomic.Int64 {
	bytes := new(atomic.Int64)
	s.Wrap = func(c net.Conn) net.Conn { return readCounter{c, bytes} }
	return bytes
}

func TestClientIsServedOnlyWhenSchedulerAllows(t *testing.T) {
	for name, test := range map[string]func(*fronttest.Fixture){
		"a handshake": func(s *fronttest.Fixture) {
			bytes := countReceivedBytes(s)
			assertWaitsForScheduler(s, func() { go s.MustDial() }, func() bool { return bytes.Load() > 0 })
		},
		"a message": func(s *fronttest.Fixture) {
			v := s.TryOpen("ops")
			assertWaitsForScheduler(s, func() { s.Post("bob", "ops", "news") }, func() bool { return strings.Contains(v.Text(), "news") })
		},
		"a key": func(s *fronttest.Fixture) {
			v := s.TryOpen("ops")
			assertWaitsForScheduler(s, func() { v.Input("typed") }, func() bool { return strings.Contains(v.Text(), "typed") })
		},
		"a request of a bot": func(s *fronttest.Fixture) {
			v := s.PrepareClient(fronttest.InterfaceByName("bot"), "ops")
			assertWaitsForScheduler(s, func() { v.Request(fronttest.CanPost, "beep") }, func() bool { return slices.Contains(s.TextsPostedByAlice("ops"), "beep") })
		},
		"a late keepalive, which ends no session": func(s *fronttest.Fixture) {
			bytes := countReceivedBytes(s)
			v := s.TryOpen("ops")
			bytes.Store(0)
			assertWaitsForScheduler(s, func() { s.Wait(20 * time.Second) }, func() bool { return bytes.Load() > 0 })
			s.WaitIdle()
			v.AssertRunning()
		},
		"a lost link": func(s *fronttest.Fixture) {
			c := s.MustDial()
			s.Open(s.Interface, c, "ops")
			assertWaitsForScheduler(s, func() { c.Close() }, func() bool { return len(s.Sessions()) == 0 })
		},
	} {
		t.Run(name, func(t *testing.T) { fronttest.WithFixture(t, test) })
	}
}

func TestKeystrokeIsNotDelayedByBacklogInAnotherRoom(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		v := s.TryOpen("ops")
		resume := schedulertest.Stall(s.Srv.Scheduler)
		last := make(chan struct{})
		defer close(last)
		crowd := append(slices.Repeat([]func(){func() {}}, 100*runtime.GOMAXPROCS(0)), func() { <-last })
		for _, queue := range []string{"#lobby", scheduler.SharedQueue} {
			s.Srv.Scheduler.Wake(scheduler.Input, queue, slices.Clone(crowd)...)
		}
		v.Input("typed")
		synctest.Wait()
		resume()
		synctest.Wait()
		v.AssertShown("typed")
	})
}

func TestMentionSearchSharesRateLimitWithOtherHistoryScans(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		noise := func() { // posts enough text to need between one and two scan steps
			const size = 1000
			for range chathistory.DefaultWork / size * 5 / 4 {
				s.Post("bob", "ops", strings.Repeat("x", size))
			}
		}
		othersScanForAMinute := func() {
			for time.Until(s.Srv.Scheduler.ReserveScanStep()) < time.Minute {
			}
		}
		noise()
		s.Post("bob", "ops", "alice: the needle")
		noise()

		othersScanForAMinute()
		command := s.RunCommand("mentions --after " + record.ID(s.EarlyEvent).String())
		terminal := s.TryOpen("ops")
		s.Wait(50 * time.Second)
		command.AssertNotShown("needle")

		othersScanForAMinute()
		s.Wait(50 * time.Second)
		command.AssertShown("needle")
		terminal.AssertNotShown("needle")
		s.Wait(20 * time.Second)
		terminal.AssertShown("needle")
	})
}

func TestLineTypedDuringDelayedLoginIsNotPosted(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		c := s.MustDial()
		s.WaitIdle() // the server may still be in the handshake, which also waits for the scheduler
		resume := schedulertest.Stall(s.Srv.Scheduler)
		v := &fronttest.Client{Fixture: s, Interface: s.Interface}
		s.Interface.Connect(v, c)
		s.WaitIdle()
		v.Input("secret\n")
		s.WaitIdle()
		resume()
		s.WaitIdle()
		v.AssertShown("secret")
		if said := slices.Concat(s.TextsPostedByAlice("lobby"), s.TextsPostedByAlice("ops"), s.TextsPostedByAlice("spare")); len(said) > 0 {
			s.Errorf("alice has said %q", said)
		}
	})
}

func TestTailCommandShowsEveryPageOfBacklog(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		const lines = 1500
		tail := s.RunCommand("tail -f ops")
		resume := schedulertest.Stall(s.Srv.Scheduler)
		for i := range lines {
			s.Post("bob", "ops", fmt.Sprintf("line %d.", i))
		}
		resume()
		synctest.Wait()
		tail.AssertNumberedLines(0, lines)
	})
}
