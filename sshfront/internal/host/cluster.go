package host

import (
	"context"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/lang"
)

// The errors of a Seat and of Propose. Each error that they return is one of these by errors.Is.
var (
	// ErrUnsent means that the command was not applied and never will be.
	ErrUnsent error = lang.New("it was not sent")
	// ErrUnknown means that the command may or may not have been applied.
	ErrUnknown error = lang.New("it is not known whether it was done")
)

// Cluster is the node that sessions run on. Its methods are safe for concurrent use.
type Cluster interface {
	// Open returns a seat without a name for an identity that logged in with key. wake is
	// called when the answer of Holds or of Config.Health has changed, and when the user has read
	// further at another terminal. It must not block.
	Open(who id.Identity, key id.Fingerprint, wake func()) Seat
	// Propose proposes a command that belongs to no seat, and waits for its answer until ctx
	// ends.
	Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error)
	// View runs f on the newest applied state, under a read lock. f copies what it needs.
	View(f func(*fsm.State))
	// Feed returns the events that this node has applied.
	Feed() Feed
}

// Archive has all messages of the cluster, also those that the state has dropped.
type Archive = past.Archive

// Standing grades how well a node can serve its users.
type Standing byte

// Standings, from best to worst.
const (
	Serving  Standing = iota + 1 // commands are sent
	Waiting                      // there is no majority, and commands wait on this node
	ReadOnly                     // the lease may have ended, so that users can only read
	Lost                         // names may have new owners, so that sessions must end
	Starting                     // the node has not served yet
)

// Health is the present state of a node.
type Health struct {
	Standing Standing
	For      time.Duration // how long this has been its Standing
	Away     time.Duration // how long it has not been Serving
	Removed  bool          // an operator removed it from the cluster; it is Lost then
	Leader   string        // the name of the leader, or ""
}

// Feed is the events in their order, in a bounded ring.
type Feed interface {
	// Head returns the cursor after the newest event. Inside View it fits the state that
	// View shows.
	Head() uint64
	// Next returns up to limit events after a cursor, and the cursor after them. The caller
	// does not write to the events. skipped is how many events the ring has lost before them.
	Next(after uint64, limit int) (events []turn.Event, next uint64, skipped int)
	// Since returns the cursor after an event. It reports false if the ring may have lost events
	// that came after it.
	Since(e id.Event) (cursor uint64, whole bool)
	// Watch calls wake when there are more events, once for several of them. wake must not
	// block.
	Watch(wake func()) (stop func())
}

// Seat is a session as its node knows it. It has a name, or can ask for one.
type Seat interface {
	// From records the address of the user, before the first Take. Operators see it.
	From(address string)
	// ForCommand records that the seat is only for a command, so that other users do not see it join.
	// It is called before Take.
	ForCommand()
	// Take asks for a name, by Attach for the first one and by Claim for others. It waits for
	// the answer until ctx ends.
	Take(ctx context.Context, n lease.Nick) (fsm.Answer, error)
	// Do proposes the command that build makes of the seat's session and token. Commands keep
	// the order of the calls. done is called once, before Do returns or on a goroutine of the
	// node, and must not block.
	Do(build func(s id.Session, token id.Token) fsm.Command, done func(fsm.Answer, error))
	// Leave ends the seat. ctx only limits the wait for the answer. Nothing is proposed if Take
	// was never called.
	Leave(ctx context.Context, how fsm.Parting) (fsm.Answer, error)
	// Holds returns what the seat has now.
	Holds() Holding
	// Read records how far the user has read a place. It is cheap, because it is sent with a
	// renewal or with Leave. A position that the state would refuse is dropped.
	Read(place string, at id.Event)
}

// Holding is what a seat has. A node that has lost its incarnation attaches its seats again, each
// with a new session ID. If that was refused, Refused is the answer until a Take succeeds.
type Holding struct {
	Session  id.Session
	Token    id.Token
	Nick     lease.Nick
	Attached bool
	Refused  *fsm.Answer
}
