package stage

import (
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"testing"
	"time"
)

func TestFaultsOnSameLinkAreCombined(t *testing.T) {
	w := newLinkTable()
	ab := directedLink{"a", "b"}
	undoCut := w.add(map[directedLink]linkState{ab: {cut: true}})
	undoSlow := w.add(map[directedLink]linkState{ab: {delay: time.Second, rate: 100}})
	w.add(map[directedLink]linkState{ab: {delay: time.Second, rate: 50, loss: 3}})
	if got, want := w.state("a", "b"), (linkState{cut: true, delay: 2 * time.Second, rate: 50, loss: 3}); got != want {
		t.Errorf("%+v, not %+v", got, want)
	}
	if got := w.state("b", "a"); got != (linkState{}) {
		t.Errorf("the opposite direction is %+v", got)
	}
	undoCut()
	undoSlow()
	if got, want := w.state("a", "b"), (linkState{delay: time.Second, rate: 50, loss: 3}); got != want {
		t.Errorf("%+v, not %+v", got, want)
	}
}

func TestDelayedDataKeepsOrderAndRate(t *testing.T) {
	var p deliverySchedule
	now := time.Unix(100, 0)
	slow := linkState{rate: 1000, jitter: time.Second}
	last := now
	for range 20 {
		due := p.deliveryTime(now, slow, 500)
		if due.Before(last) {
			t.Fatalf("due at %s, after one due at %s", due, last)
		}
		last = due
	}
	if least := now.Add(10 * time.Second); last.Before(least) {
		t.Errorf("10,000 bytes at 1,000 bytes per second took only %s", last.Sub(now))
	}
	if due := p.deliveryTime(now, linkState{}, 500); due.Before(last) {
		t.Errorf("after the repair, new data overtakes older data by %s", last.Sub(due))
	}
}

func TestTailLatencyDelaysSmallFractionOfPackets(t *testing.T) {
	now := time.Unix(100, 0)
	uneven := linkState{}.combine(linkState{tailLatency: time.Second})
	late := 0
	for range 1000 * tailPackets {
		if new(deliverySchedule).deliveryTime(now, uneven, 1).After(now) {
			late++
		}
	}
	if late < 500 || late > 2000 {
		t.Errorf("%d packets are late instead of about 1,000", late)
	}
}

// TestLoopbackProxyStallsDuringPartitionAndResumes checks that a partition on the loopback network stalls connections
// instead of closing them.
func TestLoopbackProxyStallsDuringPartitionAndResumes(t *testing.T) {
	wires := newLinkTable()
	l := newLoopbackNetwork(wires)
	defer l.close()
	a, err := l.addMachine("a")
	if err != nil {
		t.Fatal(err)
	}
	b, err := l.addMachine("b")
	if err != nil {
		t.Fatal(err)
	}
	echo, err := net.Listen("tcp", b.peerAddress())
	if err != nil {
		t.Fatal(err)
	}
	defer echo.Close()
	go func() {
		for {
			c, err := echo.Accept()
			if err != nil {
				return
			}
			go io.Copy(c, c)
		}
	}()
	conn, err := a.dial(t.Context(), b.peerAddress())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	answers := func(within time.Duration) bool {
		conn.SetReadDeadline(time.Now().Add(within))
		got := make([]byte, 2)
		_, err := io.ReadFull(conn, got)
		return err == nil && string(got) == "hi"
	}
	conn.Write([]byte("hi"))
	if !answers(10 * time.Second) {
		t.Fatal("no answer through a link without faults")
	}
	undo := wires.add(map[directedLink]linkState{{"b", "a"}: {cut: true}})
	conn.Write([]byte("hi"))
	if answers(300 * time.Millisecond) {
		t.Fatal("an answer arrived through a cut link")
	}
	undo()
	if !answers(10 * time.Second) {
		t.Fatal("data sent during the cut is lost")
	}
}

func TestEveryFaultKindHasValidDefinition(t *testing.T) {
	seen := map[string]bool{}
	for _, k := range FaultKinds() {
		family, rest, ok := strings.Cut(k.Name, "-")
		alone := k.Name == "roll" || k.Name == "join" || k.Name == "lead" || k.Name == "move" || k.Name == "replace" || k.Name == "rotate"
		lasts := k.MinDuration > 0 && k.MaxDuration > k.MinDuration // crowd faults end by themselves and have no duration
		if (!ok || family == "" || rest == "") != alone || k.Summary == "" || k.inject == nil || seen[k.Name] || lasts == k.ClientsOnly {
			t.Errorf("%+v", k)
		}
		seen[k.Name] = true
	}
}

func TestFlipByteChangesAByte(t *testing.T) {
	d := &faultRand{rand.New(rand.NewPCG(1, 1))}
	for range 100 {
		b := make([]byte, 1000)
		b[500] = 7
		flipByte(b, d)
		if strings.Count(string(b), "\x00") == 999 && b[500] == 7 {
			t.Fatal("flipByte changed nothing")
		}
	}
}

func TestExcerptOfCrashBeginsWithItsCause(t *testing.T) {
	const before, crash = "n1 is ready\n", "fatal error: fault\n\nruntime/panic.go:1094\n"
	if got := findCrash(before + crash); got != crash {
		t.Errorf("got %q, want %q", got, crash)
	}
	if got := findCrash(before); got != "" {
		t.Errorf("got %q from a log without a crash", got)
	}
}
