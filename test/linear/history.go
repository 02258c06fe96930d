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
	"moniker/test/support/ledger"
)

// Kind is the kind of an operation.
type Kind byte

// Kinds of operations.
const (
	Claim     Kind = iota + 1 // claim a nickname with fsm.Attach or fsm.Claim
	Reattach                  // the seat reattached itself after its node's incarnation had changed
	Leave                     // leave the seat with fsm.Detach, or with fsm.Release if Op.Quit is set
	Post                      // post a message in the room
	StalePost                 // a post that must be refused, because its session or token is outdated
	Read                      // a linearizable read of all nicknames and the room
)

func (k Kind) String() string {
	return [...]string{"?", "take", "again", "leave", "post", "stale", "read"}[k]
}

// Outcome is the result of an operation as the client knows it.
type Outcome byte

// Outcomes.
const (
	Unknown Outcome = iota // the client got no result; the operation may take effect at any point until the cluster quiesces (History.Quiesced)
	OK
	Refused // definitely refused by the state machine
	Unsent  // definitely not executed, and never will be
)

func (o Outcome) String() string { return [...]string{"unknown", "ok", "refused", "unsent"}[o] }

// never is a sentinel sequence number and time for an event that does not happen.
const never = math.MaxInt64

// Op is one client operation. The Call and Return fields are sequence numbers that order its start and end relative
// to all other operations. The At and Done fields are the corresponding virtual times since the start of the
// recording.
type Op struct {
	ID           int
	ClientID     int // identifies the client in porcupine's visualization
	Kind         Kind
	Call, Return int64
	At, Done     time.Duration
	Abandoned    int64 // sequence number at which the client stopped waiting for a command that it had already submitted
	Outcome      Outcome
	Code         fsm.Code // the reason, if the operation was refused
	Err          string   // why the operation is unsent or unknown

	Seat             int // seat number, unique within the run; zero for a read
	Identity         id.Identity
	Node             string
	Process          int            // number of the node's process, starting at 1
	Inc              id.Incarnation // incarnation that executed the operation, if known
	Session          id.Session     // zero if unknown
	Name             string         // the nickname that the operation claims, posts under or releases
	PriorNicks       []string       // the nicknames that the seat may have held before a Claim or Leave operation
	PriorNickCertain bool           // whether PriorNicks has exactly one entry and the seat is known to have held that nickname; set only for claims
	Quit             bool
	Text             string
	Token            id.Token // fencing token that was granted or used for posting
	Event            id.Event // event ID of an accepted post
	ClusterTime      id.Time  // the node's cluster time when the operation returned or, for a read, the cluster time of the state that was read

	ObservedNicks []ObservedNick // all nicknames that a read returned, or the conflicting nickname of a refused claim
	Messages      []Message      // the room's in-memory messages; set only for reads
	MessageCount  int            // total number of messages in the room, up to the last message that was read; set only for reads
}

// ObservedNick is the state of a nickname as a client saw it.
type ObservedNick struct {
	Name         string
	State        lease.State
	Owner        id.Identity
	Token        id.Token
	Until        id.Time
	LiveSessions []id.Session
	LiveComplete bool // whether the LiveSessions field lists all live sessions
}

// Message is a chat message as a client saw it.
type Message struct {
	ID       id.Event
	Identity id.Identity
	Nick     string
	Text     string
}

// Outage is a period in which a node could send nothing.
type Outage struct {
	Node        string
	Process     int           // number of the newest affected process
	From, To    time.Duration // start and end of the outage; the end is math.MaxInt64 if the node crashed
	ClusterTime id.Time       // upper bound on the cluster time at the start of the outage
}

// Termination is an event that may end a node's incarnation before its lease expires. The event is a graceful stop,
// the node's removal, or the node's registration after a restart.
type Termination struct {
	Node    string
	Process int
	At      time.Duration
	Reason  string
}

// AppliedSegment is a contiguous sequence of the room's messages, in the order in which one process applied them.
type AppliedSegment struct {
	Node     string
	Process  int
	Messages []Message
}

// History is the complete record of a run.
type History struct {
	Seed          uint64
	TTL           time.Duration
	Grace         time.Duration
	Bursts        int // number of bursts in the plan
	Ops           []Op
	Outages       []Outage
	Terminations  []Termination
	Applied       []AppliedSegment
	Samples       []RaftSample
	Probes        []Probe
	StablePeriods []StablePeriod
	Recoveries    []Recovery
	StatusMisses  []FailureMissedByStatus
	Annotations   []Annotation  // starts and ends of faults
	Log           string        // combined log output of all nodes
	FinalRoom     []Message     // all messages that any process has applied
	Archives      ledger.Ledger // the archive writers' actions and the results of archive reads
	Incomplete    []string      // archives that did not become complete
	Quiesced      int64         // sequence number after which no operation with an unknown outcome can take effect
	QuiescedAt    time.Duration
	Complete      bool // the run was not aborted
	Activity      Activity
	Problems      []string // errors during the run, such as a node that did not recover or replicas that differ
}

// Annotation is a free-text entry in the history, such as the start of a fault.
type Annotation struct {
	At   time.Duration
	Call int64
	Text string
}

// recorder records operations from many goroutines.
type recorder struct {
	seq         atomic.Int64
	start       time.Time
	mu          sync.Mutex
	ops         []*Op
	annotations []Annotation
}

func newRecorder() *recorder { return &recorder{start: time.Now()} }

func (r *recorder) now() time.Duration { return time.Since(r.start) }

// begin records the invocation of an operation. Its outcome is unknown until recorder.end is called.
func (r *recorder) begin(op *Op) *Op {
	r.mu.Lock()
	op.ID = len(r.ops)
	r.ops = append(r.ops, op)
	op.At, op.Done, op.Return = r.now(), never, never
	op.Call = r.seq.Add(1)
	r.mu.Unlock()
	return op
}

// end records the return of an operation and calls fill to set its result. It does nothing if the operation has
// already returned.
func (r *recorder) end(op *Op, fill func(*Op)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if op.Return != never {
		return
	}
	op.Return = r.seq.Add(1)
	op.Done = r.now()
	fill(op)
}

func (r *recorder) annotate(format string, args ...any) {
	r.mu.Lock()
	r.annotations = append(r.annotations, Annotation{r.now(), r.seq.Add(1), fmt.Sprintf(format, args...)})
	r.mu.Unlock()
}

// snapshot returns a copy of the recorded operations and annotations.
func (r *recorder) snapshot() (ops []Op, notes []Annotation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, op := range r.ops {
		ops = append(ops, *op)
	}
	return ops, slices.Clone(r.annotations)
}

// Text returns the history in readable form, in the order of calls.
func (h *History) Text() string {
	type line struct {
		call int64
		text string
	}
	var lines []line
	for _, n := range h.Annotations {
		lines = append(lines, line{n.Call, fmt.Sprintf("%8.3fs  ---- %s", n.At.Seconds(), n.Text)})
	}
	for _, op := range h.Ops {
		lines = append(lines, line{op.Call, op.String()})
	}
	slices.SortFunc(lines, func(a, b line) int { return int(a.call - b.call) })
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d: %v\n\n", h.Seed, h.Activity)
	for _, l := range lines {
		b.WriteString(l.text + "\n")
	}
	b.WriteString("\nthe room in the end:\n")
	for i, l := range h.FinalRoom {
		fmt.Fprintf(&b, "%5d  %d.%d  %s as %s: %s\n", i, l.ID.Index, l.ID.Sub, l.Identity, l.Nick, l.Text)
	}
	b.WriteString("\nthe acts of the writers, between indexes of the log:\n")
	for _, a := range h.Archives.Ops {
		fmt.Fprintf(&b, "%v: %s\n", &a, cmp.Or(a.Outcome, "unknown"))
	}
	return b.String()
}

func (op Op) String() string {
	end := "        ..."
	if op.Return != never {
		end = fmt.Sprintf("%d at %.3fs", op.Return, op.Done.Seconds())
	}
	return fmt.Sprintf("%8.3fs  #%d [%d, %s]  %s", op.At.Seconds(), op.ID, op.Call, end, op.summary())
}

// summary describes the operation without its times.
func (op Op) summary() string {
	what := op.Kind.String()
	switch op.Kind {
	case Claim, Reattach:
		what += " " + op.Name
		if len(op.PriorNicks) > 0 {
			what += " from " + strings.Join(op.PriorNicks, "|")
		}
	case Leave:
		if op.Quit {
			what = "quit"
		}
		what += " " + strings.Join(op.PriorNicks, "|")
	case Post, StalePost:
		what += fmt.Sprintf(" %q for %s under %d", op.Text, op.Name, op.Token)
	}
	result := op.Outcome.String()
	switch {
	case op.Outcome == Refused:
		result += fmt.Sprintf(" with code %d", op.Code)
	case op.Outcome == OK && (op.Kind == Claim || op.Kind == Reattach):
		result += fmt.Sprintf(", token %d", op.Token)
	case op.Outcome == OK && op.Kind == Post:
		result += fmt.Sprintf(", event %d.%d", op.Event.Index, op.Event.Sub)
	case op.Err != "":
		result += " (" + op.Err + ")"
	}
	for _, s := range op.ObservedNicks {
		result += fmt.Sprintf("; %s", s)
	}
	if op.Kind == Read {
		result += fmt.Sprintf("; %d lines; cluster time %.3fs", op.MessageCount, float64(op.ClusterTime)/1e6)
	}
	who := ""
	if op.Seat != 0 {
		who = fmt.Sprintf("%s in seat %d ", op.Identity, op.Seat)
	}
	return fmt.Sprintf("%sthrough %s/%d: %s -> %s", who, op.Node, op.Process, what, result)
}

func (n ObservedNick) String() string {
	if n.State == lease.Free {
		return n.Name + " is free"
	}
	state := [...]string{"free", "held", "in grace", "reserved"}[n.State]
	return fmt.Sprintf("%s is %s by %s under %d (%d live)", n.Name, state, n.Owner, n.Token, len(n.LiveSessions))
}

// markAbandoned records that the client stopped waiting for the answer.
func (r *recorder) markAbandoned(op *Op) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if op.Abandoned == 0 {
		op.Abandoned = r.seq.Add(1)
	}
}
