package linear

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/test/ledger"
)

// Kind is the kind of an operation.
type Kind byte

// Kinds of operations.
const (
	Take  Kind = iota + 1 // claim a name: Attach or Claim
	Again                 // the seat attached itself again after its node's incarnation had changed
	Leave                 // Detach, or Release if Quit is set
	Post                  // post a line in the room
	Stale                 // a post that must be refused, because its session or token is outdated
	Read                  // a linearizable read of all names and the room
)

func (k Kind) String() string {
	return [...]string{"?", "take", "again", "leave", "post", "stale", "read"}[k]
}

// Outcome is the result of an operation as the client knows it.
type Outcome byte

// Outcomes.
const (
	Unknown Outcome = iota // may take effect until Settled
	OK
	Refused // definitely refused by the state machine
	Unsent  // definitely not executed, and never will be
)

func (o Outcome) String() string { return [...]string{"unknown", "ok", "refused", "unsent"}[o] }

// never is the order and the time of an event that does not happen.
const never = math.MaxInt64

// Op is one operation. Call and Return order it among all others. At and Done are in virtual time
// since the start of the recording.
type Op struct {
	ID           int
	Lane         int // client number, for pictures
	Kind         Kind
	Call, Return int64
	At, Done     time.Duration
	GaveUp       int64 // when the client stopped waiting; the command was in its node's stream by then
	Outcome      Outcome
	Code         fsm.Code // of a refusal
	Err          string   // why the operation is unsent or unknown

	Seat    int // unique in the run; zero for a read
	Who     id.Identity
	Node    string
	Process int            // counts the node's processes from 1
	Inc     id.Incarnation // incarnation that executed it, if known
	Session id.Session     // if known
	Name    string         // Take, Again: the claimed name. Post, Stale: the author's name. Leave: the seat's name
	From    []string       // Take: names that the seat may give up. Leave: names that it may have
	Sure    bool           // Take: the seat certainly had the one name in From
	Quit    bool
	Text    string
	Token   id.Token // granted, or used for posting
	Event   id.Event // of an accepted post
	Clock   id.Time  // cluster time that the node had applied on return; for a read, that of the data

	Seen  []Seen // Read: all names. Refused Take: the name as the refusal describes it
	Lines []Line // Read: the newest lines of the room, which the state keeps
	Said  int    // Read: how many lines the room has had up to the last of them
}

// Seen is the state of a name as a client saw it.
type Seen struct {
	Name  string
	State lease.State
	Owner id.Identity
	Token id.Token
	Until id.Time
	Live  []id.Session
	Whole bool // Live is complete
}

// Line is one message as a client saw it.
type Line struct {
	ID   id.Event
	Who  id.Identity
	Nick string
	Text string
}

// Silence is a time in which a node could send nothing.
type Silence struct {
	Node     string
	Process  int           // the newest process that it concerns
	From, To time.Duration // To is never if the node crashed
	Clock    id.Time       // cluster time was at most this at its start
}

// Ending is an event that may end an incarnation before its lease expires: the next process
// registers, or the node is stopped or removed.
type Ending struct {
	Node    string
	Process int
	At      time.Duration
	Why     string
}

// Applied is a gapless part of the room as one process applied it.
type Applied struct {
	Node    string
	Process int
	Lines   []Line
}

// History is the complete record of a run.
type History struct {
	Seed          uint64
	TTL           time.Duration
	Grace         time.Duration
	Bursts        int // in the plan
	Ops           []Op
	Silences      []Silence
	Endings       []Ending
	Applied       []Applied
	Samples       []Sample
	Probes        []Probe
	Calms         []Calm
	Healings      []Healing
	FalseStatuses []FalseStatus
	Notes         []Note        // starts and ends of faults
	Log           string        // of all nodes
	FinalRoom     []Line        // all lines that any process has applied
	Archives      ledger.Ledger // the acts of the writers, and what the archives have shown
	Incomplete    []string      // archives that did not become complete
	Settled       int64         // from this call on, no unknown operation can take effect
	SettledAt     time.Duration
	Complete      bool // the run was not aborted
	Effort        Effort
	Problems      []string // errors during the run, such as a node that did not recover or replicas that differ
}

// Note is an entry of the history that is no operation.
type Note struct {
	At   time.Duration
	Call int64
	Text string
}

// recorder records operations from many goroutines.
type recorder struct {
	order atomic.Int64
	start time.Time
	mu    sync.Mutex
	ops   []*Op
	notes []Note
}

func newRecorder() *recorder { return &recorder{start: time.Now()} }

func (r *recorder) now() time.Duration { return time.Since(r.start) }

// begin records the call of an operation. Its outcome is unknown until end.
func (r *recorder) begin(op *Op) *Op {
	r.mu.Lock()
	op.ID = len(r.ops)
	r.ops = append(r.ops, op)
	op.At, op.Done, op.Return = r.now(), never, never
	op.Call = r.order.Add(1)
	r.mu.Unlock()
	return op
}

// end records the return of an operation. fill sets its result. Only the first call counts.
func (r *recorder) end(op *Op, fill func(*Op)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if op.Return != never {
		return
	}
	op.Return = r.order.Add(1)
	op.Done = r.now()
	fill(op)
}

func (r *recorder) note(format string, args ...any) {
	r.mu.Lock()
	r.notes = append(r.notes, Note{r.now(), r.order.Add(1), fmt.Sprintf(format, args...)})
	r.mu.Unlock()
}

// snapshot returns a copy of the record.
func (r *recorder) snapshot() (ops []Op, notes []Note) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, op := range r.ops {
		ops = append(ops, *op)
	}
	return ops, slices.Clone(r.notes)
}

// Text returns the history in readable form, in the order of calls.
func (h *History) Text() string {
	type line struct {
		call int64
		text string
	}
	var lines []line
	for _, n := range h.Notes {
		lines = append(lines, line{n.Call, fmt.Sprintf("%8.3fs  ---- %s", n.At.Seconds(), n.Text)})
	}
	for _, op := range h.Ops {
		lines = append(lines, line{op.Call, op.String()})
	}
	slices.SortFunc(lines, func(a, b line) int { return int(a.call - b.call) })
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d: %v\n\n", h.Seed, h.Effort)
	for _, l := range lines {
		b.WriteString(l.text + "\n")
	}
	b.WriteString("\nthe room in the end:\n")
	for i, l := range h.FinalRoom {
		fmt.Fprintf(&b, "%5d  %d.%d  %s as %s: %s\n", i, l.ID.Index, l.ID.Sub, l.Who, l.Nick, l.Text)
	}
	b.WriteString("\nthe acts of the writers, between indexes of the log:\n")
	for _, a := range h.Archives.Acts {
		fmt.Fprintf(&b, "%v: %s\n", &a, cmp.Or(a.Outcome, "unknown"))
	}
	return b.String()
}

func (op Op) String() string {
	end := "        ..."
	if op.Return != never {
		end = fmt.Sprintf("%d at %.3fs", op.Return, op.Done.Seconds())
	}
	return fmt.Sprintf("%8.3fs  #%d [%d, %s]  %s", op.At.Seconds(), op.ID, op.Call, end, op.brief())
}

// brief describes the operation without its times.
func (op Op) brief() string {
	what := op.Kind.String()
	switch op.Kind {
	case Take, Again:
		what += " " + op.Name
		if len(op.From) > 0 {
			what += " from " + strings.Join(op.From, "|")
		}
	case Leave:
		if op.Quit {
			what = "quit"
		}
		what += " " + strings.Join(op.From, "|")
	case Post, Stale:
		what += fmt.Sprintf(" %q for %s under %d", op.Text, op.Name, op.Token)
	}
	result := op.Outcome.String()
	switch {
	case op.Outcome == Refused:
		result += fmt.Sprintf(" with code %d", op.Code)
	case op.Outcome == OK && (op.Kind == Take || op.Kind == Again):
		result += fmt.Sprintf(", token %d", op.Token)
	case op.Outcome == OK && op.Kind == Post:
		result += fmt.Sprintf(", event %d.%d", op.Event.Index, op.Event.Sub)
	case op.Err != "":
		result += " (" + op.Err + ")"
	}
	for _, s := range op.Seen {
		result += fmt.Sprintf("; %s", s)
	}
	if op.Kind == Read {
		result += fmt.Sprintf("; %d lines; cluster time %.3fs", op.Said, float64(op.Clock)/1e6)
	}
	who := ""
	if op.Seat != 0 {
		who = fmt.Sprintf("%s in seat %d ", op.Who, op.Seat)
	}
	return fmt.Sprintf("%sthrough %s/%d: %s -> %s", who, op.Node, op.Process, what, result)
}

func (s Seen) String() string {
	if s.State == lease.Free {
		return s.Name + " is free"
	}
	state := [...]string{"free", "held", "in grace", "reserved"}[s.State]
	return fmt.Sprintf("%s is %s by %s under %d (%d live)", s.Name, state, s.Owner, s.Token, len(s.Live))
}

// stopWaiting records that the client stopped waiting for the answer.
func (r *recorder) stopWaiting(op *Op) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if op.GaveUp == 0 {
		op.GaveUp = r.order.Add(1)
	}
}
