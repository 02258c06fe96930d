package peer

import (
	"bytes"
	"reflect"
	"slices"
	"testing"
	"time"

	"moniker/cluster/internal/timing"
	"moniker/cluster/store"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/wire"
	"moniker/transport"
)

// Re-encoding a decoded report, in the short or the long form, reproduces the input apart from trailing fields.
func FuzzDecodeReport(f *testing.F) {
	f.Add(Report{Applied: 1 << 40, Sessions: 7, Term: 3, Leader: "SHA256:x"}.encode(false))
	f.Add(Report{Applied: 1, Leader: "SHA256:x", Release: "v1.2.3", Level: 2}.encode(true))
	f.Add(Report{Applied: 1, Leader: "SHA256:x", Release: "v1.2.3", Level: 2, Write: 3000, Wall: 1 << 40}.encode(true))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := decodeReport(b)
		if err != nil || !lostRangesAgree(b, r) {
			return
		}
		if !bytes.Equal(b, r.encode(false)) && !bytes.HasPrefix(b, r.encode(true)) && !bytes.HasPrefix(r.encode(true), b) {
			t.Errorf("%x is read and written as %x", b, r.encode(true))
		}
	})
}

// lostRangesAgree reports whether both copies of an archive's lost ranges in the input are the same. The first copy is
// for release 0.3.0. The decoder keeps only the second, so it cannot reproduce a first copy that differs.
func lostRangesAgree(input []byte, decoded Report) bool {
	const archiveGroup = 7
	var first Report
	d := wire.NewDecoder(input)
	group := 0
	first.serializeFields(d.Coder(), func() bool {
		group++
		return group <= archiveGroup && d.Left() > 0
	})
	return slices.Equal(first.Archive.Lost, decoded.Archive.Lost.Union(decoded.Archive.Holes))
}

func TestReportRoundTripsAndRejectsMalformedInput(t *testing.T) {
	want := Report{Applied: 1 << 40, Sessions: 7, Term: 3, Leader: "SHA256:x", Release: "v1.2.3", Level: 2}
	if got, err := decodeReport(want.encode(true)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
	if got, err := decodeReport(append(want.encode(true), 1, 2, 3)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("with a field of a later Release: %+v, %v", got, err)
	}
	short := want
	short.Release, short.Level = "", 1
	if got, err := decodeReport(want.encode(false)); err != nil || !reflect.DeepEqual(got, short) {
		t.Errorf("from a node of release 0.1.0: %+v, %v", got, err)
	}
	long := want
	long.Leader = id.Node(make([]byte, 200))
	for name, b := range map[string][]byte{
		"empty": nil, "cut short": want.encode(false)[:5], "a leader too long": long.encode(true),
	} {
		if _, err := decodeReport(b); err == nil {
			t.Errorf("%s was taken", name)
		}
	}
}

func TestReportFromOldReleaseHasNoDiskOrClockSample(t *testing.T) {
	now := time.UnixMilli(1_000_000)
	if a := (Report{}).timingSample(time.Second, now); a.ReportsWrite || a.ReportsClock {
		t.Errorf("from release 0.1.0: %+v", a)
	}
	want := timing.Sample{RoundTrip: 2 * time.Second, WriteLatency: time.Minute, ReportsWrite: true, ClockOffset: time.Second, ReportsClock: true}
	if a := (Report{Process: 1, Write: 1 << 62, Wall: now.UnixMilli()}).timingSample(2*time.Second, now); a != want {
		t.Errorf("%+v, want %+v", a, want)
	}
}

// The encoding must not change, because other releases decode it.
func TestReportWireFormatIsStable(t *testing.T) {
	r := Report{
		Applied: 1, Sessions: 2, Term: 3, Leader: "l", Release: "r", Level: 4, Process: 5, Write: 6, Wall: 7, HasCAKey: true, HostKeys: 8,
		CA: transport.CAVersion{Generation: 9, Fingerprint: "f"}, Configuration: 10, LostConfiguration: 11,
		Archive: Archive{
			Kept: true, Coverage: archival.Coverage{Through: 12, Gaps: archival.Ranges{{After: 1, Through: 2}}}, Size: archival.Size{Messages: 1},
			Stored: 11, Queued: 13, Trouble: "t", Waits: "w",
		},
		Unscrubbed: Unscrubbed{Since: 7, Overdue: true}, Health: "s", ErasedBySize: ErasedBySize{Messages: 2, Last: 3},
		Disk: store.Space{Size: 3, Free: 2, Copies: 1}, DiskStall: 4,
	}
	if got, want := string(r.encode(true)), "\x01\x02\x03\x01l\x01r\x04\x05\x06\x0e\x01\x08\x09\x01f\x0a\x0b"+
		"\x01\x0c\x01\x01\x02\x00\x02\x00\x00\x0b\x0d\x01t\x00\x01w"+"\x0e\x01"+"\x01s"+"\x00\x00\x00"+"\x04\x06"+"\x06\x04\x02"+"\x08"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
