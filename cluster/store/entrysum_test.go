package store

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestEntrySumIsStable(t *testing.T) {
	sum := entrySum(&raft.Log{Index: 7, Term: 3, Type: raft.LogConfiguration, Data: []byte("servers")})
	if got, want := fmt.Sprintf("%x", sum), "20d8ae43"; got != want {
		t.Errorf("the checksum is %s, but stored entries have %s", got, want)
	}
}

func TestOpenRefusesEntryWithChangedField(t *testing.T) {
	for name, change := range map[string]func(*raft.Log){
		"term": func(l *raft.Log) { l.Term++ },
		"type": func(l *raft.Log) { l.Type = raft.LogBarrier },
		"data": func(l *raft.Log) { l.Data = encodeVoters("a") },
	} {
		f := newTestStore(t).addEntries(1, 2, 1)
		f.enterTerm(5)
		entry := raft.Log{Index: 3, Term: 1, Type: raft.LogConfiguration, Data: encodeVoters("a", "b", "c")}
		f.must(errors.Join(f.Log.StoreLog(&entry), f.Log.GetLog(3, &entry)))
		change(&entry)
		f.replaceEntry(entry)
		t.Log(name)
		assertOpenFails(t, f.dir, "c/me", false, "entry 3: its checksum is wrong")
	}
}

func encodeVoters(names ...raft.ServerID) []byte {
	var c raft.Configuration
	for _, name := range names {
		c.Servers = append(c.Servers, raft.Server{ID: name, Address: raft.ServerAddress(name)})
	}
	return raft.EncodeConfiguration(c)
}

func TestDamageAfterTheStartIsNeitherCopiedNorRead(t *testing.T) {
	f := &testStore{t: t, dir: t.TempDir()}
	f.must(f.open(true))
	var halted error
	f.Guard(func(err error) { halted = err }, func(time.Duration) {})
	var entry raft.Log
	f.must(f.addEntries(1, 3, 1).Log.GetLog(2, &entry))
	entry.Type = raft.LogNoop
	f.must(f.file.bolt.StoreLog(&entry))
	const want = "entry 2: its checksum is wrong"
	if err := f.Rewrite(t.Context()); !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("the rewrite ends with %v", err)
	}
	if err := f.Log.GetLog(2, &entry); err == nil || !strings.Contains(fmt.Sprint(halted), want) {
		t.Errorf("a read ends with %v, and halts the node with %v", err, halted)
	}
}
