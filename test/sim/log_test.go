package sim

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm"
	"moniker/fsm/id"
)

// logCollector collects the logs of the nodes.
type logCollector struct {
	mu    sync.Mutex
	lines map[string][]string
	level hclog.Level // zero means Info
}

func (l *logCollector) logger(node string) hclog.Logger {
	return hclog.New(&hclog.LoggerOptions{Output: &lineWriter{logs: l, node: node}, Level: l.level, DisableTime: true})
}

type lineWriter struct {
	logs *logCollector
	node string
}

// Write implements io.Writer. hclog writes one line at a time.
func (w *lineWriter) Write(p []byte) (int, error) {
	w.logs.mu.Lock()
	defer w.logs.mu.Unlock()
	if w.logs.lines == nil {
		w.logs.lines = map[string][]string{}
	}
	w.logs.lines[w.node] = append(w.logs.lines[w.node], strings.TrimSpace(string(p)))
	return len(p), nil
}

func (l *logCollector) nodeLines(node string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append([]string(nil), l.lines[node]...)
}

// awaitLine waits until a node's log has a line that matches want.
func (l *logCollector) awaitLine(c *Cluster, n *Node, want string) {
	c.T.Helper()
	re := regexp.MustCompile(want)
	c.Await(fmt.Sprintf("the log of %s has %q", n.Name, want), func() bool {
		return slices.ContainsFunc(l.nodeLines(n.Name), re.MatchString)
	})
}

// matchingLines returns the lines that match want.
func matchingLines(lines []string, want string) (matches []string) {
	re := regexp.MustCompile(want)
	for _, line := range lines {
		if re.MatchString(line) {
			matches = append(matches, line)
		}
	}
	return matches
}

// A leader or follower is stopped gracefully. It must log no warning or error, even though the process runs for a
// while after its incarnation has ended.
func TestGracefulStopLogsNoWarnings(t *testing.T) {
	t.Parallel()
	for _, which := range []string{"leader", "follower"} {
		t.Run(which, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				logs := &logCollector{}
				c := NewWithLoggers(t, 3, nil, logs.logger)
				defer c.Close()
				stopping := c.Leader()
				if which == "follower" {
					stopping = c.Others(stopping)[0]
				}
				mustClaimNick(t, stopping, alice, "alice")
				if all := logs.nodeLines(stopping.Name); !strings.HasPrefix(all[0], "[INFO]  starting: name="+stopping.Name) {
					t.Errorf("it begins with %q", all[0])
				}
				before := len(logs.nodeLines(stopping.Name))
				stopping.Stop()
				lines := logs.nodeLines(stopping.Name)[before:]
				if len(lines) < 2 || !strings.HasPrefix(lines[0], "[INFO]  stopping") || !strings.HasPrefix(lines[len(lines)-1], "[INFO]  stopped") {
					t.Errorf("it goes with %q", lines)
				}
				if bad := matchingLines(lines, `^\[(ERROR|WARN)\]`); len(bad) > 0 {
					t.Errorf("of\n%s\nthese are bad: %q", strings.Join(lines, "\n"), bad)
				}
			})
		})
	}
}

func TestEachLeaderIsLoggedOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		logs := &logCollector{}
		c := NewWithLoggers(t, 3, nil, logs.logger)
		defer c.Close()
		for range 2 {
			next := c.Others(c.Leader())[0]
			before := len(logs.nodeLines(next.Name))
			if _, err := transferLeadership(next, next); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			if lines := matchingLines(logs.nodeLines(next.Name)[before:], `(n\d|this node) leads`); len(lines) != 1 ||
				!strings.HasPrefix(lines[0], "[INFO]  "+next.Name+" leads: term=") {
				t.Errorf("the lines about the leader are %q, want one that names %s", lines, next.Name)
			}
		}
	})
}

func TestImportantEventsAreLogged(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		logs := &logCollector{}
		c := NewWithLoggers(t, 3, enableFrequentSnapshots, logs.logger)
		defer c.Close()
		leader := c.Leader()
		away, other := c.Others(leader)[0], c.Others(leader)[1]
		for i := range 12 {
			who := fmt.Sprint("p", i)
			mustClaimNick(t, away, id.Identity("SHA256:"+who), who)
		}
		for _, n := range c.Nodes {
			logs.awaitLine(c, n, `^\[INFO\] +`+leader.Name+` leads: term=\d+`)
		}
		c.Isolate(away)
		for i := range 30 { // enough entries that the isolated node needs a snapshot
			mustPost(t, newLoggedInSeat(t, leader), fmt.Sprint("line ", i))
			time.Sleep(500 * time.Millisecond)
		}
		logs.awaitLine(c, away, `no leader is known: before=`+leader.Name)
		logs.awaitLine(c, away, `^\[WARN\] +no answer from the other nodes: users' input is queued`)
		logs.awaitLine(c, away, `^\[WARN\] +read-only: the lease of this node may have ended`)
		logs.awaitLine(c, other, away.Name+` is offline: its lease has ended: names_in_grace=12`)
		c.Net.HealAll()
		logs.awaitLine(c, away, `^\[WARN\] +this node's incarnation has ended(: its lease has ended|, as the restored snapshot shows)`)
		logs.awaitLine(c, away, `this node serves again: after=[0-9.]+s leader=`+leader.Name)
		logs.awaitLine(c, away, `has restored a snapshot of the leader`)
		away.Stop()
		logs.awaitLine(c, other, away.Name+` is offline: it was stopped`)
		leader.Crash()
		logs.awaitLine(c, other, `^\[WARN\] +no leader is known: before=`+leader.Name)
	})
}

// TestLogLevelsMatchEventSeverity takes a cluster through joins, restarts, crashes and a removal. Each step must log
// the expected lines and no other warning or error.
func TestLogLevelsMatchEventSeverity(t *testing.T) {
	skipUnlessLong(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		logs := &logCollector{}
		c := NewWithLoggers(t, 3, nil, logs.logger)
		defer c.Close()
		read := map[string]int{}
		step := func(what string, lasts time.Duration, at *Node, want ...string) {
			t.Helper()
			time.Sleep(lasts) // virtual time
			lines := logs.nodeLines(at.Name)[read[at.Name]:]
			for _, w := range want {
				if w, optional := strings.CutPrefix(w, "?"); !optional && len(matchingLines(lines, w)) == 0 {
					t.Errorf("%s: no %q in the log of %s:\n%s", what, w, at.Name, strings.Join(lines, "\n"))
				}
			}
			expected := regexp.MustCompile(`^\[INFO\]|` + strings.ReplaceAll(strings.Join(append(want, "^$"), "|"), "?", ""))
			for _, n := range c.Nodes {
				all := logs.nodeLines(n.Name)
				for _, line := range all[read[n.Name]:] {
					if !expected.MatchString(line) || len(line) > 220 || strings.Contains(line, "SHA256:") && !strings.Contains(line, " id=") {
						t.Errorf("%s: %s logs %s", what, n.Name, line)
					}
				}
				read[n.Name] = len(all)
			}
		}
		crash := func(n *Node) {
			n.Crash()
			read[n.Name] = len(logs.nodeLines(n.Name)) // Ignore the lines logged during the simulated crash, because a killed process would log nothing.
		}
		step("first start and joins", 15*time.Second, c.Nodes[0], `node joined: node=n3`)
		for _, n := range c.Nodes {
			n.Stop()
			time.Sleep(2 * time.Second)
			n.Start()
			step("rolling restart", 15*time.Second, c.Others(n)[0], n.Name+` is offline: it was stopped`, n.Name+` is back`)
		}

		leader := c.Leader()
		follower, other := c.Others(leader)[0], c.Others(leader)[1]
		death := func(n *Node) []string {
			return []string{`^\[WARN\] +` + n.Name + ` does not answer: at=`, `^\[WARN\] +` + n.Name + ` is offline: its lease has ended`}
		}
		crash(follower)
		step("a follower dies", time.Minute, other, death(follower)...)
		follower.Start()
		step("the follower returns", 15*time.Second, other, follower.Name+` answers again`, follower.Name+` is back`)
		crash(leader)
		lost := `^\[WARN\] +a majority has lost the leader, so this node stands for election: leader=` + leader.Name
		const slowElection = `?^\[WARN\] +(no leader is known|no answer from the other nodes)`
		step("the leader dies", time.Minute, c.Leader(), append(death(leader), lost, `n\d leads`, slowElection)...)
		leader.Start()
		step("the old leader returns", 15*time.Second, other, leader.Name+` is back`)

		leader = c.Leader()
		follower, other = c.Others(leader)[0], c.Others(leader)[1]
		crash(follower)
		crash(other)
		waits := `^\[ERROR\] this node waits for a leader: no other node answers: n\d at \S+, n\d at `
		step("the majority is lost", time.Minute, leader,
			`^\[WARN\] +raft: lost the majority`, `^\[WARN\] +no leader is known`, waits, `?^\[WARN\] +(n\d does not answer|no answer from|read-only|lost:)`)
		crash(leader)
		leader.Start()
		step("a node starts alone, without a snapshot", time.Minute, leader, waits, `?^\[WARN\] +(n\d does not answer|this node waits)`)
		follower.Start()
		other.Start()
		step("the majority returns", 30*time.Second, leader, `n\d leads`, other.Name+` answers again`, `?^\[WARN\] +(n\d is offline|messages take long)`)

		leader = c.Leader()
		other = c.Others(leader)[0]
		c.must(leader.Do(fsm.RemoveMember{Node: other.ID}))
		step("a removal", 30*time.Second, leader, other.Name+` is offline: it was removed`, `?this node.* was removed from the cluster`)
	})
}

// TestIsolatedNodeSuppressesRepeatedRaftLogLines checks that an isolated node suppresses the four lines per second
// that Raft would log.
func TestIsolatedNodeSuppressesRepeatedRaftLogLines(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		logs := &logCollector{}
		c := NewWithLoggers(t, 3, nil, logs.logger)
		defer c.Close()
		away := c.Others(c.Leader())[0]
		c.Isolate(away)
		time.Sleep(30 * time.Second)
		before := len(logs.nodeLines(away.Name))
		time.Sleep(time.Minute)
		if lines := logs.nodeLines(away.Name)[before:]; len(lines) > 5 {
			t.Errorf("%d lines in a minute:\n%s", len(lines), strings.Join(lines[:20], "\n"))
		} else {
			t.Logf("%d lines in a minute alone", len(lines))
		}
	})
}

func TestMetricsMatchEvents(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewWithRaftTuning(t, 3, enableFrequentSnapshots)
		defer c.Close()
		n := c.Others(c.Leader())[0]
		seat, _ := mustClaimNick(t, n, alice, "alice")
		before := n.Counts()
		for i := range 50 {
			mustPost(t, seat, fmt.Sprint("line ", i))
		}
		c.must(readBarrier(n, 5*time.Second))
		if _, err := transferLeadership(n, n); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		got := n.Counts()
		if d := got.Proposed - before.Proposed; d != 50 {
			t.Errorf("%d commands", d)
		}
		if d := got.Applied - before.Applied; d < 50 {
			t.Errorf("%d entries", d)
		}
		if got.ReadsConfirmed-before.ReadsConfirmed != 1 || got.TimesLeading-before.TimesLeading != 1 || got.LeaderChanges-before.LeaderChanges != 1 {
			t.Errorf("%+v, before %+v", got, before)
		}
		if got.SnapshotsTaken == 0 || got.Sessions != 1 || got.OutboxPending != 0 || got.LogBytes != -1 {
			t.Errorf("the counts are %+v, want a snapshot, one session, an empty outbox and an unknown size of the log", got)
		}
		if got.Leads != 1 || got.HealthState != 0 || got.Ready != 1 || got.Term != int64(n.Status(t.Context()).Term) {
			t.Errorf("the counts are %+v, want a serving and ready leader in the current term", got)
		}
		_, _, _ = n.Feed().Next(0, 1)
		c.Isolate(n)
		pending := postAsync(seat, "in the dark")
		time.Sleep(20 * time.Second)
		if got := n.Counts(); got.HealthState != 2 || got.Leads != 0 || got.Ready != 1 {
			t.Errorf("in the dark: %+v", got)
		}
		if got := n.Counts(); got.OutboxPending != 1 || got.TimesReadOnly != 1 || got.TimesWaiting == 0 {
			t.Errorf("in the dark: %+v", got)
		}
		c.Net.HealAll()
		<-pending
		c.Await("it serves", n.IsServing)
		if got := n.Counts(); got.IncarnationsLost != 1 {
			t.Errorf("back: %+v", got)
		}
	})
}

func TestConsecutiveOutagesAreEachLogged(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		logs := &logCollector{}
		c := NewWithLoggers(t, 3, nil, logs.logger)
		defer c.Close()
		stays, flaps := c.Nodes[0], c.Nodes[1]
		c.Nodes[2].Crash()
		for outage := 1; outage <= 2; outage++ {
			flaps.Crash()
			time.Sleep(12 * time.Second)
			if lines := matchingLines(logs.nodeLines(stays.Name), "waits for a leader: no other node answers"); len(lines) != outage {
				t.Fatalf("after %d outages: %q", outage, lines)
			}
			flaps.Start()
			c.Await("there is a majority", stays.IsServing)
			time.Sleep(6 * time.Second)
		}
	})
}
