package replica

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

// newLargeState returns a state with the given number of users, each with a key of their own.
func newLargeState(t testing.TB, users int) *fsm.State {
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
	put(fsm.Proposal{Command: fsm.Bootstrap{Cluster: "c", Node: "SHA256:n1", Name: "n1", Peer: "p", SSH: "s", Level: fsm.Newest}})
	flush()
	put(fsm.Proposal{Command: fsm.Register{Node: "SHA256:n1", Incarnation: inc, Version: fsm.Newest}})
	number++
	put(fsm.Proposal{From: inc, Number: number, Command: fsm.SetSetting{Name: setting.Allowlist, Value: 0}})
	for i := range users {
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
	if names, _ := s.Lease().Counts(); names != users {
		t.Fatalf("%d names", names)
	}
	return s
}

// BenchmarkSnapshot measures writing and reading a snapshot of 100,000 leases, and its
// size.
func BenchmarkSnapshot(b *testing.B) {
	im := &snapshotWriter{newLargeState(b, 100_000).Image(), noPause, func() error { return nil }, func(int64) {}}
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

// A node uses the most memory while it writes and verifies a snapshot. The test must not run in parallel, because it
// counts the allocations of the whole process.
func TestSnapshotAllocationPerNicknameIsBounded(t *testing.T) {
	const users, maxBytesPerUser = 5000, 7200
	im := newLargeState(t, users).Image()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if _, err := writeAndVerifySnapshot(io.Discard, im, noPause); err != nil {
		t.Fatal(err)
	}
	runtime.ReadMemStats(&after)
	if got := (after.TotalAlloc - before.TotalAlloc) / users; got > maxBytesPerUser {
		t.Errorf("a snapshot allocates %d bytes per nickname, want at most %d", got, maxBytesPerUser)
	}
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
