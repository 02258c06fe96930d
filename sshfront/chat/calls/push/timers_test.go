package push_test

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"moniker/sshfront"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/test/support/fakentfy"
)

// inTurn applies one fault to each request, and then accepts all.
func inTurn(faults ...fakentfy.Fault) fakentfy.Fault {
	var requests atomic.Int64
	return func(w http.ResponseWriter, r fakentfy.Request) {
		if i := int(requests.Add(1)) - 1; i < len(faults) {
			faults[i](w, r)
		}
	}
}

func TestWhenCallIsRetried(t *testing.T) {
	page := fakentfy.WebPage
	times := func(n int, fault fakentfy.Fault) []fakentfy.Fault { return slices.Repeat([]fakentfy.Fault{fault}, n) }
	for name, c := range map[string]struct {
		faults    []fakentfy.Fault
		intervals string
	}{
		"429":             {times(6, page(429)), "[5s 10s 20s 40s 1m0s 1m0s]"},
		"502":             {times(6, page(502)), "[5s 10s 20s 40s 1m0s 1m0s]"},
		"503":             {times(6, page(503)), "[5s 10s 20s 40s 1m0s 1m0s]"},
		"500":             {times(5, page(500)), "[5s 1m0s 20s 1m0s 1m0s]"},
		"504":             {times(5, page(504)), "[5s 1m0s 20s 1m0s 1m0s]"},
		"broken":          {times(5, fakentfy.Break), "[5s 1m0s 20s 1m0s 1m0s]"},
		"timeout":         {times(3, fakentfy.Hang), "[15s 1m0s 30s]"},
		"504, then 502":   {[]fakentfy.Fault{page(504), page(502)}, "[5s 10s]"},
		"200 of a proxy":  {times(2, page(200)), "[1m0s 1m0s]"},
		"refused message": {times(2, fakentfy.Deny(400)), "[1m0s 1m0s]"},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				f.answerWith(inTurn(c.faults...))
				f.call("bob", "#ops", "outage")
				f.AssertEqual("intervals", intervals(f.requestsWithin(4*time.Minute)), c.intervals)
			})
		})
	}
}

// unreachable counts the pushes, and fails to connect for each request.
type unreachable struct{ pushes atomic.Int64 }

func (u *unreachable) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodPost {
		u.pushes.Add(1)
	}
	return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
}

func TestCallIsRetriedEarlyAfterEachFailedDial(t *testing.T) {
	var ntfy unreachable
	withFixture(t, func(f *fixture) {
		f.call("bob", "#ops", "outage")
		f.Wait(36 * time.Second)
		f.AssertEqual("attempts after 0, 5, 15 and 35 s", ntfy.pushes.Load(), int64(4))
	}, func(c *sshfront.Config) { c.Push.Transport = &ntfy })
}

func TestMentionIsNotRetriedEarly(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.answerWith(inTurn(fakentfy.WebPage(504), fakentfy.WebPage(502)))
		f.Post("bob", "ops", "alice: look")
		f.AssertEqual("intervals", intervals(f.requestsWithin(3*time.Minute)), "[1m0s 1m0s]")
	})
}

func TestUnusedEarlyRetryDoesNotCountAgainstNextCall(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.answerWith(inTurn(fakentfy.Break, fakentfy.Break))
		first := f.call("bob", "#ops", "first")
		f.WaitIdle()
		f.markRead("#ops", first)
		f.expectWithin(time.Minute, "#ops bob: first")
		f.call("bob", "#spare", "second")
		f.AssertEqual("intervals", intervals(f.requestsWithin(time.Minute)), "[10s]")
	})
}

func TestCallThatAlwaysFailsDoesNotStarveMentions(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.answerWith(func(w http.ResponseWriter, r fakentfy.Request) {
			if f.fieldsOf(r)["priority"] != "" {
				w.WriteHeader(http.StatusInternalServerError)
			}
		})
		f.call("bob", "#ops", "outage")
		f.Post("bob", "spare", "alice: look")
		f.Wait(32 * time.Second)
		f.AssertEqual("sent", f.server.Srv.Counts().PushesSent, int64(1))
	})
}

func TestWhenStormStartsAgain(t *testing.T) {
	for quiet, want := range map[time.Duration]string{15*time.Minute - time.Second: "[4m0s]", 15 * time.Minute: "[1m0s 2m0s]"} {
		t.Run(quiet.String(), func(t *testing.T) {
			withAlerts(t, func(f *fixture) {
				f.storm(2 * time.Minute)
				f.requestsWithin(quiet - 30*time.Second) // the last call was 30 s ago
				f.AssertEqual("intervals", intervals(f.storm(5*time.Minute)), want)
			})
		})
	}
}

func TestHowLongRequestsArePacedAfter429(t *testing.T) {
	for later, want := range map[time.Duration]string{4 * time.Minute: "[5s 5s]", 5 * time.Minute: "[0s 0s]"} {
		t.Run(later.String(), func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				f.answerWith(inTurn(fakentfy.Deny(429)))
				f.call("bob", "#ops", "outage")
				f.requestsWithin(later)
				f.callUsers(3)
				f.AssertEqual("intervals", intervals(f.requestsWithin(time.Minute)), want)
			})
		})
	}
}

// Each row lists the node's changes of state after a call. The fault ends at the given time.
func TestWhenNodeFailsAndRecovers(t *testing.T) {
	const push, check = fakentfy.Push, fakentfy.Check
	for name, c := range map[string]struct {
		fault   fakentfy.Fault
		kinds   []fakentfy.Kind
		lasts   time.Duration
		changes string
	}{
		"slow server":       {fakentfy.Delay(9 * time.Second), []fakentfy.Kind{push, check}, time.Minute, ""},
		"one push fails":    {fakentfy.Break, []fakentfy.Kind{push}, time.Second, "0s failing, 5s working"},
		"one push hangs":    {fakentfy.Hang, []fakentfy.Kind{push}, time.Second, "10s failing, 15s working"},
		"one push gets 429": {fakentfy.Deny(429), []fakentfy.Kind{push}, time.Second, "0s limited, 5m0s working"},
		"checks hang":       {fakentfy.Hang, []fakentfy.Kind{check}, 25 * time.Second, "24s failing, 34s working"},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				f.ntfy.SetFault(c.fault, c.kinds...)
				f.call("bob", "#ops", "outage") // a second after the first check
				time.AfterFunc(c.lasts, func() { f.answerAllWith(nil) })
				f.AssertEqual("changes", f.changesOfState(6*time.Minute), c.changes)
			})
		})
	}
}

func TestFailedPushCountsForTwoMinutesIfItNeedsNoRetry(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.answerWith(fakentfy.Deny(400))
		call := f.call("bob", "#ops", "outage")
		time.AfterFunc(time.Second, func() { f.markRead("#ops", call) })
		f.AssertEqual("changes", f.changesOfState(4*time.Minute), "0s failing, 2m0s working")
		for _, line := range []string{"cannot ring phones", "can ring phones again"} {
			f.AssertEqual(line, strings.Count(f.log.String(), line), 1)
		}
	})
}

// changesOfState looks at the node's state just after each second.
func (f *fixture) changesOfState(d time.Duration) string {
	var changes []string
	last := pushstate.Working
	f.Wait(atOnce)
	for at := time.Duration(0); at < d; at += time.Second {
		if state := f.state(); state != last {
			changes = append(changes, fmt.Sprint(at, " ", state))
			last = state
		}
		f.Wait(time.Second)
	}
	return strings.Join(changes, ", ")
}

func TestLoopRestsAfterScan(t *testing.T) {
	for scan, want := range map[time.Duration]time.Duration{100 * time.Millisecond: 400 * time.Millisecond, 2 * time.Second: 5 * time.Second} {
		t.Run(scan.String(), func(t *testing.T) {
			var stall atomic.Int64
			withFixture(t, func(f *fixture) {
				f.answerWith(fakentfy.Delay(10 * time.Millisecond))
				stall.Store(int64(scan))
				f.callUsers(40)
				f.Wait(scan + atOnce)
				f.call("bob", "#ops", "during the rest")
				f.AssertEqual("pushes during the rest", len(f.requestsWithin(want-2*atOnce)), 40)
				f.expectWithin(2*atOnce, "#ops bob: during the rest")
			}, func(c *sshfront.Config) {
				now := c.Now
				c.Now = func() time.Time { // The scan of a call reads the clock.
					<-time.After(time.Duration(stall.Swap(0)))
					return now()
				}
			})
		})
	}
}
