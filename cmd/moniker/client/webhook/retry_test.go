package webhook

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"moniker/sshfront/bot/client"
	"moniker/test/support/long"
)

// postWithTimeout reports whether a post gets 200 in time.
func (f *fixture) postWithTimeout(text string, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(f.Context(), timeout)
	defer cancel()
	status := f.send(ctx, fmt.Sprintf(`{"text":%q}`, text)).Code
	if status != 200 && status != 503 {
		f.Errorf("%q: got %d", text, status)
	}
	return status == 200
}

// postWithRetries posts as curl --retry does.
func (f *fixture) postWithRetries(text string, timeout time.Duration) {
	for pause := time.Second; !f.postWithTimeout(text, timeout); pause *= 2 {
		time.Sleep(pause)
	}
}

func TestRetriedPostAppearsOnce(t *testing.T) {
	for length := time.Second; length < 90*time.Second; length += 3 * time.Second {
		runWithFixture(t, func(f *fixture) {
			f.blockClusterUntil(time.Now().Add(length))
			f.postWithRetries("outage", time.Hour)
			f.setClusterError(&client.Error{Code: "slow mode"})
			time.AfterFunc(length, func() { f.setClusterError(nil) })
			f.postWithRetries("slow", 4900*time.Millisecond)
			f.wantSent("#ops outage", "#ops slow")
		})
	}
}

func (f *fixture) blockClusterUntil(end time.Time) {
	f.setRequestHook(func(context.Context, client.Request) error {
		time.Sleep(time.Until(end))
		return nil
	})
}

func TestOutageDuplicatesOnlyThePostInFlight(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		f.blockClusterUntil(time.Now().Add(3 * time.Minute))
		var senders sync.WaitGroup
		for i := range 10 {
			senders.Go(func() { f.postWithRetries(fmt.Sprint(i), time.Hour) })
			time.Sleep(time.Millisecond)
		}
		senders.Wait()
		if got := strings.ReplaceAll(f.transcript(), "\n", ""); got != "01234567890" {
			f.Errorf("the room has %q", got)
		}
	})
}

func TestFirstPostOfBurstIsSentAlone(t *testing.T) {
	q := newQueue()
	for range 2 {
		for _, text := range []string{"a", "b", "c"} {
			q.add(content{text: text})
		}
		for _, want := range []string{"a", "b\nc"} {
			m, _ := q.peekMessage(limits{100, 10})
			if m.text != want {
				t.Fatalf("got %q, want %q", m.text, want)
			}
			q.markAccepted(m)
		}
	}
}

func TestEqualPostIsNewAfterRetryWindow(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		end := f.startOutage()
		f.post("a", 503)
		end()
		time.Sleep(retryWindow)
		f.post("a", 200)
		f.wantSent("#ops a", "#ops a")
	})
}

func TestRetryOfRefusedPostIsSent(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		f.setClusterError(&client.Error{Code: "unreachable"})
		f.post("a", 503)
		f.setClusterError(&client.Error{Code: "muted"})
		time.Sleep(maxRetryDelay)
		f.setClusterError(nil)
		f.post("a", 200)
	})
}

func TestRetryNeedsNoSpaceInQueue(t *testing.T) {
	q, text := newQueue(), strings.Repeat("x", maxQueuedBytes)
	first, _, _ := q.add(content{text: text})
	q.expectRetry(first)
	if again, _, err := q.add(content{text: text}); again != first {
		t.Errorf("the retry is not matched: %v", err)
	}
}

// attempt is one HTTP request of a retrySim.
type attempt struct {
	text  string
	began time.Time
	ok    bool
}

// retrySim runs random senders against a cluster with random faults.
type retrySim struct {
	*fixture
	history  sync.Mutex
	attempts []*attempt
	sends    map[string][]time.Time // for each line, when each accepted message with it went in flight
}

const longTextTail = "\n-\n+" // makes a post need two messages

// injectFaults makes the cluster hang, refuse or work, for 40 seconds at a time.
func (s *retrySim) injectFaults(r *rand.Rand) {
	const period = 40 * time.Second
	start, faults := time.Now(), make([]string, 8)
	for i := range faults {
		faults[i] = []string{"", "hang", "hang", "slow mode", "unreachable"}[r.IntN(5)]
	}
	fault := func() string {
		if i := int(time.Since(start) / period); i < len(faults) {
			return faults[i]
		}
		return ""
	}
	s.setRequestHook(func(_ context.Context, request client.Request) error {
		began := time.Now()
		if code := fault(); code != "" && code != "hang" {
			return &client.Error{Code: code, Wait: 3001 * time.Millisecond}
		}
		time.Sleep(701 * time.Millisecond)
		for fault() == "hang" {
			time.Sleep(time.Second)
		}
		if request.Do != "say" { // the query for the rooms, which another goroutine sends
			return nil
		}
		for line := range strings.SplitSeq(request.Text, "\n") {
			s.sends[line] = append(s.sends[line], began)
		}
		return nil
	})
}

// try makes one request, and checks that the room has a copy of the text for each 200 so far.
func (s *retrySim) try(text string, timeout time.Duration) bool {
	a := &attempt{text: strings.TrimSuffix(text, longTextTail), began: time.Now()}
	s.history.Lock()
	s.attempts = append(s.attempts, a)
	s.history.Unlock()
	ok := s.postWithTimeout(text, timeout)
	s.history.Lock()
	defer s.history.Unlock()
	a.ok = ok
	s.mu.Lock()
	defer s.mu.Unlock()
	spare := strings.Count(strings.Join(s.sent, "\n"), a.text)
	for _, other := range s.attempts {
		if other.ok && other.text == a.text {
			spare--
		}
	}
	if spare < 0 {
		s.Errorf("%s got 200 without its own copy in the room", a.text)
	}
	return ok
}

// lastOccurrences returns the distinct texts, ordered by their last occurrence.
func lastOccurrences(texts []string) (last []string) {
	for i, text := range texts {
		if !slices.Contains(texts[i+1:], text) {
			last = append(last, text)
		}
	}
	return last
}

// check verifies that the room has every text whole and in the order of the last requests. It also verifies that a
// sender's own text has a further copy only if a retry came after the previous copy went in flight.
func (s *retrySim) check() {
	var requested []string
	for _, a := range s.attempts {
		requested = append(requested, a.text)
	}
	room := strings.Fields(strings.ReplaceAll(s.transcript(), longTextTail, ""))
	if !slices.Equal(lastOccurrences(room), lastOccurrences(requested)) {
		s.Errorf("the room has %q after the requests %q", room, requested)
	}
	for text, sends := range s.sends {
		for i := 1; i < len(sends) && strings.HasPrefix(text, "own"); i++ {
			isCause := func(a *attempt) bool { return a.text == text && a.began.After(sends[i-1]) && !a.began.After(sends[i]) }
			if !slices.ContainsFunc(s.attempts, isCause) {
				s.Errorf("copy %d of %s was avoidable", i+1, text)
			}
		}
	}
}

func TestRandomRetriesAreNeitherLostNorMultiplied(t *testing.T) {
	for seed := range long.Size(10, 30, 300) {
		runWithFixture(t, func(f *fixture) {
			r := rand.New(rand.NewPCG(uint64(seed), 0))
			s := &retrySim{fixture: f, sends: map[string][]time.Time{}}
			s.injectFaults(r)
			var senders sync.WaitGroup
			for i := range 1 + r.IntN(30) {
				own := fmt.Sprintf("own%02d", i)
				text := []string{"DOWN", "UP", own, own + longTextTail}[r.IntN(4)]
				timeout := []time.Duration{time.Second, 5 * time.Second, 30 * time.Second, time.Hour}[r.IntN(4)]
				retries, pause := []int{0, 2, 20}[r.IntN(3)], time.Duration(r.Int64N(int64(20*time.Second)))
				senders.Go(func() {
					for ; !s.try(text, timeout) && retries > 0; retries-- {
						time.Sleep(pause)
					}
				})
				time.Sleep(time.Duration(r.Int64N(int64(15 * time.Second))))
			}
			senders.Wait()
			synctest.Sleep(10 * time.Minute)
			s.check()
			if f.Failed() {
				f.Logf("seed %d", seed)
			}
		})
	}
}
