package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/room"
	"moniker/test/chaos/autopsy"
	"moniker/test/rig"
)

// TestRollingUpgrade replaces the nodes of a running cluster of each release by today's
// program, one at a time, goes back to the release, and replaces them in another order. Old
// nodes follow a new leader, and new nodes an old one. Leaders are killed meanwhile. Then `admin upgrade` makes it final, if
// there is a newer level. Users talk all the time: no line is lost or said twice, and all names and
// their tokens stay.
func TestRollingUpgrade(t *testing.T) {
	needsReleases(t)
	t.Parallel()
	each(t, releases(), func(t *testing.T, r release) {
		released := build(t, r)
		nodes := startRecorded(t, r, released)
		n1, n2, n3 := nodes[0], nodes[1], nodes[2]
		before := tokens(t, n1)
		rig.Eventually(t, deadline, "the state keeps all lines of a slow run", func() bool {
			return n1.admin(t, "setting", "set", "limit.history.messages", "100000").Exit == 0
		})
		users := startTalking(t, nodes, "alice", "bob", "erin")
		for _, step := range []struct {
			node    *node
			program string
			leader  *node // before the node is replaced
			killed  bool  // the leader is killed first
		}{
			{n1, program, n1, false},
			{n2, program, n1, false}, // then n3, of the release, follows n1
			{n1, released, n3, true}, // two nodes of today replace n3; then n2, of today, follows n3
			{n2, released, n2, false},
			{n3, program, n1, false},
			{n1, program, n2, false},
			{n2, program, n3, true}, // one node of each replaces n3
		} {
			lead(t, step.leader)
			users.talk(t)
			if step.killed {
				step.leader.stop(t, syscall.SIGKILL)
				users.talk(t)
				step.leader.start(t, step.leader.program)
				users.talk(t)
			}
			if r.level < fsm.Newest && step.node.program == released && step.leader.program == program {
				if r := step.leader.admin(t, "upgrade"); r.Exit != 1 || !strings.Contains(r.Err, step.node.name+" runs ") {
					t.Errorf("%s holds the upgrade back, and the answer is %s", step.node.name, r)
				}
			}
			step.node.stop(t, syscall.SIGTERM)
			step.node.start(t, step.program)
			users.talk(t)
		}
		if r := n2.admin(t, "upgrade"); r.Exit != 0 {
			t.Fatalf("upgrade: %s", r)
		}
		users.talk(t)
		n3.stop(t, syscall.SIGTERM)
		if r.level < fsm.Newest {
			refusesFolder(t, n3, r, released)
			n3.start(t, program)
		} else {
			n3.start(t, released) // the upgrade has changed nothing, so the way back stays open
		}
		users.talk(t)
		users.stop()
		if r.level >= 3 {
			for _, n := range nodes {
				findWhatWasArchived(t, r, n)
			}
		}
		if after := tokens(t, n1); !keeps("", before, after) {
			t.Errorf("names and tokens were\n%v\nand are\n%v", before, after)
		}
		index := settled(t, n1)
		for _, n := range nodes {
			n.stop(t, syscall.SIGTERM)
			users.check(t, n, index)
		}
	})
}

// refusesFolder checks that a release refuses the folder of a node that has stopped.
func refusesFolder(t *testing.T, n *node, r release, released string) {
	t.Helper()
	want := fmt.Sprintf("it is at feature level %d, and this version knows up to level %d", fsm.Newest, r.level)
	if r.level == 1 {
		want = "was written by another build of moniker"
	}
	n.launch(t, released)
	rig.Eventually(t, deadline, "the release refuses the folder", n.Ended)
	if exit := n.Exit(); exit != 1 || !strings.Contains(n.Err.String(), want) {
		t.Errorf("exit status %d: %s", exit, n.Err.String())
	}
}

// TestNodesOfTwoReleasesJoinEachOther founds a cluster with each release. Nodes of today and
// of the release join it through each other until it is upgraded. If that raises the level, the
// release is refused, and its token stays valid.
func TestNodesOfTwoReleasesJoinEachOther(t *testing.T) {
	needsReleases(t)
	t.Parallel()
	each(t, releases(), func(t *testing.T, r release) {
		released, base := build(t, r), t.TempDir()
		n1, n2, n3, n4 := newNode(t, base, "n1"), newNode(t, base, "n2"), newNode(t, base, "n3"), newNode(t, base, "n4")
		n1.start(t, released, "--init")
		n2.join(t, program, n1)
		n3.join(t, released, n2)
		awaitAllVotersUp(t, n2)
		for _, old := range []*node{n1, n3} {
			lead(t, n2)
			old.stop(t, syscall.SIGTERM)
			old.start(t, program)
		}
		rig.Eventually(t, deadline, "the cluster is upgraded", func() bool { return n1.admin(t, "upgrade").Exit == 0 })
		if r.level == fsm.Newest {
			n4.join(t, released, n1)
			return
		}
		token := n4.token(t, n1)
		n4.launch(t, released, "--join", n1.peer, "--token", token)
		rig.Eventually(t, deadline, "the release is refused", n4.Ended)
		if said := n4.Err.String(); !strings.Contains(said, "install the release of n1 there") {
			t.Errorf("it is refused with: %s", said)
		}
		n4.start(t, program, "--join", n1.peer, "--token", token)
	})
}

// awaitAllVotersUp waits until a node of today counts three voters as up and none as behind, whichever
// release they run.
func awaitAllVotersUp(t *testing.T, n *node) {
	t.Helper()
	rig.Eventually(t, deadline, n.name+" counts three voters as up", func() bool {
		answer, err := http.Get("http://" + n.metrics + "/metrics")
		if err != nil {
			return false
		}
		defer answer.Body.Close()
		text, _ := io.ReadAll(answer.Body) // a part of it fails the check
		return strings.Contains(string(text), "\nmoniker_voters_up 3\n") && n.admin(t, "status", "--strict").Exit == 0
	})
}

// tokens returns all names with their owners and fencing tokens.
func tokens(t *testing.T, n *node) map[string]any {
	t.Helper()
	var names []struct{ Nick, Owner, Token string }
	r := n.admin(t, "nick", "list", "-o", "json")
	if err := json.Unmarshal([]byte(r.Out), &names); err != nil {
		t.Fatalf("%v: %s", err, r)
	}
	all := map[string]any{}
	for _, name := range names {
		all[name.Nick] = name.Owner + " " + name.Token
	}
	return all
}

// lead makes a node the leader.
func lead(t *testing.T, n *node) {
	t.Helper()
	rig.Eventually(t, deadline, n.name+" leads", func() bool { return n.admin(t, "node", "lead", n.name).Exit == 0 })
}

// talkers are users who talk all the time, each line in a session of its own.
type talkers struct {
	nodes []*node
	users []*talker
	stop  func() // returns when all are silent
}

type talker struct {
	name   string
	lines  atomic.Int64   // that were said for sure
	counts map[string]int // of each line: 1 if it was said for sure, 0 if that is unknown
}

func startTalking(t *testing.T, nodes []*node, names ...string) *talkers {
	ctx, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	s := &talkers{nodes: nodes}
	for i, name := range names {
		u := &talker{name: name, counts: map[string]int{}}
		s.users = append(s.users, u)
		all.Go(func() { u.run(ctx, nodes, i) })
	}
	s.stop = func() {
		cancel()
		all.Wait()
	}
	t.Cleanup(s.stop)
	return s
}

// run says a line ten times a second, on the first node that takes it.
func (u *talker) run(ctx context.Context, nodes []*node, at int) {
	pace := time.NewTicker(100 * time.Millisecond)
	defer pace.Stop()
	for n := 0; ; n++ {
		line := fmt.Sprintf("line %d of %s", n, u.name)
		for ; ctx.Err() == nil; at++ {
			if u.say(nodes[at%len(nodes)].ssh, line) {
				break
			}
		}
		select {
		case <-pace.C:
		case <-ctx.Done():
			return
		}
	}
}

// say reports whether the line was said, or may have been. It was not if the node cannot
// be reached, or says so. An exit status of 0 is not enough to be sure, because a node that
// stops ends a session with it whose input it has not read: the author must see the line.
func (u *talker) say(addr, line string) bool {
	client, err := dial(addr, u.name)
	if err != nil {
		return false
	}
	defer client.Close()
	r, err := typeLines(client, line)
	switch {
	case err == nil && r.Exit == 0 && strings.Contains(r.Out, line):
		u.counts[line] = 1
		u.lines.Add(1)
	case err == nil && (r.Exit == 1 || r.Exit == 3):
		return false
	default:
		u.counts[line] = 0
	}
	return true
}

// talk returns when every user has said some more lines.
func (s *talkers) talk(t *testing.T) {
	t.Helper()
	const more = 3
	for _, u := range s.users {
		until := u.lines.Load() + more
		rig.Eventually(t, deadline, u.name+" is heard", func() bool { return u.lines.Load() >= until })
	}
}

// talkThrough returns when a node has acknowledged a line. The talkers must have stopped.
func (s *talkers) talkThrough(t *testing.T, n *node) {
	t.Helper()
	u, try := s.users[0], 0
	rig.Eventually(t, deadline, n.name+" accepts a line", func() bool {
		try++
		line := fmt.Sprintf("try %d through %s", try, n.name)
		return u.say(n.ssh, line) && u.counts[line] == 1
	})
}

// check compares the history that a node has on its disk with what was said.
func (s *talkers) check(t *testing.T, n *node, index uint64) {
	t.Helper()
	state, err := autopsy.Replay(n.dir, index)
	if err != nil {
		t.Fatal(err)
	}
	heard := map[string]int{}
	for _, m := range state.History().Last(room.Lobby, math.MaxInt) {
		heard[m.Text]++
	}
	s.compare(t, n.name, heard)
}

// compare checks how often a history has each line that was said.
func (s *talkers) compare(t *testing.T, history string, heard map[string]int) {
	t.Helper()
	sure := 0
	for _, u := range s.users {
		for line, least := range u.counts {
			sure += least
			if heard[line] < least || heard[line] > 1 {
				t.Errorf("%s has %q %d times, not between %d and 1", history, line, heard[line], least)
			}
		}
	}
	t.Logf("%s has %d lines that were said for sure", history, sure)
}
