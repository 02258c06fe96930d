package host

import (
	"context"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/chat/fanout"
)

// Cluster is the node that sessions run on. Its methods are safe for concurrent use. Package propose has the errors
// of Propose and of a Seat.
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
	Feed() fanout.Feed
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
