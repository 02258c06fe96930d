package load

import (
	"strings"
	"sync"
	"time"

	"moniker/test/chaos/record"
)

const (
	// These limits keep the record of a run below about 100 MB. The number of chat lines that may be recorded grows
	// as the run progresses, so that clients can still post near the end.
	linesMax     = 600_000
	linesAtStart = 40_000 // number of chat lines that may be recorded at the start of the run
	reasonMax    = 200    // maximum recorded length of a server message, in bytes
)

// recorder collects the operations and screen contents of a run, with times relative to its start.
type recorder struct {
	began     time.Time
	runLength time.Duration

	mu          sync.Mutex
	ops         []*record.Op
	lines       []record.ScreenMessage
	skips       []record.SkipNotice
	texts       map[string]*record.Op // posts by text
	interned    map[string]string     // deduplicates strings to save memory
	recentNames []string              // nicknames whose owner changed recently, for the operator to read

	accepted, failed int // number of posts since the last sample
	latency          time.Duration
}

func newRecorder(began time.Time, runLength time.Duration) *recorder {
	return &recorder{began: began, runLength: runLength, texts: map[string]*record.Op{}, interned: map[string]string{}}
}

func (r *recorder) now() time.Duration { return time.Since(r.began) }

// begin records the start of an operation.
func (r *recorder) begin(op record.Op) *record.Op {
	r.mu.Lock()
	defer r.mu.Unlock()
	op.ID, op.Call, op.Outcome = len(r.ops)+1, r.now(), record.Unknown
	o := &op
	r.ops = append(r.ops, o)
	if op.Text != "" {
		r.texts[op.Text] = o
	}
	return o
}

// complete records the outcome of an operation. Later calls for the same operation are ignored.
func (r *recorder) complete(op *record.Op, outcome record.Outcome, update func(*record.Op)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if op.Return != 0 {
		return
	}
	op.Outcome, op.Return = outcome, r.now()
	if update != nil {
		update(op)
	}
	isMessage := op.Kind == record.Post || op.Kind == record.Direct
	switch {
	case isMessage && outcome == record.OK:
		r.accepted++
		r.latency = max(r.latency, op.Return-op.Call)
	case isMessage:
		r.failed++
	case op.Name != "" && op.Kind != record.Read:
		r.recentNames = append(r.recentNames, op.Name)
		if op.PreviousName != "" {
			r.recentNames = append(r.recentNames, op.PreviousName)
		}
		r.recentNames = r.recentNames[max(0, len(r.recentNames)-32):]
	}
}

// outcome returns the currently known outcome of an operation.
func (r *recorder) outcome(op *record.Op) record.Outcome {
	r.mu.Lock()
	defer r.mu.Unlock()
	return op.Outcome
}

// backdate moves the start of an operation to an earlier time.
func (r *recorder) backdate(op *record.Op, began time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	op.Call = min(op.Call, began.Sub(r.began))
}

// countFailure counts a post as failed because its reply will never arrive.
func (r *recorder) countFailure(op *record.Op) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if op.Return == 0 && (op.Kind == record.Post || op.Kind == record.Direct) {
		r.failed++
	}
}

// popRecentlyChangedNick removes and returns a nickname whose owner changed recently, or "" if there is none.
func (r *recorder) popRecentlyChangedNick() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.recentNames) == 0 {
		return ""
	}
	name := r.recentNames[0]
	r.recentNames = r.recentNames[1:]
	return name
}

// addScreenMessage records that a message appeared on a client's screen.
func (r *recorder) addScreenMessage(l record.ScreenMessage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if op := r.texts[l.Text]; op != nil {
		l.Text = op.Text
	} else {
		l.Text = strings.Clone(l.Text)
	}
	l.From, l.Place = r.intern(l.From), r.intern(l.Place)
	r.lines = append(r.lines, l)
}

func (r *recorder) intern(s string) string {
	w, ok := r.interned[s]
	if !ok {
		w = strings.Clone(s)
		r.interned[w] = w
	}
	return w
}

func (r *recorder) addSkipNotice(s record.SkipNotice) {
	r.mu.Lock()
	r.skips = append(r.skips, s)
	r.mu.Unlock()
}

// hasSpace reports whether clients may post more without the record growing too large.
func (r *recorder) hasSpace() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return float64(len(r.lines)) < linesAtStart+linesMax*min(1, r.now().Seconds()/r.runLength.Seconds())
}

// sample returns the post counts and latency since the last sample, and resets them.
func (r *recorder) sample() record.Sample {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := record.Sample{At: r.now(), Accepted: r.accepted, Failed: r.failed, Latency: r.latency}
	r.accepted, r.failed, r.latency = 0, 0, 0
	return s
}

// snapshot returns everything recorded so far.
func (r *recorder) snapshot() ([]record.Op, []record.ScreenMessage, []record.SkipNotice) {
	r.mu.Lock()
	defer r.mu.Unlock()
	ops := make([]record.Op, 0, len(r.ops))
	for _, op := range r.ops {
		ops = append(ops, *op)
	}
	return ops, r.lines, r.skips
}

// shortReason returns the first line of a server message, limited in length.
func shortReason(s string) string {
	s, _, _ = strings.Cut(s, "\n")
	return strings.ToValidUTF8(s[:min(len(s), reasonMax)], "")
}
