package admin

import (
	"context"
	"io"
	"strings"
	"testing"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/fsm/archival"
	"moniker/sshfront"
)

// newClusterWithArchives returns a cluster whose three nodes are up and have complete archives.
func newClusterWithArchives(t *testing.T) *fakeCluster {
	f := newEmptyCluster(t)
	for i := range f.status.Nodes {
		n := &f.status.Nodes[i]
		n.Reachable, n.Applied = true, 900
		n.Archive = &cluster.ArchiveReport{Kept: true, Coverage: archival.Coverage{Through: 890}, Size: archival.Size{Messages: 4312, FileBytes: 2e9}}
	}
	return f
}

func TestStatusReportsOnlyUnhealthyArchives(t *testing.T) {
	gap := archival.Ranges{{After: 0, Through: 500}}
	for _, c := range []struct {
		change     func(*cluster.ArchiveReport)
		exit       int
		text, json string
	}{
		{func(*cluster.ArchiveReport) {}, cli.Done, "",
			`"archive":{"messages":4312,"file_bytes":2000000000,"unindexed":0,"queue_percent":0,"complete":true,"gaps":[],"lost":[],"waits":null,"trouble":null`},
		{func(a *cluster.ArchiveReport) { a.Gaps = gap }, cli.Degraded, "The archive of n1 is backfilling", `"complete":false,"gaps":[{"after":0,"through":500}]`},
		{func(a *cluster.ArchiveReport) { a.Gaps, a.Waits = gap, "for n4" }, cli.Degraded, "It waits: for n4.\n", `"waits":"for n4"`},
		{func(a *cluster.ArchiveReport) { a.Trouble = "the disk is full" }, cli.Degraded, "The archive of n1 cannot be written: the disk is full.\n", `"trouble":"the disk is full"`},
		{func(a *cluster.ArchiveReport) { a.Queued = 70 }, cli.Done, "The archive of n1 does not keep up", `"queue_percent":70`},
		{func(a *cluster.ArchiveReport) { a.Unindexed = 1e6 }, cli.Done, "The archive of n1 has 1,000,000 messages to index", `"unindexed":1000000`},
		{func(a *cluster.ArchiveReport) { a.Lost = gap }, cli.Done, "Messages of any date (entries 1 to 500) may be missing", `"lost":[{"after":0,"through":500}]`},
	} {
		f := newClusterWithArchives(t)
		c.change(f.status.Nodes[0].Archive)
		got := f.run(noTerminal, "status --strict")
		if got.exit != c.exit || !strings.Contains(got.out, c.text) || !strings.Contains(got.out, "\narchive 4,312 messages, 2.0 GB\n") ||
			strings.Contains(got.out, "of n2") {
			t.Errorf("want %d and %q, got %+v", c.exit, c.text, got)
		}
		if got := f.run(noTerminal, "status --json").out; !strings.Contains(got, c.json) {
			t.Errorf("no %s in %s", c.json, got)
		}
	}
}

func TestRemovingNodeWithOnlyCopyOfMessagesRequiresAcceptLossFlag(t *testing.T) {
	early, late := archival.Ranges{{After: 0, Through: 100}}, archival.Ranges{{After: 100, Through: 200}}
	for name, c := range map[string]struct {
		change  func(n1, n2, n3 *cluster.NodeStatus)
		refused bool
	}{
		"all have all":          {func(_, _, _ *cluster.NodeStatus) {}, false},
		"the others complement": {func(n1, _, n3 *cluster.NodeStatus) { n1.Archive.Gaps, n3.Archive.Gaps = early, late }, false},
		"only it has a range":   {func(n1, _, n3 *cluster.NodeStatus) { n1.Archive.Gaps, n3.Archive.Gaps = early, early }, true},
		"none has it": {func(n1, n2, n3 *cluster.NodeStatus) {
			n1.Archive.Gaps, n2.Archive.Gaps, n3.Archive.Gaps = early, early, early
			n1.Archive.Unfillable = early
		}, false},
		"its remains are not copied yet": {func(n1, n2, n3 *cluster.NodeStatus) {
			n1.Archive.Gaps, n2.Archive.Gaps, n3.Archive.Gaps = early, early, early
		}, true},
		"it may have it":     {func(n1, n2, n3 *cluster.NodeStatus) { n1.Archive.Gaps, n2.Archive, n3.Archive.Gaps = early, nil, early }, true},
		"it was lost before": {func(n1, n2, n3 *cluster.NodeStatus) { n1.Archive.Lost, n2.Archive, n3.Archive.Lost = early, nil, early }, false},
		"the others are full": {func(n1, n2, n3 *cluster.NodeStatus) {
			n1.Archive.Trouble, n2.Archive.Through, n3.Archive.Trouble = "full", 900, "full"
		}, true},
	} {
		f := newClusterWithArchives(t)
		c.change(&f.status.Nodes[0], &f.status.Nodes[1], &f.status.Nodes[2])
		got := f.run(noTerminal, "node remove n2")
		if refused := strings.Contains(got.err, "--accept-loss n2"); refused != c.refused || refused != (got.exit != cli.Done) {
			t.Errorf("%s: %+v", name, got)
		} else if refused && f.run(noTerminal, "node remove n2 --accept-loss").exit != cli.Done {
			t.Errorf("%s: the option does not help", name)
		}
	}
}

func TestBackupOfIncompleteArchiveSuggestsAnotherNode(t *testing.T) {
	f := newClusterWithArchives(t)
	f.status.Nodes[1].Archive.Trouble = "full"
	config := f.config()
	var backupErr error
	config.BackupAll = func(context.Context, io.Writer) error { return backupErr }
	var out, errs strings.Builder
	commands := New(f, f, config)
	for _, backupErr = range []error{archival.ErrIncomplete, archival.ErrDamaged} {
		errs.Reset()
		if exit := dispatchRequest(t.Context(), commands, sshfront.AdminRequest{Args: []string{"backup"}, Stdout: &out, Stderr: &errs}); exit != cli.Failed ||
			!strings.Contains(errs.String(), "Run this on n3,") {
			t.Errorf("exit status %d: %s", exit, &errs)
		}
	}
	if exit := dispatchRequest(t.Context(), commands, sshfront.AdminRequest{Args: []string{"backup", "--without-archive"}, Stdout: &out, Stderr: &errs}); exit != cli.Done || out.String() != "a backup" {
		t.Errorf("exit status %d: %q", exit, &out)
	}
}

func TestExportWarnsOfLostMessages(t *testing.T) {
	f := newClusterWithArchives(t)
	f.status.Nodes[0].Archive.Lost = archival.Ranges{{Through: 5}}
	if r := f.run(noTerminal, "room export lobby"); r.exit != cli.Done || !strings.Contains(r.err, "may be missing") {
		t.Errorf("got %+v", r)
	}
}
