package delivery

import (
	"sync/atomic"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/fanout"
)

// Session is what a Subscription asks about its session. Each answer may change, because a node reattaches a session
// after a lapse of its lease, and a terminal can switch to another user.
type Session interface {
	Recipient() Recipient
	SessionID() id.Session
	// HasEnded reports whether the session has not begun, or has ended and will not be reattached.
	HasEnded() bool
}

// Subscription keeps a session subscribed to the events that its user may read. Only one goroutine may use it.
type Subscription struct {
	Access Access // refreshed by RefreshAccess

	session    Session
	kind       clientkind.Kind
	view       func(func(*fsm.State))
	feed       fanout.Feed
	fanout     *fanout.Fanout
	subscriber *fanout.Subscriber
	lost       *atomic.Int64
	hasReader  bool   // a Reader exists, so messages wake the subscriber
	place      string // place that the session is viewing or following, see Reader.LookAt
}

// NewSubscription returns a subscription that begins at the first RefreshAccess. wake is called when there may be events
// for the session, and must not block. The events that the session misses are added to lost.
func NewSubscription(session Session, f *fanout.Fanout, wake func(), lost *atomic.Int64) *Subscription {
	to := session.Recipient()
	return &Subscription{session: session, kind: to.Kind, view: to.View, feed: to.Feed, fanout: f, subscriber: fanout.NewSubscriber(wake), lost: lost}
}

// RefreshAccess refreshes Access from the newest applied state, and subscribes the session to the events that it needs.
func (s *Subscription) RefreshAccess() {
	to, session := s.session.Recipient(), s.session.SessionID()
	s.view(func(st *fsm.State) { s.Access.load(st, to, session) })
	s.Access.lapsed = !s.Access.Live && !s.session.HasEnded()
	interest := fanout.Interest{Who: to.Who, Kind: s.kind, Place: s.place}
	if s.hasReader {
		interest.Rooms = s.Access.Rooms
	}
	s.fanout.Subscribe(s.subscriber, interest)
}

// IsAccessCurrent reports whether the session is live, and no event has followed the last check of its access.
func (s *Subscription) IsAccessCurrent() bool {
	return s.Access.Live && s.Access.cursor == s.feed.Head()
}

// Again schedules another call of the wake callback. A session uses it to yield while it still has unread events.
func (s *Subscription) Again() { s.fanout.Wake(s.subscriber) }

// Stop stops calls of the wake callback until RefreshAccess is called again.
func (s *Subscription) Stop() { s.fanout.Unsubscribe(s.subscriber) }
