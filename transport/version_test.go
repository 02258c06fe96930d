package transport

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
)

// Nodes of different releases must negotiate the newest protocol version that both support, whichever node dials.
// Versions are compared as numbers, so version 10 is newer than version 9.
func TestConnectionUsesNewestCommonVersion(t *testing.T) {
	for _, c := range []struct {
		dials, answers string
		speaks         int
	}{
		{"test/1", "test/1", 1},
		{"test/2", "test/1", 1},
		{"test/1", "test/2", 1},
		{"test/3", "test/2", 2},
		{"test/11", "test/10", 10},
		{"plain", "plain", 1},
	} {
		t.Run(c.dials+" to "+c.answers, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newTestCluster(t)
				a, b := w.newPort("a", 1), w.newPort("b", 2)
				negotiated := make(chan int, 1)
				b.Handle(c.answers, func(_ context.Context, conn *Conn) { negotiated <- conn.Version })
				defer runPorts(t, a, b)()
				conn, err := a.Dial(t.Context(), c.dials, "b:1", b.ID())
				if err != nil {
					t.Fatal(err)
				}
				defer conn.Close()
				if got := <-negotiated; got != c.speaks || conn.Version != c.speaks {
					t.Errorf("the node that answers speaks version %d, the one that dials %d, want %d", got, conn.Version, c.speaks)
				}
			})
		})
	}
}

func TestSupportedVersionsListsNewestFirst(t *testing.T) {
	for proto, want := range map[string][]string{
		"a/b/2": {"a/b/2", "a/b/1"}, "a": {"a"}, "": {""}, "a/x": {"a/x"}, "a/0": {"a/0"},
	} {
		if got := supportedVersions(proto); !slices.Equal(got, want) {
			t.Errorf("versions of %q: %q, want %q", proto, got, want)
		}
	}
}
