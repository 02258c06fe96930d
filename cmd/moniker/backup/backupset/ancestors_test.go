package backupset

import (
	"testing"
	"time"

	"moniker/cmd/moniker/backup"
	"moniker/cmd/moniker/node/datadir"
	"moniker/fsm"
	"moniker/fsm/audit"
	"moniker/test/support/memlog"
)

// newBackup returns a backup of a new cluster after the given number of ticks. Each tick adds one log entry and one
// second.
func newBackup(cluster string, ticks int) backup.Contents {
	began := time.Date(2026, 1, 6, 10, 0, 0, 5e8, time.UTC)
	l := memlog.New(began)
	l.Commit(0, fsm.Bootstrap{Cluster: cluster, Node: "SHA256:n1", Name: "n1", Peer: "n1:1", SSH: "n1:2"})
	l.Commit(0, fsm.Register{Node: "SHA256:n1", Incarnation: 1, Peer: "n1:1", SSH: "n1:2", Version: fsm.Newest})
	l.Commit(0, fsm.RaiseLevel{Level: fsm.Newest})
	for range ticks {
		l.Commit(0, fsm.Tick{})
	}
	return backup.Contents{Header: backup.Header{Made: began.Add(time.Duration(ticks) * time.Second)}, State: l.State}
}

func TestOnlyBackupsFromClustersOwnHistoryAreAccepted(t *testing.T) {
	point := newBackup("old", 5)
	for _, record := range []string{
		RestoreAuditText(point),
		"restore (cluster old as of 2026-01-06T10:00:05Z)",
		RecoverAuditText("recover", "old", point.State.Applied(), point.State.Term()),
		RecoverAuditText("recover --from-copy", "old", point.State.Applied(), point.State.Term()),
	} {
		s := newBackup("new", 5).State
		s.RecordAuditEntry(audit.Entry{Command: record})
		s.RecordAuditEntry(audit.Entry{Command: "motd set " + RestoreAuditText(newBackup("other", 5))})
		for _, c := range []struct {
			cluster string
			after   int
			want    error
		}{{"old", 4, nil}, {"old", 5, nil}, {"old", 6, ErrDiverged}, {"new", 5, nil}, {"new", 9, ErrDiverged}, {"other", 1, ErrUnrelatedCluster}} {
			if err := (Ancestors{}).CheckBackup(s, newBackup(c.cluster, c.after)); err != c.want {
				t.Errorf("%s: %+v: got %v", record, c, err)
			}
		}
	}
}

func TestBackupFromLaterTermIsRejected(t *testing.T) {
	b := newBackup("old", 1)
	a := Ancestors{RecoverAuditText("recover", "old", 100, b.State.Term()-1)}
	if err := a.CheckBackup(newBackup("new", 0).State, b); err != ErrDiverged {
		t.Errorf("CheckBackup = %v, want ErrDiverged", err)
	}
}

func TestAncestorClusterListSurvivesAuditLogTruncation(t *testing.T) {
	f, err := datadir.Open(t.TempDir(), datadir.Node)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, cluster := range []string{"first", "second"} {
		s := newBackup("new", 0).State
		s.RecordAuditEntry(audit.Entry{Command: RestoreAuditText(newBackup(cluster, 0))})
		if err := PersistAncestors(f, func(read func(*fsm.State)) { read(s) }); err != nil {
			t.Fatal(err)
		}
	}
	if err := LoadAncestors(f).CheckBackup(newBackup("new", 0).State, newBackup("first", 0)); err != nil {
		t.Error(err)
	}
}
