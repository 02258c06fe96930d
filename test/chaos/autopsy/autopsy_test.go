package autopsy

import (
	"encoding/hex"
	"io"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/test/chaos/record"
)

func TestStateIsReadAtTheGivenIndex(t *testing.T) {
	dir := t.TempDir()
	bolt, err := raftboltdb.New(raftboltdb.Options{Path: filepath.Join(dir, "raft.db"), MsgpackUseNewTimeFormat: true})
	if err != nil {
		t.Fatal(err)
	}
	state := fsm.New()
	for i := uint64(1); i <= 5; i++ {
		l := raft.Log{Index: i, Term: 1, Type: raft.LogCommand}
		start := fsm.Proposal{Command: fsm.LeaderStart{Node: "n1"}}.Encode(nil)
		l.Data = fsm.EncodeEntry(nil, fsm.Stamp{Term: 1, Now: id.Time(i)}, 1, start)
		if i == 2 {
			l = raft.Log{Index: i, Term: 1, Type: raft.LogNoop}
		}
		if err := bolt.StoreLog(&l); err != nil {
			t.Fatal(err)
		}
		if l.Type == raft.LogCommand && i <= 4 {
			if _, err := state.Apply(id.Index(i), 1, l.Data); err != nil {
				t.Fatal(err)
			}
		}
	}
	want := state.Digest()
	if err := bolt.Close(); err != nil {
		t.Fatal(err)
	}
	body, err := ReadState(dir, 4)
	if err != nil {
		t.Fatal(err)
	}
	if got := hex.EncodeToString(want[:]); body.Applied != 4 || body.Digest != got || body.BrokenInvariant != "" {
		t.Errorf("%+v, not the digest %s at 4", body, got)
	}
	if _, err := ReadState(dir, 6); err == nil {
		t.Error("a missing entry is ignored")
	}
	if _, err := ReadState(t.TempDir(), 1); err == nil {
		t.Error("an empty folder gives no error")
	}
}

func TestConfigurationsAreReadFromSnapshotsAndLog(t *testing.T) {
	dir := t.TempDir()
	servers := func(addr string) raft.Configuration {
		return raft.Configuration{Servers: []raft.Server{{ID: "b", Suffrage: raft.Nonvoter, Address: "b"}, {ID: "a", Address: raft.ServerAddress(addr)}}}
	}
	bolt, err := raftboltdb.New(raftboltdb.Options{Path: filepath.Join(dir, "raft.db"), MsgpackUseNewTimeFormat: true})
	if err != nil {
		t.Fatal(err)
	}
	for i := uint64(1); i <= 10; i++ {
		l := raft.Log{Index: i, Term: 1, Type: raft.LogNoop}
		if addr, ok := map[uint64]string{2: "replaced", 5: "second", 8: "third", 10: "uncommitted"}[i]; ok {
			l.Type, l.Data = raft.LogConfiguration, raft.EncodeConfiguration(servers(addr))
		}
		if err := bolt.StoreLog(&l); err != nil {
			t.Fatal(err)
		}
	}
	if err := bolt.Close(); err != nil {
		t.Fatal(err)
	}
	snapshots, err := raft.NewFileSnapshotStore(dir, 2, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	_, trans := raft.NewInmemTransport("")
	for _, index := range []uint64{3, 6} {
		sink, err := snapshots.Create(1, index, 1, servers("first"), 1, trans)
		if err != nil {
			t.Fatal(err)
		}
		if err := sink.Close(); err != nil {
			t.Fatal(err)
		}
	}
	held := func(from, to uint64, addr string) record.Configuration {
		return record.Configuration{From: from, To: to, Servers: []record.Server{{ID: "a", Address: addr, Voter: true}, {ID: "b", Address: "b"}}}
	}
	want := []record.Configuration{held(1, 6, "first"), held(1, 3, "first"), held(8, 9, "third"), held(5, 7, "second")}
	if got, err := readConfigurations(dir, 9); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v and %v, not %v", got, err, want)
	}
}
