package admin

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

func TestStatusSaysWhetherNodeMayBeStopped(t *testing.T) {
	addFourth := func(f *fakeCluster, role member.Role, votes bool) {
		const node4 = "SHA256:n4n4n4n4n4n4"
		f.mustApply(inc1, fsm.MakeToken{ID: "t4", Role: role, TTL: id.Minute})
		f.mustApply(inc1, fsm.AddMember{Token: "t4", Node: node4, Name: "n4", Peer: "127.0.0.1:7204", SSH: "127.0.0.1:2204"})
		f.status.Nodes = append(f.status.Nodes, cluster.NodeStatus{Name: "n4", ID: node4, Voter: votes, Reachable: true})
	}
	for name, c := range map[string]struct {
		change  func(*fakeCluster)
		answer  string
		healthy bool // nodes_healthy in the JSON
	}{
		"three healthy voters": {func(*fakeCluster) {}, "yes.", true},
		"backups fail":         {func(f *fakeCluster) { f.status.Nodes[0].BackupFailure.Cause = "disk full" }, "yes.", true},
		"a non-voter":          {func(f *fakeCluster) { addFourth(f, member.NonVoter, false) }, "yes.", true},
		"a single server":      {func(f *fakeCluster) { f.status.Nodes = f.status.Nodes[:1] }, "", true},

		"no quorum":           {func(f *fakeCluster) { f.status.Quorum = false }, "no, because there is no quorum.", false},
		"older data":          {func(f *fakeCluster) { f.status.Level = fsm.Oldest - 1 }, "no, because the data on n1 is not up to date.", false},
		"a voter is down":     {func(f *fakeCluster) { f.status.Nodes[1].Reachable = false }, "no, because n2 is unreachable.", false},
		"a voter lags":        {func(f *fakeCluster) { f.status.Nodes[1].Lag = time.Minute }, "no, because n2 is at least 1 min behind.", false},
		"a third voter waits": {func(f *fakeCluster) { f.status.Nodes[1].Voter = false }, "no, because n2 is not a voter yet.", true},
		"a fourth voter waits": {
			func(f *fakeCluster) { addFourth(f, member.Voter, false) }, "no, because n4 is not a voter yet.", true,
		},
		"a voter cannot be elected": {
			func(f *fakeCluster) { f.status.Nodes[1].Stale = true }, "no, because n2 does not stand for election.", true,
		},
		"a non-voter is asked": {
			func(f *fakeCluster) {
				addFourth(f, member.NonVoter, false)
				f.status.Self = "n4"
			},
			"no, because only a voter can tell, and n4 is none.", true,
		},
		"a voter is demoted": {
			func(f *fakeCluster) { addFourth(f, member.NonVoter, true) }, "no, because n4 is about to lose its vote.", true,
		},
		"a voter copies messages": {
			func(f *fakeCluster) {
				a := &cluster.ArchiveReport{Kept: true}
				a.Through, a.Gaps = 9, archival.Ranges{{Through: 5}}
				f.status.Nodes[1].Archive = a
			},
			"no, because the archive of n2 is backfilling.", false,
		},
		"two healthy voters": {
			func(f *fakeCluster) { f.status.Nodes = f.status.Nodes[:2] },
			"no, because the chat needs every voter, though all are healthy.", true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newEmptyCluster(t)
			f.status.Nodes[0].Reachable = true
			c.change(f)
			_, answer, _ := strings.Cut(f.run(terminal, "status").out, "\nSafe to stop another node: ")
			if strings.TrimSpace(answer) != c.answer {
				t.Errorf("the answer is %q, want %q", answer, c.answer)
			}
			fields := fmt.Sprintf(`"nodes_healthy":%v,"safe_to_stop":%v`, c.healthy, c.answer == "yes.")
			expectOutputContains(t, f.run(terminal, "status --json"), cli.Done, fields)
		})
	}
}

func TestNodeMayNotBeStoppedWhileLoginsAreSuspended(t *testing.T) {
	const want = "logins are suspended"
	if got := whyNotToStop(newEmptyCluster(t).status, true, nil); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
