package load

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"moniker/test/chaos/record"
	"moniker/test/support/long"
)

func TestRecorderKeepsOnlyFirstOutcome(t *testing.T) {
	b := newRecorder(time.Now(), time.Minute)
	op := b.begin(record.Op{Kind: record.Post, Text: "c1-1-0000"})
	if op.Outcome != record.Unknown || op.Return != 0 {
		t.Fatalf("before any answer: %+v", op)
	}
	b.complete(op, record.OK, nil)
	b.complete(op, record.Refused, nil)
	s := b.sample()
	if op.Outcome != record.OK || s.Accepted != 1 || s.Failed != 0 {
		t.Errorf("got %+v, %+v", op, s)
	}
	s = b.sample()
	if s.Accepted != 0 {
		t.Errorf("the post is counted twice: %+v", s)
	}
}

func TestRecorderIsBoundedAndReservesSpaceForEndOfRun(t *testing.T) {
	long.Only(t, "it records more than a million lines")
	for _, lasts := range []time.Duration{time.Hour, 30 * time.Minute, time.Minute} {
		b := newRecorder(time.Now().Add(-30*time.Minute), lasts)
		for n := 0; b.hasSpace(); n++ {
			b.addScreenMessage(record.ScreenMessage{Client: 1, Session: 1, Place: "#lobby", From: "alice", Text: fmt.Sprint(n % 1000)})
		}
		if n, half := len(b.lines), lasts == time.Hour; n > linesMax+linesAtStart || half == (n > linesAtStart+linesMax*2/3) {
			t.Errorf("the first half hour of %[2]s has space for %[1]d lines", n, lasts)
		}
	}
}

// TestReadingOutcomeDoesNotRaceWithCompletion checks that there is no data race when a client times out and reads an
// operation's outcome just as the reply arrives.
func TestReadingOutcomeDoesNotRaceWithCompletion(t *testing.T) {
	b := newRecorder(time.Now(), time.Minute)
	op := b.begin(record.Op{Kind: record.Claim, Name: "nova"})
	var wg sync.WaitGroup
	wg.Go(func() { b.complete(op, record.Refused, nil) })
	if got := b.outcome(op); got != record.Unknown && got != record.Refused {
		t.Errorf("told %s", got)
	}
	wg.Wait()
	if got := b.outcome(op); got != record.Refused {
		t.Errorf("told %s once it is answered", got)
	}
}
