package replica

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/turn"
)

const largeStateUsers = 100_000

// newLargeState returns a state with 100,000 users, each with a key of their own.
func newLargeState(t testing.TB) *fsm.State {
	s := fsm.New()
	const inc = id.Incarnation(0x1a2b3c4d5e6f7788)
	var body []byte
	number, index, n := uint64(0), id.Index(0), 0
	flush := func() {
		index++
		data := fsm.EncodeEntry(nil, fsm.Stamp{Term: 1, Now: id.Time(index) * 1000, Wall: id.Wall(1_800_000_000_000_000 + int64(index)), Check: s.Check()}, n, body)
		if _, err := s.Apply(index, 1, data); err != nil {
			t.Fatal(err)
		}
		body, n = body[:0], 0
	}
	put := func(p fsm.Proposal) {
		body = p.Encode(body)
		n++
		if n == fsm.MaxBatch {
			flush()
		}
	}
	put(fsm.Proposal{Command: fsm.Found{Cluster: "c", Node: "SHA256:n1", Name: "n1", Peer: "p", SSH: "s"}})
	flush()
	put(fsm.Proposal{Command: fsm.Register{Node: "SHA256:n1", Incarnation: inc, Version: 1}})
	for i := range largeStateUsers {
		sum := sha256.Sum256(fmt.Append(nil, i))
		name := base64.RawURLEncoding.EncodeToString(sum[:])[:6+i%6]
		number++
		put(fsm.Proposal{From: inc, Number: number, Command: fsm.Attach{
			Session:  id.Session{Incarnation: inc, Number: number},
			Identity: id.Identity("SHA256:" + base64.RawStdEncoding.EncodeToString(sum[:])),
			Nick:     lease.Nick{Display: name, Key: fmt.Sprint(name, i), Skeletons: [2]string{fmt.Sprint(name, i), fmt.Sprint(name, i)}},
		}})
	}
	flush()
	if names, _ := s.Lease().Counts(); names != largeStateUsers {
		t.Fatalf("%d names", names)
	}
	return s
}

// BenchmarkSnapshot measures writing and reading a snapshot of 100,000 leases, and its
// size.
func BenchmarkSnapshot(b *testing.B) {
	im := &snapshotWriter{newLargeState(b).Image(), noPause, func() error { return nil }, func(int64) {}}
	var s fakeSnapshotSink
	b.Run("write", func(b *testing.B) {
		for b.Loop() {
			s = fakeSnapshotSink{}
			if err := im.Persist(&s); err != nil {
				b.Fatal(err)
			}
		}
		b.ReportMetric(float64(s.Len())/1e6, "MB")
	})
	b.Run("read", func(b *testing.B) {
		for b.Loop() {
			if _, err := ReadSnapshot(bytes.NewReader(s.Bytes())); err != nil {
				b.Fatal(err)
			}
		}
	})
}

// The test corrupts the state by giving two members the same name, which no command can do.
func TestSnapshotFailsIfStateViolatesInvariant(t *testing.T) {
	n := newTestMachine(t)
	n.machine.state.Members().NoteIncarnation(new(turn.Turn), member.Member{ID: "other", Name: "me", Role: member.Voter})
	snapshot, err := n.machine.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	var s fakeSnapshotSink
	if err := snapshot.Persist(&s); err == nil || !strings.Contains(err.Error(), "both called me") || !s.cancelled {
		t.Errorf("%v, cancelled %v", err, s.cancelled)
	}
}
