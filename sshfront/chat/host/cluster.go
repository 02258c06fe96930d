package host

import (
	"context"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
	"moniker/sshfront/text/lang"
)

// Every error from a Seat or from Propose matches one of these errors with errors.Is.
var (
	// ErrUnsent means that the command was not applied and never will be.
	ErrUnsent error = lang.New("it was not sent")
	// ErrUnknown means that the command may or may not have been applied.
	ErrUnknown error = lang.New("it is not known whether it was done")
)

// Cluster is the node that sessions run on. Its methods are safe for concurrent use.
type Cluster interface {
	// Open returns a seat without a nickname for an identity that logged in with the given key. The wake callback is
	// called when the result of Seat.Holds or Config.Health changes, and when the user's read position advances at
	// another terminal. It must not block.
	Open(who id.Identity, key id.Fingerprint, wake func()) Seat
	// Propose proposes a command that belongs to no seat, and waits for its answer until ctx
	// ends.
	Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error)
	// Read waits until this node has applied every write that was acknowledged before the call, or until ctx ends.
	Read(ctx context.Context) error
	// View runs f on the newest applied state, under a read lock. f must copy any data that it retains.
	View(f func(*fsm.State))
	// Feed returns the events that this node has applied.
	Feed() Feed
}

// HealthState says how well a node can serve its users.
type HealthState byte

// These are the health states, from best to worst.
const (
	Serving  HealthState = iota + 1 // commands are proposed normally
	Waiting                         // there is no majority, and commands wait on this node
	ReadOnly                        // the lease may have expired, so users can only read
	Lost                            // nicknames may have new owners, so sessions must end
	Starting                        // the node has not served yet
)

// Health describes the current health of a node.
type Health struct {
	State   HealthState
	For     time.Duration // time since the health state last changed
	Away    time.Duration // time since the node stopped serving
	Removed bool          // an operator removed the node from the cluster; the health state is then Lost
	Leader  string        // the name of the leader, or ""

	DiskStalled bool // the node does not serve because it waits for its disk
}

// Feed provides the applied events in order, from a bounded ring buffer.
type Feed interface {
	// Head returns the cursor after the newest event. When called inside View, the cursor is consistent with the
	// viewed state.
	Head() uint64
	// Next returns up to limit events after a cursor, and the cursor that follows them. The caller must not modify
	// the events. skipped is the number of preceding events that the ring has already dropped.
	Next(after uint64, limit int) (events []turn.Event, next uint64, skipped int)
	// Since returns the cursor that follows event e. It reports false if the ring buffer may have dropped events that
	// came after e.
	Since(e id.Event) (cursor uint64, complete bool)
	// Watch calls wake when new events are available. One call may cover several events. wake must not block.
	Watch(wake func()) (stop func())
}

// Seat is a node's local handle for a session. It holds a nickname or can claim one.
type Seat interface {
	// From records the user's network address, which operators can see. It must be called before the first Claim.
	From(address string)
	// ForCommand marks the seat as belonging to an exec command, so that its login is not announced. It must be
	// called before Claim.
	ForCommand()
	// Claim claims a nickname. It proposes fsm.Attach for the seat's first nickname and fsm.Claim for later ones, and
	// waits for the answer until ctx ends.
	Claim(ctx context.Context, n lease.Nick) (fsm.Answer, error)
	// Do calls build with the seat's session and fencing token, and proposes the resulting command. Commands are
	// proposed in call order. done is called once, either before Do returns or on a goroutine of the node, and must
	// not block.
	Do(build func(s id.Session, token id.Token) fsm.Command, done func(fsm.Answer, error))
	// Leave ends the seat. ctx only limits the wait for the answer. Nothing is proposed if Claim
	// was never called, or if the seat has ended already.
	Leave(ctx context.Context, how fsm.EndReason) (fsm.Answer, error)
	// Holds returns the seat's current session, nickname and fencing token.
	Holds() Holding
	// Read records the user's read position in a place. It is cheap, because the position is sent along with the next
	// lease renewal or with Leave. A position that the state would refuse is dropped.
	Read(place string, at id.Event)
}

// Holding describes the session and nickname of a seat. A node that has lost its incarnation reattaches its seats,
// each with a new session ID. If the cluster refuses to reattach the seat, the Refused field holds the refusal until
// a later claim succeeds.
type Holding struct {
	Session  id.Session
	Token    id.Token
	Nick     lease.Nick
	Attached bool
	Refused  *fsm.Answer
}
