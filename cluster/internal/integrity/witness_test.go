package integrity

import (
	"bytes"
	"maps"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/fsm/id"
)

func readWitness(t *testing.T, saved []byte) map[id.Node]id.Index {
	t.Helper()
	stable := raft.NewInmemStore()
	if err := stable.Set([]byte(witnessKey), saved); err != nil {
		t.Fatal(err)
	}
	return NewWitness(stable, hclog.NewNullLogger()).AppliedIndexes()
}

func TestFlippedBitMakesWitnessAccuseNoNode(t *testing.T) {
	want := map[id.Node]id.Index{"5a6dad2926fdda53": 90, "0123456789abcdef": 70_000}
	stable := raft.NewInmemStore()
	w := NewWitness(stable, hclog.NewNullLogger())
	for node, index := range want {
		w.Record(node, index)
	}
	if err := w.save(func(id.Node) bool { return true }); err != nil {
		t.Fatal(err)
	}
	saved, _ := stable.Get([]byte(witnessKey))
	if got := readWitness(t, saved); !maps.Equal(got, want) {
		t.Fatalf("it reads %v, want %v", got, want)
	}
	for bit := range 8 * len(saved) {
		damaged := bytes.Clone(saved)
		damaged[bit/8] ^= 1 << (bit % 8)
		got := readWitness(t, damaged)
		for node, index := range want {
			if got[node] > index {
				t.Errorf("with bit %d flipped, %s had entry %d instead of %d", bit, node, got[node], index)
			}
		}
	}
}

func TestWitnessRecordBytesAreStable(t *testing.T) {
	const want = "\x05crc32\xb2\xa0\xbc\xa6\x04" + "\x02n2\x07" + "\x02n3\xac\x02"
	stable := raft.NewInmemStore()
	w := NewWitness(stable, hclog.NewNullLogger())
	w.Record("n3", 300)
	w.Record("n2", 7)
	if err := w.save(func(id.Node) bool { return true }); err != nil {
		t.Fatal(err)
	}
	if got, _ := stable.Get([]byte(witnessKey)); string(got) != want {
		t.Errorf("the stored record is %q, want %q", got, want)
	}
}

func TestWitnessReadsIndexesWithoutChecksum(t *testing.T) {
	if got := readWitness(t, []byte("\x02n2\x07")); !maps.Equal(got, map[id.Node]id.Index{"n2": 7}) {
		t.Errorf("it reads %v, want entry 7 for n2", got)
	}
}
