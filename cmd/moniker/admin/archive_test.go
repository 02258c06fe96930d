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
)

// repairs is a cluster whose node n1 has an archive that consists of its report.
type repairs struct {
	*fake
	own       *cluster.ArchiveReport
	found     string
	unnoticed archival.Ranges // holes that Check finds
	changes   int             // calls of Import and AcceptLoss
	diskFull  bool
}

func repairing(t *testing.T) *repairs {
	f := archiving(t)
	f.ok(0, fsm.RaiseLevel{Level: fsm.Newest})
	return &repairs{fake: f, own: f.status.Nodes[0].Archive}
}

func (r *repairs) Check(context.Context) (string, error) {
	r.own.Holes = r.own.Holes.Union(r.unnoticed)
	return r.found, nil
}

func (r *repairs) close(entries archival.Ranges) {
	r.changes++
	r.own.Coverage = r.own.Filled(entries...)
	r.own.Unfillable = r.own.Unfillable.Without(entries...)
}

func (r *repairs) AcceptLoss(_ context.Context, entries archival.Ranges) error {
	r.close(entries)
	r.own.Lost = entries
	return nil
}

func (r *repairs) Import(_ context.Context, has archival.Coverage, read func(func(archival.Batch) error) error) error {
	r.close(has.Has())
	return read(func(b archival.Batch) error {
		r.own.Messages += int64(len(b.Rows))
		return nil
	})
}

type fullSpool struct{ Spool }

func (fullSpool) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

// want runs a command, and checks its exit status and that its output has some texts.
func (r *repairs) want(line string, stdin []byte, exit int, texts ...string) {
	r.t.Helper()
	config := r.config()
	config.Repairer = r
	config.Ancestors = func() []string { return nil }
	config.Spool = func() (Spool, error) {
		file, err := os.CreateTemp(r.t.TempDir(), "")
		if r.diskFull {
			return fullSpool{file}, err
		}
		return file, err
	}
	var out strings.Builder
	got := run(r.t.Context(), New(r.fake, r.fake, config), Request{Args: strings.Fields(line), Stdin: bytes.NewReader(stdin), Stdout: &out, Stderr: &out})
	for _, text := range texts {
		if got != exit || !strings.Contains(out.String(), text) {
			r.t.Errorf("%s: want %d and %q, got %d:\n%s", line, exit, text, got, &out)
		}
	}
}

func (r *repairs) wantUnchanged() {
	r.t.Helper()
	if r.changes > 0 {
		r.t.Error("the archive was changed")
	}
}

func written(t *testing.T, write func(io.Writer) error) []byte {
	var file bytes.Buffer
	if err := write(&file); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// backupOf returns a backup that covers five entries, and has one message.
func backupOf(t *testing.T, s *fsm.State) []byte {
	return written(t, func(w io.Writer) error {
		return backup.WriteAll(w, backup.Header{}, func(put func(archival.Batch) error) (*fsm.Image, archival.Coverage, error) {
			at := id.Event{Index: 3}
			row := archival.Row{Place: "#lobby", Version: at, Message: history.Message{ID: at, Text: "hello"}}
			return s.Image(), archival.Coverage{Through: 5}, put(archival.Batch{Rows: []archival.Row{row}})
		})
	})
}

func TestFillImportsOnlyAWholeBackupOfThisCluster(t *testing.T) {
	r := repairing(t)
	r.own.Gaps = archival.Ranges{{Through: 9}}
	r.own.Unfillable = r.own.Gaps
	whole := backupOf(t, r.State)
	r.want("archive fill", nil, cli.Failed, "it is empty")
	r.want("archive fill", whole[:len(whole)-1], cli.Failed, "ends in the middle")
	r.want("archive fill", backupOf(t, fsm.New()), cli.Failed, "of another cluster")
	r.want("archive fill", written(t, func(w io.Writer) error { return backup.Write(w, backup.Header{}, r.State.Image()) }), cli.Failed, "without the archive")
	r.want("archive fill --from file", whole, cli.Usage, "opens no files")
	r.want("archive fill file", whole, cli.Usage, "--from FILE")
	r.want("archive fill --stale", whole, cli.Usage, "--stale")
	r.diskFull = true
	r.want("archive fill", whole, cli.Failed, "cannot store a copy of the backup")
	r.diskFull = false
	r.wantUnchanged()
	r.want("archive fill", whole, cli.Done, "entries 1 to 5", "now has 4,313", "no member can fill", "entries 6 to 9")
	r.want("archive fill --json", whole, cli.Done, `"filled":[]`, `"unfillable":[{"after":5,"through":9}]`)
	r.want("audit", nil, cli.Done, "archive fill < backup of cluster c1")
}

func TestFillAsksIfALossIsNewerThanTheBackup(t *testing.T) {
	r := repairing(t)
	whole := backupOf(t, r.State)
	r.want("archive fill", whole, cli.Done, "nothing to fill")
	r.own.Lost = archival.Ranges{{Through: 9}}
	r.want("archive fill", whole, cli.Failed, "erased text may return", "--yes")
	r.wantUnchanged()
	r.want("archive fill --yes", whole, cli.Done, "Filled", "may be missing")
	r.own.Lost = archival.Ranges{{Through: 5}}
	r.want("archive fill", whole, cli.Done, "is complete")
}

func TestLossIsAcceptedOnlyIfNoMemberHasItAndTheOperatorAgrees(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := repairing(t)
		r.want("archive accept-loss", nil, cli.Done, "no loss to accept")
		r.own.Gaps = archival.Ranges{{Through: 9}}
		r.own.Waits = "for n3"
		r.want("archive accept-loss --yes", nil, cli.Failed, "may still have", "for n3")
		r.own.Unfillable = r.own.Gaps
		r.want("archive accept-loss", nil, cli.Failed, "of any date", "may return", "archive.db-damaged-", "--yes")
		r.wantUnchanged()
		r.want("archive accept-loss --yes", nil, cli.Done, "is accepted", "may be missing, and erased text may be back")
		r.want("audit", nil, cli.Done, "archive accept-loss --yes (entries 1 to 9)")
	})
}

func TestCheckFailsIfMessagesAreMissingAfterwards(t *testing.T) {
	r := repairing(t)
	r.want("archive check", nil, cli.Done, "no new damage", "is complete")
	r.found = "a bad row"
	r.want("archive check --json", nil, cli.Done, `"damage":"a bad row"`)
	r.own.Holes = archival.Ranges{{Through: 9}}
	r.own.Unfillable = r.own.Holes
	r.want("archive check", nil, cli.Degraded, "a bad row", "archive fill")
}

func TestKindsOfMissingMessagesAreToldApart(t *testing.T) {
	r, some := repairing(t), archival.Ranges{{Through: 9}}
	r.own.Gaps = some
	r.want("status --strict", nil, cli.Degraded, "The archive of n1 is being filled", "degraded: the archive of n1 is being filled")
	r.own.Waits = "for n3"
	r.want("status --strict", nil, cli.Degraded, "It waits: for n3.", "degraded: the archive of n1 has a gap that cannot be filled yet")
	r.own.Unfillable = some
	r.want("status --strict", nil, cli.Degraded, "degraded: the archive of n1 has a gap that no member can fill")
	r.want("status", nil, cli.Done, "archive fill --from FILE", "archive accept-loss")
	r.want("backup", nil, cli.Done, "This backup may lack messages.", "no member can fill")
	r.own.Coverage = archival.Coverage{Holes: some}
	r.want("status --strict", nil, cli.Degraded, "lacks damaged messages that no member has", "see all other messages")
	r.want("status --json", nil, cli.Done, `"gaps":[]`, `"holes":[{"after":0,"through":9}]`)
	r.own.Unfillable = nil
	r.want("room export lobby", nil, cli.Done, "This export may lack messages.", "asks the other nodes")
	r.status.Nodes[2].Archive.Gaps = some
	r.own.Unfillable = some
	r.want("node remove n2 --accept-loss", nil, cli.Done, "because a loss was accepted")
}

func TestRuleOfRetentionNeedsConsentWhileMessagesCannotBeCounted(t *testing.T) {
	r := repairing(t)
	r.own.Gaps = archival.Ranges{{Through: 9}}
	for _, rule := range []string{"setting set retention.bytes 1MB", "setting set retention.age 1d", "room keep lobby nothing"} {
		r.want(rule, nil, cli.Failed, "could not be counted: the archive of this node has a gap")
	}
}

func TestLastArchiveIsCheckedBeforeTheOtherIsRemoved(t *testing.T) {
	r := repairing(t)
	r.unnoticed = archival.Ranges{{Through: 9}}
	r.status.Nodes[2].Archive = nil
	r.want("node remove n2", nil, cli.Failed, "n2 may have messages that no other running node has")
}
