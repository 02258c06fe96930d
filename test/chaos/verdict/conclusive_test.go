package verdict

import (
	"slices"
	"strings"
	"testing"

	"moniker/test/chaos/record"
)

// largeRun returns an example run with enough traffic to be conclusive.
func largeRun() *record.Run {
	r := exampleRun()
	for i := range 100 {
		o := *findPost(r, "a2")
		o.ID, o.Session, o.Text = 2000+i, 99, ""
		o.Call, o.Return = secs(1+float64(i)/4), secs(1.01+float64(i)/4)
		r.Ops = append(r.Ops, o)
		c := *findOp(r, 1, record.Claim, "alice", record.OK)
		c.ID, c.Session = 3000+i, 1000+i
		r.Ops = append(r.Ops, c)
		l := *findOp(r, 0, record.Read, "bob", record.OK)
		l.ID = 4000 + i
		r.Ops = append(r.Ops, l)
	}
	return r
}

func TestRunWithTooLittleTrafficIsInconclusive(t *testing.T) {
	if err := CheckConclusive(largeRun()); err != nil {
		t.Errorf("a run with enough traffic: %v", err)
	}
	err := CheckConclusive(exampleRun())
	if err == nil || !strings.Contains(err.Error(), "posts accepted") {
		t.Errorf("a run with little traffic: %v", err)
	}
}

func TestRunWithoutErasuresLeavesArchiveInvariantsUnchecked(t *testing.T) {
	r := exampleRun()
	r.Archives.Ops, r.Archives.Looks[0].Texts = r.Archives.Ops[7:7+minRetainedMessages], r.Archives.Looks[0].Texts[1:]
	if kept, erased := checkArchives(r); !kept.Undecided || !erased.Undecided {
		t.Errorf("%+v, %+v", kept, erased)
	}
}

func TestRunIsInconclusiveWithoutRequiredFault(t *testing.T) {
	r := largeRun()
	r.Required = []string{"move"}
	if err := CheckConclusive(r); err == nil || !strings.Contains(err.Error(), "move was not injected") {
		t.Errorf("without the fault: %v", err)
	}
	r.Faults = append(r.Faults, record.Fault{Kind: "move", Effect: record.Confirmed})
	if err := CheckConclusive(r); err != nil {
		t.Errorf("with the fault: %v", err)
	}
}

func TestRunWithTwoReleasesIsInconclusiveUntilEachLedTheOther(t *testing.T) {
	r := largeRun()
	r.Samples = nil
	r.Lifetimes = []record.ProcessLifetime{
		{Node: "n1", To: secs(10), Previous: true}, {Node: "n1", From: secs(11)}, {Node: "n2"},
	}
	for _, step := range []struct {
		at     float64
		leader string
		want   string
	}{
		{12, "n1", "the previous release never led"}, // n1 has been upgraded
		{5, "n1", "the current release never led"},   // so far it has led only its own release
		{6, "n2", ""},
	} {
		r.Samples = append(r.Samples, record.Sample{At: secs(step.at), Leader: step.leader})
		err := CheckConclusive(r)
		if (err == nil) != (step.want == "") || (err != nil && !strings.Contains(err.Error(), step.want)) {
			t.Errorf("after %s led at %v s: %v, want %q", step.leader, step.at, err, step.want)
		}
	}
}

func TestRunIsInconclusiveIfFaultHadNoEffect(t *testing.T) {
	r := largeRun()
	r.Faults = append(r.Faults, record.Fault{Kind: "cut", What: "n3 | n1 n2", Node: []string{"n3"}, From: secs(55), To: secs(56)})
	err := CheckConclusive(r)
	if err == nil || !strings.Contains(err.Error(), "n3 | n1 n2") {
		t.Errorf("got %v", err)
	}
}

func TestRunIsInconclusiveIfMaintenanceFaultHadNoEffect(t *testing.T) {
	for _, kind := range []string{"join", "replace", "rotate", "move", "repair-replace", "late-snapshot", "crowd-rush"} {
		r := largeRun()
		// The leader is killed at the same time. The resulting client errors must not count as an effect of this
		// fault.
		f := record.Fault{Kind: kind, Node: []string{"n1"}, From: secs(29), To: secs(35), Effect: record.NoEffect}
		r.Faults = append(r.Faults, f, record.Fault{Kind: "another", Node: f.Node, From: secs(55), To: secs(56), Effect: record.Confirmed})
		if err := CheckConclusive(r); err == nil || !strings.Contains(err.Error(), kind) {
			t.Errorf("%s without an effect: %v", kind, err)
		}
		f.From, f.To, f.Effect = secs(55), secs(56), record.Confirmed
		r.Faults = append(r.Faults, f)
		if err := CheckConclusive(r); err != nil {
			t.Errorf("a second %s with an effect: %v", kind, err)
		}
	}
}

func TestClusterTimeStopsWithoutLeader(t *testing.T) {
	r := exampleRun()
	for i := 6; i < 10; i++ {
		r.Samples[i].Leader = ""
	}
	c := newClusterClock(r)
	for _, x := range []struct{ from, need, want float64 }{
		{20, 5, 25}, // cluster time advances
		{0, 5, 5},   // the duration ends before cluster time stops
		{4, 4, 12},  // cluster time may have stopped from 5 s to 9 s
		{7, 1, 10},
	} {
		if got := c.latestExpiry(secs(x.from), secs(x.need)); got != secs(x.want) {
			t.Errorf("%v s after %v s: got %s, want %v s", x.need, x.from, got, x.want)
		}
	}
}

// TestInvariantIsReportedAsUncheckedIfItsDataIsMissing checks that an invariant whose data is missing is reported
// neither as held nor as violated.
func TestInvariantIsReportedAsUncheckedIfItsDataIsMissing(t *testing.T) {
	r := exampleRun()
	r.End.History, r.End.Digest, r.End.Configurations = nil, nil, nil
	for _, f := range CheckInvariants(r, "") {
		unseen := slices.Contains([]string{"Exactly once", "Acknowledged is kept", "One log, one state", "One configuration"}, f.Law)
		if f.Held == unseen || f.Unchecked != unseen {
			t.Errorf("%s: held %v, unchecked %v: %s", f.Law, f.Held, f.Unchecked, f.What)
		}
	}
	findPost(r, "b3").Outcome = record.Refused
	for _, f := range CheckInvariants(r, "") {
		if f.Law == "Exactly once" && (f.Held || f.Unchecked) {
			t.Errorf("a refused message on a screen is not reported if the final history is missing: %s", f.What)
		}
	}
}
