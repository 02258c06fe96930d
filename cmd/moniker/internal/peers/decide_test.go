package peers

import (
	"slices"
	"strings"
	"testing"
)

// allEmpty returns what a:1 finds if three empty nodes agree.
func allEmpty() (own description, seen []sighting) {
	list := Sorted([]string{"c:1", "A:1", "b:1"})
	for _, addr := range list {
		seen = append(seen, sighting{addr: addr, node: "key of " + addr, empty: description{Name: addr[:1], Peer: addr, Peers: list}})
	}
	own, seen[0].empty = seen[0].empty, description{}
	return own, seen
}

func TestOnlyTheFirstOfEqualEmptyPeersFounds(t *testing.T) {
	for want, change := range map[string]func(own *description, seen []sighting){
		"":                                 func(*description, []sighting) {},
		"waiting for c:1 (refused)":        func(_ *description, s []sighting) { s[2] = sighting{addr: "c:1", trouble: "refused"} },
		"waiting for b:1 (another secret)": func(_ *description, s []sighting) { s[1].trouble = "another secret" },
		"join cluster x at c:1: no leader": func(_ *description, s []sighting) {
			s[2].cluster, s[2].trouble, s[1].trouble = "x", "no leader", "refused"
		},
		"answers at both a:1 and b:1":      func(_ *description, s []sighting) { s[1].node = s[0].node },
		"another node answers at a:1":      func(_ *description, s []sighting) { s[0].node = "another key" },
		"node at c:1 has found":            func(_ *description, s []sighting) { s[2].node, s[2].empty = s[1].node, s[1].empty },
		`c:1 has other --peers: "b:1,c:1"`: func(_ *description, s []sighting) { s[2].empty.Peers = s[2].empty.Peers[1:] },
		`a:1 and c:1 are both called "a"`:  func(_ *description, s []sighting) { s[2].empty.Name = "a" },
		`while "cluster y" dials b:1`:      func(_ *description, s []sighting) { s[1].empty.Called = "cluster y" },
		`while "cluster y" dials a:1`:      func(own *description, _ []sighting) { own.Called = "cluster y" },
	} {
		own, seen := allEmpty()
		change(&own, seen)
		if got := obstacle("key of a:1", own, seen); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("got %q, want %q", got, want)
		}
	}

	first, seen := allEmpty()
	seen[0].empty = first
	if got := obstacle("key of b:1", seen[1].empty, seen); got != "waiting for a:1 to found the cluster" {
		t.Errorf("the second node: %q", got)
	}
	if got := obstacle("key of a:1", first, slices.Replace(seen, 0, 1, sighting{addr: "a:1", trouble: "no answer"})); got != "" {
		t.Errorf("a node behind NAT: %q", got)
	}
}
