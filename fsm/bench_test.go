package fsm

import (
	"fmt"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/setting"
)

const benchUsers = 100_000

// newPopulatedHarness returns a cluster with n logged-in users, spread over both nodes.
func newPopulatedHarness(b *testing.B, n int) *harness {
	st := newHarness(b)
	var body []byte
	count := 0
	flush := func() {
		if count == 0 {
			return
		}
		st.index++
		stamp := Stamp{Term: 1, Now: st.now, Check: st.s.Check()}
		st.mustAcceptEntry(EncodeEntry(nil, stamp, count, body))
		body, count = body[:0], 0
	}
	for i := range n {
		body = st.nextProposal([]id.Incarnation{incA, incB}[i%2], newAttachCommand(i)).Encode(body)
		count++
		if count == MaxBatch {
			flush()
		}
	}
	flush()
	if names, _ := st.s.Lease().Counts(); names != n {
		b.Fatalf("%d names", names)
	}
	return st
}

// mustAcceptEntry applies an encoded entry at the current index. It fails if a command is refused, so that no benchmark
// measures refusals or waits forever for the state to grow.
func (st *harness) mustAcceptEntry(data []byte) {
	out, err := st.s.Apply(st.index, 1, data)
	if err != nil {
		st.t.Fatal(err)
	}
	for i := range out.Answers {
		if code := out.Answers[i].Code; code != OK {
			st.t.Fatalf("command %d of entry %d was refused: %v", i, st.index, code)
		}
	}
}

// newAttachCommand returns the Attach command for the i-th benchmark user.
func newAttachCommand(i int) Attach {
	name := fmt.Sprintf("somebody%06d", i)
	n := nickWithSkeletons(name, "s"+name, "t"+name)
	n.Display = "S" + name[1:]
	who := id.Identity(fmt.Sprintf("SHA256:%043d", i))
	return Attach{Session: sessionID([]id.Incarnation{incA, incB}[i%2], uint64(i/2+1)), Identity: who, Nick: n}
}

// reportTimePerCommand reports the time per command of a batch.
func reportTimePerCommand(b *testing.B, entries int) {
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(entries*MaxBatch), "ns/command")
}

func BenchmarkApplyAttach(b *testing.B) {
	b.ReportAllocs()
	var st *harness
	const entriesPerState = 300 // the state is reset after this many entries
	for n := 0; b.Loop(); n++ {
		b.StopTimer()
		if n%entriesPerState == 0 {
			st = newHarness(b)
		}
		var body []byte
		for i := range MaxBatch {
			a := newAttachCommand(n%entriesPerState*MaxBatch + i)
			body = st.nextProposal(a.Session.Incarnation, a).Encode(body)
		}
		st.index++
		data := EncodeEntry(nil, Stamp{Term: 1, Check: st.s.Check()}, MaxBatch, body)
		b.StartTimer()
		st.mustAcceptEntry(data)
	}
	reportTimePerCommand(b, b.N)
}

// BenchmarkApplyReturn measures known users who log in with a nickname that they already own, and then disconnect.
func BenchmarkApplyReturn(b *testing.B) {
	st := newPopulatedHarness(b, 20_000)
	b.ReportAllocs()
	for n := 0; b.Loop(); n++ {
		b.StopTimer()
		var body []byte
		for i := range MaxBatch / 2 {
			a := newAttachCommand((n*MaxBatch/2 + i) % 20_000)
			a.Session.Number += 1 << 20
			body = st.nextProposal(a.Session.Incarnation, a).Encode(body)
			body = st.nextProposal(a.Session.Incarnation, Detach{Session: a.Session}).Encode(body)
		}
		st.index++
		data := EncodeEntry(nil, Stamp{Term: 1, Check: st.s.Check()}, MaxBatch, body)
		b.StartTimer()
		st.mustAcceptEntry(data)
	}
	reportTimePerCommand(b, b.N)
}

func benchmarkPost(b *testing.B, withIdempotencyKey bool) {
	st := newPopulatedHarness(b, 10_000)
	b.ReportAllocs()
	for n := 0; b.Loop(); n++ {
		b.StopTimer()
		var body []byte
		for i := range MaxBatch {
			a := newAttachCommand((n*MaxBatch + i) % 10_000)
			p := Post{Session: a.Session, Token: st.s.Lease().Nick(a.Nick.Key).Token, Room: "#lobby",
				Text: "a line of some sixty bytes, as people write them on any day"}
			if withIdempotencyKey {
				p.IdempotencyKey = fmt.Sprint(n, i)
			}
			body = st.nextProposal(a.Session.Incarnation, p).Encode(body)
		}
		st.index++
		data := EncodeEntry(nil, Stamp{Term: 1, Check: st.s.Check()}, MaxBatch, body)
		b.StartTimer()
		st.mustAcceptEntry(data)
	}
	reportTimePerCommand(b, b.N)
}

func BenchmarkApplyPost(b *testing.B)         { benchmarkPost(b, false) }
func BenchmarkApplyPostWithLine(b *testing.B) { benchmarkPost(b, true) }

// BenchmarkApplyPostAfterImage measures applying the first log entry after an Image is created. That entry is slower,
// because it must copy every copy-on-write shard that it modifies.
func BenchmarkApplyPostAfterImage(b *testing.B) {
	st := newPopulatedHarness(b, benchUsers)
	for n := 0; b.Loop(); n++ {
		b.StopTimer()
		var body []byte
		for i := range MaxBatch {
			a := newAttachCommand((n*MaxBatch + i) % benchUsers)
			body = st.nextProposal(a.Session.Incarnation, Post{Session: a.Session, Token: st.s.Lease().Nick(a.Nick.Key).Token, Room: "#lobby", Text: "x"}).Encode(body)
		}
		st.index++
		data := EncodeEntry(nil, Stamp{Term: 1, Check: st.s.Check()}, MaxBatch, body)
		im := st.s.Image()
		b.StartTimer()
		st.mustAcceptEntry(data)
		_ = im
	}
}

func BenchmarkImage(b *testing.B) {
	st := newPopulatedHarness(b, benchUsers)
	b.ReportAllocs()
	for b.Loop() {
		st.s.Image()
	}
}

func BenchmarkImageEncode(b *testing.B) {
	im := newPopulatedHarness(b, benchUsers).s.Image()
	for b.Loop() {
		b.SetBytes(int64(len(im.Encode())))
	}
	b.ReportMetric(float64(len(im.Encode()))/1e6, "MB")
}

func BenchmarkRestore(b *testing.B) {
	data := newPopulatedHarness(b, benchUsers).s.Image().Encode()
	b.SetBytes(int64(len(data)))
	for b.Loop() {
		if _, err := Restore(data); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkDue(b *testing.B) {
	st := newPopulatedHarness(b, benchUsers)
	for b.Loop() {
		st.s.Due()
		st.s.NeedsTimestamps()
	}
}

// BenchmarkTickEndsANode measures the Tick that expires a node's lease and starts removing the node's sessions. Half
// of all users are connected to that node.
func BenchmarkTickEndsANode(b *testing.B) {
	data := newPopulatedHarness(b, benchUsers).s.Image().Encode()
	for b.Loop() {
		b.StopTimer()
		s, err := Restore(data)
		if err != nil {
			b.Fatal(err)
		}
		e := EncodeEntry(nil, Stamp{Term: 1, Now: id.Time(ttl)}, 2,
			Proposal{Command: Tick{}}.Encode(Proposal{Command: Renew{Incarnation: incB, Counter: 1}}.Encode(nil)))
		b.StartTimer()
		if _, err := s.Apply(s.Applied()+1, 1, e); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkForgettingPeople measures logins of new users at the user limit, where some logins evict other users.
func BenchmarkForgettingPeople(b *testing.B) {
	const limit = 20_000
	st := newHarness(b)
	st.setSetting(setting.LimitPeople, limit)
	visit := func(user int) { // the user leaves again, because only offline users are evicted
		a := newAttachCommand(user)
		body := st.nextProposal(a.Session.Incarnation, a).Encode(nil)
		body = st.nextProposal(a.Session.Incarnation, Release{Session: a.Session}).Encode(body)
		st.index++
		st.mustAcceptEntry(EncodeEntry(nil, Stamp{Term: 1}, 2, body))
	}
	for user := range limit {
		visit(user)
	}
	for user := limit; b.Loop(); user++ {
		visit(user)
	}
}
