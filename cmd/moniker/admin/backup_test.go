package admin

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/backup"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/sshfront"
)

const secretNote = "Keep this backup secret: it has the SSH host key and all private messages.\n"

func TestBackupRejectsTerminalAndJSONOutput(t *testing.T) {
	f := newEmptyCluster(t)
	expectExactOutput(t, f.run(noTerminal, "backup"), cli.Done, "a backup", secretNote)
	expectExactOutput(t, f.run(terminal, "backup"), cli.Usage, "", "moniker: a backup cannot be written to a terminal.\n  Write it to a file: moniker admin backup --to FILE\n")
	expectExactOutput(t, f.run(noTerminal, "backup -o json"), cli.Usage, "", "moniker: a backup is not JSON.\n  Leave -o json out.\n")
}

func TestBackupWithoutQuorumRequiresStaleFlag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newEmptyCluster(t)
		f.readErr = cluster.ErrNoLeader
		if got := f.run(noTerminal, "backup"); got.exit != cli.NoLeader || got.out != "" {
			t.Errorf("without a leader: %+v", got)
		}
		expectExactOutput(t, f.run(noTerminal, "backup --stale"), cli.Done, "a backup", "n1's own copy, up to 41 s old\n"+secretNote)
	})
}

func TestStaleBackupAndExportsNeedLocalSocket(t *testing.T) {
	f := newAuditedCluster(t)
	for line, onNode := range map[string]string{
		"backup":                       "backup --stale --to FILE",
		"backup --without-archive":     "backup --without-archive --stale --to FILE",
		"person export alice":          "person export alice --stale",
		"room export lobby --since 2d": "room export lobby --since 2d --stale",
	} {
		got := f.runWithStdin(line + " --stale")
		expectOutputContains(t, got, cli.Failed, "takes no --stale over SSH", "Run this on the node's machine: moniker admin "+onNode+"\n")
		if got.out != "" {
			t.Errorf("%s has written %q", line, got.out)
		}
		expectOutputContains(t, f.run(noTerminal, line+" --stale"), cli.Done)
		expectOutputContains(t, f.runWithStdin(line), cli.Done)
	}
	expectOutputContains(t, f.runWithStdin("nick list --stale"), cli.Done)
}

func TestBackupOverSSHWithoutQuorumNamesCommandForNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newAuditedCluster(t)
		f.readErr = cluster.ErrNoLeader
		expectOutputContains(t, f.runWithStdin("backup"), cli.NoLeader, "run this on its machine: moniker admin backup --stale --to FILE\n")
	})
}

func TestNodeWithoutDataMakesNoBackup(t *testing.T) {
	f := newEmptyCluster(t)
	f.State = fsm.New()
	got := f.run(noTerminal, "backup --stale")
	if want := "moniker: n1 has no data of the cluster yet.\n  Create the backup on another node.\n"; got.exit != cli.Failed ||
		got.out != "" || !strings.HasSuffix(got.err, want) {
		t.Errorf("got %+v", got)
	}
}

// brokenPipeWriter is a writer that always fails with "broken pipe".
type brokenPipeWriter struct{}

func (brokenPipeWriter) Write([]byte) (int, error) { return 0, errors.New("broken pipe") }

func TestBackupFailsOnWriteError(t *testing.T) {
	f := newEmptyCluster(t)
	var errs strings.Builder
	exit := f.commands().RunLocal(t.Context(), sshfront.AdminRequest{Args: []string{"backup"}, Stdout: brokenPipeWriter{}, Stderr: &errs}, nil)
	if want := secretNote + "moniker: the backup is incomplete: broken pipe.\n  " + discardBackupHint + " Then try again.\n"; exit != cli.Failed ||
		errs.String() != want {
		t.Errorf("exit status %d\n%s", exit, errs.String())
	}
}

func TestUnreadableBackupFailsLocallyAndOverSSH(t *testing.T) {
	f := newEmptyCluster(t)
	f.mustApply(inc1, fsm.AddOperator{Identity: alice})
	config := f.config()
	config.Backup = func(io.Writer) error { return backup.ErrUnreadable }
	for _, r := range []sshfront.AdminRequest{{Args: []string{"backup"}}, {Args: []string{"backup", "--stale"}}, {Args: []string{"backup"}, Who: alice}} {
		var errs strings.Builder
		r.Stdout, r.Stderr = io.Discard, &errs
		if exit := dispatchRequest(t.Context(), New(f, f, config), r); exit != cli.Failed || !strings.Contains(errs.String(), "keep the earlier backups") {
			t.Errorf("%v by %q: exit status %d, %s", r.Args, r.Who, exit, &errs)
		}
	}
}

func TestStatusSuggestsRecoveryAfterLongQuorumLoss(t *testing.T) {
	f := newEmptyCluster(t)
	lost := func(n int, silent time.Duration) {
		f.status.Nodes[n].Reachable, f.status.Nodes[n].Leader, f.status.Nodes[n].Unheard = false, false, silent
	}
	lost(0, time.Hour)
	if got := f.run(noTerminal, "status"); got.err != "" {
		t.Errorf("one of three is lost: %s", got.err)
	}
	f.status.Quorum, f.status.Leader = false, ""
	lost(2, time.Second)
	if got := f.run(noTerminal, "status"); got.err != "" {
		t.Errorf("a node that was up a second ago is given up: %s", got.err)
	}
	lost(2, time.Hour)
	if got, want := f.run(noTerminal, "status").err, "Without n1 and n3 there is no majority. If they are lost permanently: moniker recover --help\n"; got != want {
		t.Errorf("two of three are lost: %q", got)
	}
}

func TestBackupWithFileArgumentPrintsUsageHint(t *testing.T) {
	f := newEmptyCluster(t)
	for _, line := range []string{"backup chat.backup", "backup -o chat.backup"} {
		expectExactOutput(t, f.run(noTerminal, line), cli.Usage, "",
			"moniker: backup takes no file name as an argument or after -o.\n  Write it to a file: moniker admin backup --to FILE\n")
	}
}

func TestBackupDestinationFlagIsRefusedOverSSH(t *testing.T) {
	f := newEmptyCluster(t)
	f.mustApply(inc1, fsm.AddOperator{Identity: alice})
	expectExactOutput(t, f.runRequest(sshfront.AdminRequest{Args: []string{"backup", "--to", "chat.backup"}, Who: alice}), cli.Usage, "",
		"moniker: a node opens no files, so --to does not work over SSH.\n"+
			"  Write it to a new private file on your machine: (umask 077; ssh HOST admin backup > FILE)\n")
}

func TestBackupSucceedsOnlyIfClientConfirmsSave(t *testing.T) {
	for _, c := range []struct {
		line, answer string
		exit         int
		results      []bool
	}{
		{"backup " + Confirm, Saved, cli.Done, []bool{true}},
		{"backup " + Confirm, "input/output error", cli.Failed, []bool{false}},
		{"backup " + Confirm, "", cli.Failed, []bool{false}},
		{"backup", "", cli.Done, []bool{true}},
		{"backup --stale", "", cli.Done, nil},
	} {
		f := newEmptyCluster(t)
		var results []bool
		config := f.config()
		config.BackupEnded = func(good bool) { results = append(results, good) }
		r := sshfront.AdminRequest{Args: strings.Fields(c.line), Stdin: strings.NewReader(c.answer), Stdout: io.Discard, Stderr: io.Discard}
		if exit := dispatchRequest(t.Context(), New(f, f, config), r); exit != c.exit || !slices.Equal(results, c.results) {
			t.Errorf("%s with %q: exit status %d, results %v", c.line, c.answer, exit, results)
		}
	}
}
