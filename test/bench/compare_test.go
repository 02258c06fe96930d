package main

import (
	"errors"
	"io"
	"net"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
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
	c.isProbe = func(int) bool { return true }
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
				c.talk(1, 3*s, nil)
				r := c.endRound()
				took := time.Since(began).Round(s)
				if !slices.Equal(r.delays, test.delays) || r.lost != test.lost || took != test.took {
					t.Errorf("%s, run %d: delays %v and %d lost after %s, want %+v", name, run, r.delays, r.lost, took, test)
				}
			}
		})
	}
}

func TestOnlyProbesMeasureDelayButAllListenersCountLosses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := fakeConversation([]time.Duration{time.Second, time.Millisecond, time.Second, -1})
		c.isProbe = func(listener int) bool { return listener == 1 }
		c.talk(1, time.Second, nil)
		if got, want := c.endRound(), (round{delays: []time.Duration{time.Millisecond}, delivered: 2, lost: 1}); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestComparedRoomsFollowFlagsAndSSHChatsRateLimit(t *testing.T) {
	for _, test := range []struct {
		users int
		rows  string
		want  []comparedRoom
	}{
		{1000, "", []comparedRoom{{50, []int{25}, false}, {200, []int{100}, false}, {1000, []int{25, 5}, true}}},
		{100, "", []comparedRoom{{10, []int{5}, false}, {20, []int{10}, false}, {100, []int{25, 5}, true}}},
		{10, "", []comparedRoom{{10, []int{5}, true}}},
		{1000, "^200|, 5 lines", []comparedRoom{{200, []int{100}, false}, {1000, []int{5}, false}}},
		{1000, "capacity", []comparedRoom{{1000, nil, true}}},
	} {
		b := &bench{users: test.users, rows: regexp.MustCompile(test.rows)}
		if got := b.comparedRooms(); !reflect.DeepEqual(got, test.want) {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}

func TestLightConnWaitsForDataUntilItIsClosed(t *testing.T) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	conn, err := net.DialTCP("tcp", nil, listener.Addr().(*net.TCPAddr))
	if err != nil {
		t.Fatal(err)
	}
	light, err := newLightConn(conn)
	if err != nil {
		t.Fatal(err)
	}
	defer light.Close()
	if err := light.file.SetDeadline(time.Time{}); !errors.Is(err, os.ErrNoDeadline) {
		t.Errorf("the poller watches the socket: %v", err)
	}
	server, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	defer running.Wait()
	defer server.Close()
	running.Go(func() { io.Copy(server, server) })
	io.WriteString(light, "echo")
	if err := readUntil(light, "echo"); err != nil {
		t.Error(err)
	}
	running.Go(func() { light.Close() })
	if _, err := light.Read(make([]byte, 1)); !errors.Is(err, os.ErrClosed) {
		t.Errorf("a read during Close: %v", err)
	}
}

func TestUsageAgreesWithGetrusage(t *testing.T) {
	if _, err := os.Stat("/proc/self/schedstat"); err != nil {
		rig.SkipUnavailable(t, err.Error())
	}
	before := cpuUsed()
	used, err := readUsage([]int{os.Getpid(), os.Getpid()})
	after := cpuUsed()
	const rounding = 1e-5 // Getrusage truncates to microseconds
	if each := used.cpu.Seconds() / 2; err != nil || each < 0.9*before || each > after+rounding || used.ownMiB < 2 {
		t.Errorf("twice this process: %s and %.0f MiB, %v; Getrusage reports %f to %f s", used.cpu, used.ownMiB, err, before, after)
	}
}
