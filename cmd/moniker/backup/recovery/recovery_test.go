package recovery

import (
	"errors"
	"io"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/cluster"
	"moniker/cluster/archive"
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/datadir"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/test/support/dirtree"
	"moniker/test/support/memlog"
)

// openDataDir opens an empty data directory until the test ends.
func openDataDir(t *testing.T) *datadir.Directory {
	t.Helper()
	f, err := datadir.Open(t.TempDir(), datadir.Node)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

// sequelWithOneMessage returns the changes of the entries up to 9.
func sequelWithOneMessage() cluster.Sequel {
	at := id.Event{Index: 7}
	q := cluster.Sequel{Entries: archival.Range{Through: 9}}
	q.Rows = []archival.Row{{Place: "#lobby", Version: at, Message: history.Message{ID: at, Text: "hello"}}}
	return q
}

func TestPendingArchiveChangesAreNotReappliedAfterCrash(t *testing.T) {
	f, q := openDataDir(t), sequelWithOneMessage()
	for _, through := range []id.Index{9, 12} { // the second iteration simulates a crash that undid the file's removal
		if err := writePendingChanges(f, q); err != nil {
			t.Fatal(err)
		}
		db, err := OpenArchive(f, datadir.Record{Cluster: "c", Node: "n"}, hclog.NewNullLogger())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(f.Path(pendingChangesFile)); err == nil || db.Size().Messages != 1 || db.Coverage().Through != through {
			t.Errorf("the archive has %+v and %+v, and the file %v", db.Size(), db.Coverage(), err)
		}
		if err := errors.Join(db.Write(archival.Batch{}, archival.Coverage{Through: 12}), db.Close()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestPreviewReadsArchiveAfterInterruptedRecoveryOrRepair(t *testing.T) {
	f, q := openDataDir(t), sequelWithOneMessage()
	interruptRecovery := func() error { return writePendingChanges(f, q) }
	interruptRepair := func() error { return os.Rename(f.Path(archive.File), f.Path(archive.File+"-ready")) }
	for step, interrupt := range []func() error{interruptRecovery, interruptRepair} {
		if err := interrupt(); err != nil {
			t.Fatal(err)
		}
		db, err := openArchiveToInspect(f, datadir.Record{Cluster: "c", Node: "n"})
		if err != nil {
			t.Fatalf("step %d: %v", step, err)
		}
		messages := db.Size().Messages
		if err := db.Close(); err != nil || messages != 1 {
			t.Errorf("step %d: %d messages, want 1: %v", step, messages, err)
		}
	}
}

func TestRecoveryPreviewShowsLastLogIndexAndTerm(t *testing.T) {
	stored := cluster.Remains{State: fsm.New(), Term: 3, Index: 1032}
	const want = "The data of n2 ends at entry 1,032 of term 3, "
	if got := formatRecoveryPreview(datadir.Record{Name: "n2"}, stored, 0, time.Now()); !strings.Contains(got, want) {
		t.Errorf("no %q in\n%s", want, got)
	}
}

func TestDataDirIsUnchangedIfRestoredFilesFailVerification(t *testing.T) {
	f := openDataDir(t)
	hostKey, _, err := datadir.NewHostKey()
	if err != nil {
		t.Fatal(err)
	}
	valid := datadir.Record{Name: "n1", SSH: "127.0.0.1:1", Peer: "127.0.0.1:2"}
	begin := func(r datadir.Record) error {
		log := memlog.New(time.UnixMicro(0))
		log.Commit(0, fsm.Bootstrap{Cluster: "c", Node: "SHA256:a", Name: valid.Name, Peer: valid.Peer, SSH: valid.SSH})
		log.Commit(0, fsm.Register{Node: "SHA256:a", Incarnation: 1, Peer: valid.Peer, SSH: valid.SSH, Version: fsm.Newest})
		log.Commit(0, fsm.RaiseLevel{Level: fsm.Newest})
		return beginEpoch(t.Context(), f, epochData{record: r, state: log.State, pending: cluster.SequelOf(log.State), hostKeys: cluster.HostKeys{Now: hostKey}, command: "restore"}, io.Discard)
	}
	if err := begin(valid); err != nil {
		t.Fatal(err)
	}
	before := dirtree.Read(t, f.Dir())
	for name, r := range map[string]datadir.Record{
		"a snapshot with an address that is too long": {Name: "n1", SSH: strings.Repeat("x", member.MaxAddr) + ":1", Peer: valid.Peer},
		"a record without an address":                 {Name: "n1", Peer: valid.Peer},
	} {
		if err := begin(r); err == nil || !maps.Equal(dirtree.Read(t, f.Dir()), before) {
			t.Fatalf("%s has changed the data directory: %v", name, err)
		}
	}
}

func TestRestoredNodeIsNamedAfterItsHost(t *testing.T) {
	for peer, want := range map[string]string{"": "chat2.example.org:7201", ":7300": "chat2.example.org:7300", "10.0.0.2:1": "10.0.0.2:1"} {
		r, err := withRestoreDefaults(config.Config{Dir: "x", Init: true, Peer: peer}, "chat2.example.org", true).Merge(datadir.Record{}, false)
		if err != nil || r.Name != "chat2" || r.SSH != ":2222" || config.PeerAddress(r) != want {
			t.Errorf("with --peer %q: %+v, %v", peer, r, err)
		}
	}
}
