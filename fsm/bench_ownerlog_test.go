package fsm

import (
	"fmt"
	"testing"
	"time"

	"moniker/fsm/boundedlog"
	"moniker/fsm/id"
	"moniker/fsm/ownerlog"
	"moniker/fsm/setting"
	"moniker/fsm/table/tabletest"
	"moniker/fsm/turn"
)

// BenchmarkAttachWithOwnerLog measures the Attach of a new user when the ownership log is full, with limits of 100,
// 20,000 and 200,000 changes. The metric worst-us is the time of the slowest log entry, each of which has 256
// commands.
func BenchmarkAttachWithOwnerLog(b *testing.B) {
	for _, limit := range []int64{100, 20_000, 200_000} {
		b.Run(fmt.Sprint("limit.trail=", limit), func(b *testing.B) {
			st := newHarness(b)
			st.setSetting(setting.LimitTrail, limit)
			st.setSetting(setting.LimitAllNames, 2_000_000)
			st.setSetting(setting.LimitAllSessions, 2_000_000)
			st.setSetting(setting.LimitPeople, 2_000_000)
			st.setSetting(setting.LimitPeopleBytes, 64<<30)
			n := 0
			entry := func() []byte {
				var body []byte
				for range MaxBatch {
					a := newAttachCommand(n)
					n++
					body = st.nextProposal(a.Session.Incarnation, a).Encode(body)
				}
				st.index++
				return EncodeEntry(nil, Stamp{Term: 1, Check: st.s.Check()}, MaxBatch, body)
			}
			for int64(st.s.OwnerLog().Len()) < limit {
				st.mustAcceptEntry(entry())
			}
			b.ReportAllocs()
			var worst time.Duration
			for b.Loop() {
				b.StopTimer()
				data := entry()
				b.StartTimer()
				began := time.Now()
				st.mustAcceptEntry(data)
				worst = max(worst, time.Since(began))
			}
			reportTimePerCommand(b, b.N)
			b.ReportMetric(float64(worst.Microseconds()), "worst-us")
		})
	}
}

// BenchmarkOwnerLogAdd measures adding one change to a full ownership log.
func BenchmarkOwnerLogAdd(b *testing.B) {
	for _, all := range []int{20_000, 200_000, 1_000_000} {
		b.Run(fmt.Sprint(all), func(b *testing.B) {
			t := ownerlog.New()
			var tn turn.Turn
			n := 0
			add := func() {
				tn.Journal.Reset()
				t.Add(&tn, fmt.Sprintf("somebody%06d", n%(all*3/4)), ownerlog.Entry{
					ID: id.Event{Index: id.Index(n + 1), Sub: 1}, Kind: turn.Granted, Cause: turn.WasFree, Token: id.Token(n),
					Identity: "SHA256:0123456789012345678901234567890123456789012", Node: "n1", Nick: "Somebody",
				}, boundedlog.Limits{PerKey: 50, All: all})
				n++
			}
			for range 2 * all {
				add()
			}
			b.ReportAllocs()
			var worst time.Duration
			for b.Loop() {
				began := time.Now()
				add()
				worst = max(worst, time.Since(began))
			}
			b.ReportMetric(float64(worst.Microseconds()), "worst-us")
		})
	}
}

// BenchmarkOwnerLogOfOneBusyName measures appends to the ownership log for a single nickname whose owner changes
// constantly. The time includes the occasional compaction, in which the log drops its references to evicted entries.
func BenchmarkOwnerLogOfOneBusyName(b *testing.B) {
	for _, others := range []int{20_000, 200_000, 1_000_000} {
		b.Run(fmt.Sprint(others), func(b *testing.B) {
			var worst time.Duration
			for b.Loop() {
				b.StopTimer()
				t := ownerlog.New()
				var tn turn.Turn
				n := 0
				add := func(key string) {
					n++
					tn.Journal.Reset()
					t.Add(&tn, key, ownerlog.Entry{ID: id.Event{Index: id.Index(n), Sub: 1}, Kind: turn.Granted, Identity: "SHA256:x", Nick: key}, boundedlog.Limits{PerKey: 50, All: others + 50})
				}
				for i := range others {
					add(fmt.Sprintf("somebody%06d", i))
				}
				b.StartTimer()
				for range others + 2000 {
					began := time.Now()
					add("flap")
					worst = max(worst, time.Since(began))
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*(others+2000)), "ns/change")
			b.ReportMetric(float64(worst.Microseconds()), "worst-us")
		})
	}
}

// BenchmarkSnapshotWithOwnerLog reports the size of a snapshot of 100,000 leases, and of
// the ownership log in it.
func BenchmarkSnapshotWithOwnerLog(b *testing.B) {
	for _, limit := range []int64{100, 20_000, 200_000} {
		b.Run(fmt.Sprint("limit.trail=", limit), func(b *testing.B) {
			st := newPopulatedHarness(b, 2*MaxBatch)
			st.setSetting(setting.LimitTrail, limit)
			for n := 2 * MaxBatch; n < benchUsers; n += MaxBatch {
				var body []byte
				for i := range MaxBatch {
					a := newAttachCommand(n + i)
					body = st.nextProposal(a.Session.Incarnation, a).Encode(body)
				}
				st.index++
				st.mustAcceptEntry(EncodeEntry(nil, Stamp{Term: 1, Check: st.s.Check()}, MaxBatch, body))
			}
			im := st.s.Image()
			var all []byte
			for b.Loop() {
				all = im.Encode()
			}
			part := tabletest.Bytes(st.s.ownerLog.Parts())
			b.ReportMetric(float64(len(all))/1e6, "MB")
			b.ReportMetric(float64(len(part))/1e6, "MB-of-owner-log")
		})
	}
}
