package reconnect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"moniker/sshfront/wakeup"
)

// fakeNodes dials nodes whose names say what they do.
type fakeNodes struct{ open atomic.Int64 }

type fakeConn struct {
	node string
	open *atomic.Int64
}

func (c fakeConn) Close() error {
	c.open.Add(-1)
	return nil
}

func (f *fakeNodes) dial(ctx context.Context, node string) (fakeConn, error) {
	switch node {
	case "down":
		return fakeConn{}, errors.New("refused")
	case "dark":
		wakeup.Sleep(ctx, 5*time.Second)
		return fakeConn{}, errors.New("timed out")
	case "late": // its login completes just when the search ends
		<-ctx.Done()
	case "slow":
		wakeup.Sleep(ctx, 2*time.Second)
	}
	f.open.Add(1)
	return fakeConn{node, &f.open}, nil
}

func TestSilentNodeDelaysNextOneOnlyByStagger(t *testing.T) {
	for nodes, want := range map[string]string{
		"up dark":      "up after 0s",
		"down down up": "up after 0s",
		"dark up":      "up after 500ms",
		"late up":      "up after 500ms",
		"dark down up": "up after 500ms",
		"down slow":    "waiting for [slow] after 1s; slow after 2s",
		"dark down":    "waiting for [dark] after 1s; timed out\nrefused after 5s",
		"":             "there is no node after 0s",
	} {
		synctest.Test(t, func(t *testing.T) {
			var f fakeNodes
			began, got := time.Now(), ""
			conn, err := First(t.Context(), strings.Fields(nodes), f.dial, func(silent []string) {
				got += fmt.Sprintf("waiting for %s after %s; ", silent, time.Since(began))
			})
			if err == nil {
				got += conn.node
				conn.Close()
			} else {
				got += err.Error()
			}
			got += " after " + time.Since(began).String()
			if got != want || f.open.Load() != 0 {
				t.Errorf("%q: got %q with %d connections left open, want %q", nodes, got, f.open.Load(), want)
			}
		})
	}
}

func TestFailedNodeIsDialledAgainWhileAnotherIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f fakeNodes
		var failed []string
		began := time.Now()
		conn, err := Persist(t.Context(), []string{"electing", "dark"}, func(ctx context.Context, node string) (fakeConn, error) {
			if node == "electing" && time.Since(began) < 100*time.Millisecond {
				node = "down"
			}
			return f.dial(ctx, node)
		}, nil, func(node string, _ error) bool {
			failed = append(failed, node)
			return true
		})
		if conn.node != "electing" || time.Since(began) > Stagger || !slices.Equal(failed, []string{"electing"}) {
			t.Errorf("%q, %v after %s and the failures %q", conn.node, err, time.Since(began), failed)
		}
	})
}

func TestPersistBacksOffAndEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		failures := 0
		_, err := Persist(ctx, []string{"down"}, new(fakeNodes).dial, nil, func(string, error) bool {
			failures++
			return true
		})
		if err == nil || failures < 10 || failures > 30 {
			t.Errorf("%v after %d failures", err, failures)
		}
	})
}
