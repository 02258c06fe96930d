package admin

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/datadir"
	"moniker/fsm"
	"moniker/sshfront"
)

const (
	oldDataReason  = "it waits for n2"
	oldDataRefusal = "moniker: the data is from an older release, and is not converted yet.\n" +
		"  Nothing was changed.\n  n1 admits no users yet: " + oldDataReason + "\n"
)

// newClusterOnOldData returns a populated cluster below fsm.Oldest. Its status shows n1 and n3 on this release, and n2
// as lost.
func newClusterOnOldData(t *testing.T, level uint64) *fakeCluster {
	f := newAuditedClusterAtLevel(t, level)
	f.status.Awaits = oldDataReason
	f.status.Nodes[0].Reachable = true
	f.status.Nodes[1] = cluster.NodeStatus{Name: "n2", ID: node2, Voter: true, Knows: level}
	return f
}

func forEachOldLevel(t *testing.T, test func(t *testing.T, f *fakeCluster)) {
	for level := uint64(1); level < fsm.Oldest; level++ {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, newClusterOnOldData(t, level)) })
		})
	}
}

func TestOnlyNodeTokenAndBackupChangeOldData(t *testing.T) {
	hostKey, _, err := datadir.NewHostKey()
	if err != nil {
		t.Fatal(err)
	}
	forEachOldLevel(t, func(t *testing.T, f *fakeCluster) {
		f.hostKeys.Now = hostKey
		forEachCommand(t, func(words []string) {
			if slices.Contains([]string{"node", "token", "backup"}, words[0]) {
				return
			}
			index := f.Index
			got, question := f.runWithPrompt(strings.Join(words, " "), fixedAnswer("y"))
			if f.Index != index || len(f.raiseLevelCalls) > 0 || f.hostKeys.Next != nil || question != "" {
				t.Errorf("%q has changed something, or has asked %q", words, question)
			}
			switch {
			case words[0] == "upgrade":
				expectOutputContains(t, got, cli.Failed, oldDataProblem)
			case Changes(words) || slices.Contains(words, "export"):
				if got != (callResult{cli.NoLeader, "", oldDataRefusal}) {
					t.Errorf("%q is not refused: %+v", words, got)
				}
			case strings.Contains(got.out+got.err, "admin upgrade"):
				t.Errorf("%q advises a raise that is automatic: %+v", words, got)
			}
		})
	})
}

func TestOldDataRefusesPlansAndReadsNoInput(t *testing.T) {
	forEachOldLevel(t, func(t *testing.T, f *fakeCluster) {
		index := f.Index
		for _, line := range []string{
			"team sync - --dry-run", "team sync - --dry-run --stale", "allow sync - --dry-run", "ban add mallory --dry-run",
			"motd set -", "room export lobby --stale",
		} {
			r := sshfront.AdminRequest{Args: strings.Fields(line), Stdin: iotest.ErrReader(io.ErrNoProgress)}
			expectExactOutput(t, f.runRequest(r), cli.NoLeader, "", oldDataRefusal)
		}
		if f.Index != index {
			t.Error("something was proposed")
		}
	})
}

func TestLostNodeCanBeReplacedOnOldData(t *testing.T) {
	forEachOldLevel(t, func(t *testing.T, f *fakeCluster) {
		for _, line := range []string{"backup", "node demote n2", "node promote n2", "node lead n1", "node remove n2", "token create", "token list"} {
			if got := f.run(noTerminal, line); got.exit != cli.Done || strings.Contains(got.err, oldDataNote) {
				t.Errorf("%s: %+v", line, got)
			}
		}
		tokens := f.State.Members().Tokens()
		expectOutputContains(t, f.run(noTerminal, "token revoke "+tokens[len(tokens)-1].ID), cli.Done)
		if _, stays := f.State.Members().Named("n2"); stays {
			t.Error("n2 is still a member")
		}
		if got := f.run(noTerminal, "token secret revoke"); f.State.Level() < fsm.KindSetSecret.Level() {
			expectExactOutput(t, got, cli.NoLeader, "", oldDataRefusal)
		} else {
			expectOutputContains(t, got, cli.Done)
		}
		if audited := len(f.State.AuditLog().Entries()) > 0; audited != (f.State.Level() >= fsm.KindBeginAuditEntry.Level()) {
			t.Errorf("the audit log has %+v", f.State.AuditLog().Entries())
		}
	})
}

func TestReadingCommandsSayThatDataIsOld(t *testing.T) {
	f := newClusterOnOldData(t, 1)
	expectExactOutput(t, f.run(noTerminal, "audit --json"), cli.Done, "[]\n", oldDataNote+"\n")
	expectOutputContains(t, f.run(noTerminal, "nick list --stale"), cli.Done, "alice", oldDataNote)
	expectExactOutput(t, f.run(noTerminal, "setting get retention.age"), cli.NoLeader, "", oldDataRefusal)
	expectExactOutput(t, f.run(noTerminal, "room list --closed"), cli.NoLeader, "", oldDataRefusal)
}

// replayingNode is a Node that replays the raise to the newest level during its first read barrier.
type replayingNode struct{ *fakeCluster }

func (n replayingNode) Read(context.Context) error {
	n.mustApply(0, fsm.RaiseLevel{Level: fsm.Newest})
	return nil
}

func TestNodeThatIsCatchingUpIsNotTakenForOldData(t *testing.T) {
	f := newAuditedClusterAtLevel(t, 1)
	config := f.config()
	config.CaughtUp = make(chan struct{})
	run := func(line string) callResult {
		var out, errs strings.Builder
		exit := dispatchRequest(t.Context(), New(replayingNode{f}, f, config), sshfront.AdminRequest{Args: strings.Fields(line), Stdout: &out, Stderr: &errs})
		if strings.Contains(out.String()+errs.String(), "convert") {
			t.Errorf("%s:\n%s%s", line, &out, &errs)
		}
		return callResult{exit, out.String(), errs.String()}
	}
	expectOutputContains(t, run("status --strict"), cli.Degraded, "it may be higher", "n1 has not caught up")
	expectOutputContains(t, run("nick list --stale"), cli.Done, "has not caught up")
	expectOutputContains(t, run("room export lobby --stale"), cli.NoLeader, "has not caught up")
	expectExactOutput(t, run("motd set hello"), cli.Done, "", "")
}

// bootstrappingNode is a Node that passes read barriers at once, but has an empty state until a given time.
type bootstrappingNode struct {
	*fakeCluster
	at time.Time
}

func (n bootstrappingNode) View(read func(*fsm.State)) {
	if time.Now().Before(n.at) {
		read(fsm.New())
		return
	}
	n.fakeCluster.View(read)
}

func TestNewServerIsNotTakenForOldData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newAuditedCluster(t)
		commands := New(bootstrappingNode{f, time.Now().Add(time.Second)}, f, f.config())
		var out strings.Builder
		r := teamRequest("", teamFile("ann laptop"))
		r.Stdout, r.Stderr = &out, &out
		if exit := dispatchRequest(t.Context(), commands, r); exit != cli.Done {
			t.Errorf("exit status %d:\n%s", exit, &out)
		}
	})
}

func TestStatusShowsWhyOldDataAdmitsNoUsers(t *testing.T) {
	for _, knows := range []uint64{fsm.Oldest - 1, fsm.Newest} {
		f := newClusterOnOldData(t, 3)
		f.status.Nodes[1].Reachable, f.status.Nodes[1].Knows = true, knows
		want := fmt.Sprintf("feature level 3; the cluster converts its data by itself when all nodes know level %d\n", fsm.Oldest) +
			"n1 admits no users yet: " + oldDataReason + "\n"
		const answer = "Safe to stop another node: no, because the data on n1 is not up to date.\n"
		for line, end := range map[string]string{"status": want + answer, "status --check": want + answer, "node list": want} {
			if got := f.run(noTerminal, line); got.exit != cli.Done || !strings.HasSuffix(got.out, end) || got.err != "" {
				t.Errorf("%s: %+v", line, got)
			}
		}
		expectOutputContains(t, f.run(noTerminal, "status --strict"), cli.Degraded, "the cluster is degraded: "+oldDataProblem)
		expectOutputContains(t, f.run(noTerminal, "status --json"), cli.Done, `"degraded":true`, `"admits_no_users":"`+oldDataReason)
	}
}

// convertingNode is a Node whose cluster raises itself at a given time.
type convertingNode struct {
	*fakeCluster
	at time.Time
}

func (n convertingNode) View(read func(*fsm.State)) {
	if time.Now().After(n.at) && n.State.Level() < fsm.Oldest {
		n.mustApply(0, fsm.RaiseLevel{Level: fsm.Oldest})
		n.status.Level, n.status.Nodes[1].Knows = fsm.Oldest, fsm.Newest
	}
	n.fakeCluster.View(read)
}

func TestUpgradeWaitsForAutomaticRaise(t *testing.T) {
	forEachOldLevel(t, func(t *testing.T, f *fakeCluster) {
		want := fmt.Sprintf("The cluster is at feature level %d now. It was at feature level %d.\n", fsm.Newest, f.State.Level())
		commands := New(convertingNode{f, time.Now().Add(3 * time.Second)}, f, f.config())
		var out, errs strings.Builder
		exit := dispatchRequest(t.Context(), commands, sshfront.AdminRequest{Args: []string{"upgrade"}, Stdout: &out, Stderr: &errs})
		if acts := f.State.AuditLog().Entries(); exit != cli.Done || out.String() != want || len(acts) != 1 {
			t.Errorf("exit status %d, and the audit log has %+v\n%s%s", exit, acts, &out, &errs)
		}
	})
}

func TestUpgradeNamesNodeThatBlocksConversion(t *testing.T) {
	forEachOldLevel(t, func(t *testing.T, f *fakeCluster) {
		expectExactOutput(t, f.run(noTerminal, "upgrade"), cli.Failed, "", "moniker: "+oldDataProblem+".\n  Nothing was changed.\n"+
			"  n2 is unreachable and ran an older release: install v1.4.0 there and start it. Only if it is lost for good, remove it: moniker admin node remove n2\n")
		f.status.Nodes[1].Knows = fsm.Newest
		expectExactOutput(t, f.run(noTerminal, "upgrade"), cli.NoLeader, "", oldDataRefusal)
		f.readErr = cluster.ErrNoLeader
		expectOutputContains(t, f.run(noTerminal, "upgrade"), cli.NoLeader, "no leader", oldDataReason)
	})
}
