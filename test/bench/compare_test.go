package main

import (
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/test/support/rig"
)

type keyboardFunc func(line string) error

func (f keyboardFunc) Write(p []byte) (int, error) { return len(p), f(string(p)) }

// fakeConversation has one listener for each delay. Its server echoes a line at once, and shows it twice to each
// listener after that listener's delay. A listener with a negative delay is disconnected.
func fakeConversation(delays []time.Duration) *conversation {
	c := newConversation()
	for author := range delays {
		c.pool.keyboards = append(c.pool.keyboards, keyboardFunc(func(line string) error {
			if delays[author] < 0 {
				return io.EOF
			}
			c.pool.recordDeliveries(author, strings.NewReader(line))
			for listener, delay := range delays {
				if delay >= 0 {
					time.AfterFunc(delay, func() { c.pool.recordDeliveries(listener, strings.NewReader(line+line)) })
				}
			}
			return nil
		}))
	}
	return c
}

func TestConversationCountsDeliveriesAndLosses(t *testing.T) {
	const s = time.Second
	for name, test := range map[string]struct {
		listeners, delays []time.Duration
		lost              int
		took              time.Duration
	}{
		"echoes and repeats are ignored":      {[]time.Duration{s, s, s}, []time.Duration{s, s, s, s, s, s}, 0, 3 * s},
		"a backlog is not lost":               {[]time.Duration{s, 5 * s, 12 * s}, []time.Duration{s, s, 5 * s, 5 * s, 12 * s, 12 * s}, 0, 13 * s},
		"a user is disconnected":              {[]time.Duration{s, s, -1}, []time.Duration{s, s}, 4, 2*s + lossTimeout},
		"deliveries arrive in the second run": {[]time.Duration{s, s, 12 * s}, []time.Duration{s, s, s, s}, 2, 3*s + lossTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := fakeConversation(test.listeners)
			for run := range 2 {
				began := time.Now()
				delays, lost := c.run(1, 3*s)
				took := time.Since(began).Round(s)
				if !slices.Equal(delays, test.delays) || lost != test.lost || took != test.took {
					t.Errorf("%s, run %d: delays %v and %d lost after %s, want %+v", name, run, delays, lost, took, test)
				}
			}
		})
	}
}

func TestComparedRoomsStayBelowSSHChatsRateLimit(t *testing.T) {
	for users, want := range map[int][]roomLoad{
		1000: {{50, 25}, {200, 100}, {1000, 25}},
		100:  {{10, 5}, {20, 10}, {100, 25}},
		10:   {{10, 5}},
	} {
		if got := (&bench{users: users}).comparedRooms(); !slices.Equal(got, want) {
			t.Errorf("-users %d: got %v, want %v", users, got, want)
		}
	}
}

func TestUsageAgreesWithGetrusage(t *testing.T) {
	if _, err := os.Stat("/proc/self/schedstat"); err != nil {
		rig.SkipUnavailable(t, err.Error())
	}
	before := cpuUsed()
	cpu, rssMiB, err := readUsage([]int{os.Getpid(), os.Getpid()})
	after := cpuUsed()
	const rounding = 1e-5 // Getrusage truncates to microseconds
	if each := cpu.Seconds() / 2; err != nil || each < 0.9*before || each > after+rounding || rssMiB < 2 {
		t.Errorf("twice this process: %s and %.0f MiB, %v; Getrusage reports %f to %f s", cpu, rssMiB, err, before, after)
	}
}
