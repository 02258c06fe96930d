package lineage

import (
	"testing"
	"time"

	"moniker/cmd/moniker/backup"
	"moniker/cmd/moniker/folder"
	"moniker/fsm"
	"moniker/fsm/audit"
	"moniker/test/memlog"
)

// backupOf returns a backup of a cluster after so many further entries and seconds.
func backupOf(cluster string, after int) backup.Contents {
	began := time.Date(2026, 1, 6, 10, 0, 0, 5e8, time.UTC)
	l := memlog.New(began)
	l.Commit(0, fsm.Found{Cluster: cluster, Node: "SHA256:n1", Name: "n1", Peer: "n1:1", SSH: "n1:2"})
	l.Commit(0, fsm.Register{Node: "SHA256:n1", Incarnation: 1, Peer: "n1:1", SSH: "n1:2", Version: fsm.Newest})
	l.Commit(0, fsm.RaiseLevel{Level: fsm.Newest})
	for range after {
		l.Commit(0, fsm.Tick{})
	}
	return backup.Contents{Header: backup.Header{Made: began.Add(time.Duration(after) * time.Second)}, State: l.State}
}

func TestOnlyBackupsThatLedToTheStateAreAccepted(t *testing.T) {
	point := backupOf("old", 5)
	for _, record := range []string{
		Restored(point),
		"restore (cluster old as of 2026-01-06T10:00:05Z)",
		Recovered("recover", "old", point.State.Applied(), point.State.Term()),
		Recovered("recover --from-copy", "old", point.State.Applied(), point.State.Term()),
	} {
		s := backupOf("new", 5).State
		s.RecordAct(audit.Act{Command: record})
		s.RecordAct(audit.Act{Command: "motd set " + Restored(backupOf("other", 5))})
		for _, c := range []struct {
			cluster string
			after   int
			want    error
		}{{"old", 4, nil}, {"old", 5, nil}, {"old", 6, ErrLater}, {"new", 5, nil}, {"new", 9, ErrLater}, {"other", 1, ErrForeign}} {
			if err := (Ancestors{}).Check(s, backupOf(c.cluster, c.after)); err != c.want {
				t.Errorf("%s: %+v: got %v", record, c, err)
			}
		}
	}
}

func TestBackupOfALaterTermIsRefused(t *testing.T) {
	b := backupOf("old", 1)
	a := Ancestors{Recovered("recover", "old", 100, b.State.Term()-1)}
	if err := a.Check(backupOf("new", 0).State, b); err != ErrLater {
		t.Errorf("got %v", err)
	}
}

func TestAncestorsOutliveTheAudit(t *testing.T) {
	f, err := folder.Open(t.TempDir(), folder.Node)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, cluster := range []string{"first", "second"} {
		s := backupOf("new", 0).State
		s.RecordAct(audit.Act{Command: Restored(backupOf(cluster, 0))})
		if err := Remember(f, func(look func(*fsm.State)) { look(s) }); err != nil {
			t.Fatal(err)
		}
	}
	if err := Load(f).Check(backupOf("new", 0).State, backupOf("first", 0)); err != nil {
		t.Error(err)
	}
}
