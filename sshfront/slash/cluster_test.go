package slash

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm/member"
)

func TestClusterCommandCountsUsersNotSessions(t *testing.T) {
	w := newTestCluster(t, 2)
	for range 3 {
		w.connect("alice", 1)
	}
	w.connect("bob", 1)
	w.connect("bob", 2)
	w.call = Call{Node: "n1", Leader: "n1"}
	want := "n1  leader, you are here, 2 users       n2  up, 1 user\n2 of 2 voters up, 2 needed"
	if got := w.run("alice", "/cluster").Answer; got != want {
		t.Errorf("/cluster = %q, want %q", got, want)
	}
}

func TestClusterCommandApproximatesUserCountIfThereAreManySessions(t *testing.T) {
	w := newTestCluster(t, 1)
	w.call = Call{Node: "n1", Leader: "n1"}
	w.connect("alice", 1)
	for n := range maxExactSessions {
		w.connect(fmt.Sprint("p", n), 1)
	}
	want := "n1  leader, you are here, at most 2,001 users\n1 of 1 voters up, 1 needed"
	c := w.newCall("alice")
	c.Width = 0
	if got := Parse("/cluster").Run(c).Answer; got != want {
		t.Errorf("/cluster = %q, want %q", got, want)
	}
}

func TestNonVotersDoNotCountForQuorum(t *testing.T) {
	w := newTestCluster(t, 1)
	w.addNode(member.NonVoter)
	w.connect("alice", 1)
	w.call = Call{Node: "n1", Leader: "n1"}
	got := w.run("alice", "/cluster").Answer
	if !strings.Contains(got, "n2  up, non-voter, 0 users") || !strings.Contains(got, "1 of 1 voters up, 1 needed") {
		t.Errorf("/cluster = %q, want n2 as a non-voter that the majority does not count", got)
	}
}

func TestLocalNodeIsShownAsUpDespiteOverdueRenewal(t *testing.T) {
	w := newTestCluster(t, 2)
	w.connect("alice", 1)
	w.setClock("10:30:05")
	w.call = Call{Node: "n1", Leader: "n2"}
	got := w.run("alice", "/cluster").Answer
	if !strings.HasPrefix(got, "n1  up, you are here, 1 user            n2  leader, last heard 5 s ago\n") {
		t.Errorf("/cluster = %q, want n1 as this node, and n2 as the leader heard 5 s ago", got)
	}
}

func TestGridHasTwoColumnsOnlyIfTheyFit(t *testing.T) {
	cells := []string{"one", "two", "three"}
	wide := strings.Repeat("x", 60)
	for _, c := range []struct {
		width int
		cells []string
		want  string
	}{
		{80, cells, "one                                     two\nthree"},
		{79, cells, "one\ntwo\nthree"},
		{0, cells, "one\ntwo\nthree"},
		{80, []string{wide, "two"}, wide + "  two"},
		{80, []string{"one", wide}, "one\n" + wide},
		{80, []string{"one"}, "one"},
	} {
		if got := formatGrid(c.width, c.cells); got != c.want {
			t.Errorf("%d cells: %q", c.width, got)
		}
	}
}
