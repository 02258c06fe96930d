package admin

import (
	"bytes"
	"context"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"moniker/cluster"
	"moniker/cmd/moniker/backup"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront"
)

// fakeRepairer is a fake cluster that implements Repairer by editing the archive report of node n1. It stores no
// messages.
type fakeRepairer struct {
	*fakeCluster
	report          *cluster.ArchiveReport
	damage          string
	undetectedHoles archival.Ranges // holes that Check finds
	changes         int             // number of calls to Import and AcceptLoss
	diskFull        bool
}

func newFakeRepairer(t *testing.T) *fakeRepairer {
	f := newClusterWithArchives(t)
	return &fakeRepairer{fakeCluster: f, report: f.status.Nodes[0].Archive}
}

func (r *fakeRepairer) Check(context.Context) (string, error) {
	r.report.Holes = r.report.Holes.Union(r.undetectedHoles)
	return r.damage, nil
}

func (r *fakeRepairer) markBackfilled(entries archival.Ranges) {
	r.changes++
	r.report.Coverage = r.report.Backfilled(entries...)
	r.report.Unfillable = r.report.Unfillable.Without(entries...)
}

func (r *fakeRepairer) AcceptLoss(_ context.Context, entries archival.Ranges) error {
	r.markBackfilled(entries)
	r.report.Lost = entries
	return nil
}

func (r *fakeRepairer) Import(_ context.Context, has archival.Coverage, read func(func(archival.Batch) error) error) error {
	r.markBackfilled(has.Has())
	return read(func(b archival.Batch) error {
		r.report.Messages += int64(len(b.Rows))
		return nil
	})
}

type diskFullSpool struct{ backup.Spool }

func (diskFullSpool) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

// runAndExpect runs a command and checks that it exits with the given status and prints all the given texts.
func (r *fakeRepairer) runAndExpect(line string, stdin []byte, exit int, texts ...string) {
	r.t.Helper()
	config := r.config()
	config.Repairer = r
	config.Ancestors = func() []string { return nil }
	config.Spool = func() (backup.Spool, error) {
		file, err := os.CreateTemp(r.t.TempDir(), "")
		if r.diskFull {
			return diskFullSpool{file}, err
		}
		return file, err
	}
	var out strings.Builder
	got := dispatchRequest(r.t.Context(), New(r.fakeCluster, r.fakeCluster, config),
		sshfront.AdminRequest{Args: strings.Fields(line), Stdin: bytes.NewReader(stdin), Stdout: &out, Stderr: &out})
	for _, text := range texts {
		if got != exit || !strings.Contains(out.String(), text) {
			r.t.Errorf("%s: want %d and %q, got %d:\n%s", line, exit, text, got, &out)
		}
	}
}

func (r *fakeRepairer) wantUnchanged() {
	r.t.Helper()
	if r.changes > 0 {
		r.t.Error("the archive was changed")
	}
}

func captureBytes(t *testing.T, write func(io.Writer) error) []byte {
	var file bytes.Buffer
	if err := write(&file); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// makeBackup returns a backup that covers five entries, and has one message.
func makeBackup(t *testing.T, s *fsm.State) []byte {
	return captureBytes(t, func(w io.Writer) error {
		return backup.WriteAll(w, backup.Header{}, func(put func(archival.Batch) error) (*fsm.Image, archival.Coverage, error) {
			at := id.Event{Index: 3}
			row := archival.Row{Place: "#lobby", Version: at, Message: history.Message{ID: at, Text: "hello"}}
			return s.Image(), archival.Coverage{Through: 5}, put(archival.Batch{Rows: []archival.Row{row}})
		})
	})
}

func TestArchiveFillCommandRejectsInvalidOrForeignBackup(t *testing.T) {
	r := newFakeRepairer(t)
	r.report.Gaps = archival.Ranges{{Through: 9}}
	r.report.Unfillable = r.report.Gaps
	valid := makeBackup(t, r.State)
	r.runAndExpect("archive fill", nil, cli.Failed, "it is empty")
	r.runAndExpect("archive fill", valid[:len(valid)-1], cli.Failed, "ends in the middle")
	r.runAndExpect("archive fill", makeBackup(t, fsm.New()), cli.Failed, "of another cluster")
	r.runAndExpect("archive fill", captureBytes(t, func(w io.Writer) error { return backup.Write(w, backup.Header{}, r.State.Image()) }), cli.Failed, "without the archive")
	r.runAndExpect("archive fill --from file", valid, cli.Usage, "opens no files")
	r.runAndExpect("archive fill file", valid, cli.Usage, "--from FILE")
	r.runAndExpect("archive fill --stale", valid, cli.Usage, "--stale")
	r.diskFull = true
	r.runAndExpect("archive fill", valid, cli.Failed, "cannot store a copy of the backup")
	r.diskFull = false
	r.wantUnchanged()
	r.runAndExpect("archive fill", valid, cli.Done, "entries 1 to 5", "now has 4,313", "no node can fill", "entries 6 to 9")
	r.runAndExpect("archive fill --json", valid, cli.Done, `"filled":[]`, `"unfillable":[{"after":5,"through":9}]`)
	r.runAndExpect("audit", nil, cli.Done, "archive fill < backup of cluster c1")
}

func TestBackfillNeedsConfirmationIfBackupPredatesDataLoss(t *testing.T) {
	r := newFakeRepairer(t)
	valid := makeBackup(t, r.State)
	r.runAndExpect("archive fill", valid, cli.Done, "nothing to fill")
	r.report.Lost = archival.Ranges{{Through: 9}}
	r.runAndExpect("archive fill", valid, cli.Failed, "edited or erased text may return", "--yes")
	r.wantUnchanged()
	r.runAndExpect("archive fill --yes", valid, cli.Done, "Filled", "may be missing")
	r.report.Lost = archival.Ranges{{Through: 5}}
	r.runAndExpect("archive fill", valid, cli.Done, "is complete")
}

func TestAcceptLossCommandRequiresUnfillableGapAndConfirmation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFakeRepairer(t)
		r.runAndExpect("archive accept-loss", nil, cli.Done, "no loss to accept")
		r.report.Gaps = archival.Ranges{{Through: 9}}
		r.report.Waits = "for n3"
		r.runAndExpect("archive accept-loss --yes", nil, cli.Failed, "may still have", "for n3")
		r.report.Unfillable = r.report.Gaps
		r.runAndExpect("archive accept-loss", nil, cli.Failed, "of any date", "edited, deleted or erased in that time may return", "archive.db-damaged-", "--yes")
		r.wantUnchanged()
		r.runAndExpect("archive accept-loss --yes", nil, cli.Done, "is accepted", "may be missing, and erased text may be back")
		r.runAndExpect("audit", nil, cli.Done, "archive accept-loss --yes (entries 1 to 9)")
	})
}

func TestArchiveCheckFailsIfMessagesRemainMissing(t *testing.T) {
	r := newFakeRepairer(t)
	r.runAndExpect("archive check", nil, cli.Done, "no new damage", "is complete")
	r.damage = "a bad row"
	r.runAndExpect("archive check --json", nil, cli.Done, `"damage":"a bad row"`)
	r.report.Holes = archival.Ranges{{Through: 9}}
	r.report.Unfillable = r.report.Holes
	r.runAndExpect("archive check", nil, cli.Degraded, "a bad row", "archive fill")
}

func TestOutputDistinguishesReasonsForMissingArchiveMessages(t *testing.T) {
	r, some := newFakeRepairer(t), archival.Ranges{{Through: 9}}
	r.report.Gaps = some
	r.runAndExpect("status --strict", nil, cli.Degraded, "The archive of n1 is backfilling", "degraded: the archive of n1 is backfilling")
	r.report.Waits = "for n3"
	r.runAndExpect("status --strict", nil, cli.Degraded, "It waits: for n3.", "degraded: the archive of n1 has a gap that cannot be filled yet")
	r.report.Unfillable = some
	r.runAndExpect("status --strict", nil, cli.Degraded, "degraded: the archive of n1 has a gap that no node can fill")
	r.runAndExpect("status", nil, cli.Done, "archive fill --from FILE", "archive accept-loss")
	r.runAndExpect("backup", nil, cli.Done, "This backup may lack messages.", "no node can fill")
	r.report.Coverage = archival.Coverage{Holes: some}
	r.runAndExpect("status --strict", nil, cli.Degraded, "lacks damaged messages that no node has", "see all other messages")
	r.runAndExpect("status --json", nil, cli.Done, `"gaps":[]`, `"holes":[{"after":0,"through":9}]`)
	r.report.Unfillable = nil
	r.runAndExpect("room export lobby", nil, cli.Done, "This export may lack messages.", "asks the other nodes")
	r.status.Nodes[2].Archive.Gaps = some
	r.report.Unfillable = some
	r.runAndExpect("node remove n2 --accept-loss", nil, cli.Done, "because a loss was accepted")
}

func TestRetentionChangeNeedsConfirmationIfArchiveHasGap(t *testing.T) {
	r := newFakeRepairer(t)
	r.report.Gaps = archival.Ranges{{Through: 9}}
	for _, rule := range []string{"setting set retention.bytes 1MB", "setting set retention.age 1d", "room keep lobby nothing"} {
		r.runAndExpect(rule, nil, cli.Failed, "could not be counted: the archive of this node has a gap")
	}
}

func TestNodeRemovalIsRefusedIfOnlyOtherArchiveIsDamaged(t *testing.T) {
	r := newFakeRepairer(t)
	r.undetectedHoles = archival.Ranges{{Through: 9}}
	r.status.Nodes[2].Archive = nil
	r.runAndExpect("node remove n2", nil, cli.Failed, "n2 may have messages that no other running node has")
}
