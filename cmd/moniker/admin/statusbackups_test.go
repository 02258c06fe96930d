package admin

import (
	"strings"
	"testing"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
)

func TestStrictStatusSaysThatOnlyBackupsFail(t *testing.T) {
	f := newClusterWithArchives(t)
	f.status.Nodes[0].Voter = false
	f.status.Nodes[0].BackupFailure = cluster.BackupFailure{Cause: "no directory", RetryIn: 40 * time.Second}
	f.status.Nodes[1].BackupFailure = cluster.BackupFailure{Cause: "no space", RetryIn: 10 * time.Minute}
	f.status.Nodes[2].BackupFailure = cluster.BackupFailure{Cause: "no progress"}
	plain := f.run(noTerminal, "status --check")
	expectOutputContains(t, plain, cli.Done, "Backups fail on n1: no directory.\n  It tries again in 40 s.\n"+
		"Backups fail on n2: no space.\n  It tries again in 10 min, or sooner if you restart it.\n"+
		"Backups fail on n3: no progress.\narchive ")
	expectExactOutput(t, f.run(noTerminal, "status --strict"), cli.Degraded, plain.out,
		"moniker: the cluster is degraded: only backups fail on n1, n2, n3.\n"+
			"  All voters are healthy, so this need not delay a restart or an upgrade.\n")
	expectOutputContains(t, f.run(noTerminal, "status --json"), cli.Done,
		`"degraded":true,"nodes_healthy":true`, `"backup_failure":{"cause":"no directory","retry_in_ms":40000}`)
}

func TestFailingBackupsHideNoOtherProblem(t *testing.T) {
	for want, change := range map[string]func(*cluster.Status){
		"degraded: n1 is unreachable, backups fail on n2.\n  The chat continues. Bring all voters back": func(s *cluster.Status) { s.Nodes[0].Reachable = false },
		"It has no contact with a leader": func(s *cluster.Status) { s.Quorum = false },
		"the cluster is degraded: ":       func(s *cluster.Status) { s.Level = 1 },
	} {
		f := newClusterWithArchives(t)
		f.status.Nodes[1].BackupFailure.Cause = "no space"
		change(&f.status)
		if got := f.run(noTerminal, "status --strict"); !strings.Contains(got.err, want) || strings.Contains(got.err, "only backups") {
			t.Errorf("want %q, got %+v", want, got)
		}
		if got := f.run(noTerminal, "status --json").out; !strings.Contains(got, `"degraded":true,"nodes_healthy":false`) {
			t.Errorf("with %q: %s", want, got)
		}
	}
	f := newClusterWithArchives(t)
	f.status.Nodes[1].BackupFailure.Cause = "no space"
	if got := statusToJSON(f.status, true, ""); got.NodesHealthy {
		t.Errorf("logins are suspended, and the status is %+v", got)
	}
}

func TestCauseOfBackupFailureCannotControlTheTerminal(t *testing.T) {
	f := newClusterWithArchives(t)
	f.status.Nodes[0].BackupFailure.Cause = "open /a\x1b[2Jb"
	if got := f.run(noTerminal, "status").out; strings.Contains(got, "\x1b") {
		t.Errorf("%q", got)
	}
}
