package year

import (
	"fmt"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
)

const (
	grace        = 10 * id.Minute
	registration = 90 * id.Day
	late         = 2 * id.Second // how long after its time a grace or a registration may end
)

// name is what the events so far say about a name.
type name struct {
	owner      id.Identity
	token      id.Token
	registered bool
	reserved   bool
	sessions   map[id.Session]bool
	lost       id.Time // when its last session ended
	since      id.Time // when it was reserved
}

// period is the time from an index on, in which a name has one owner or none.
type period struct {
	from  id.Index
	owner id.Identity
}

// names follows the ownership of names through the events. It knows the laws and not how the
// state machine keeps them.
type names struct {
	all     map[string]*name
	down    map[id.Incarnation]id.Time // ended incarnations
	last    id.Token
	periods map[string][]period
	broken  []string
}

// follow reads events in the order of the log, with the epochs between them.
func follow(events []turn.Event, epochs ...epoch) *names {
	n := &names{all: map[string]*name{}, down: map[id.Incarnation]id.Time{}, periods: map[string][]period{}}
	for _, e := range events {
		for len(epochs) > 0 && epochs[0].first <= e.ID.Index {
			n.begin(epochs[0])
			epochs = epochs[1:]
		}
		switch {
		case e.Kind == turn.NodeDown:
			n.down[e.Session.Incarnation] = e.At
		case e.OfOwnership():
			n.apply(e)
		}
	}
	for _, e := range epochs {
		n.begin(e)
	}
	return n
}

// begin goes on with the names of a new epoch. They have the owners that they had, and no
// sessions. Those that were not reserved have new tokens. Graces and registrations begin anew.
func (n *names) begin(e epoch) {
	last := max(n.last, e.last)
	granted := map[id.Token]bool{}
	for _, s := range e.names {
		was := n.all[s.Nick.Key]
		if was == nil || was.owner != s.Owner || was.registered != s.Registered || was.reserved != (s.State == lease.Reserved) {
			n.broken = append(n.broken, fmt.Sprintf("a new epoch has %+v, and it was %+v", s, was))
			continue
		}
		clear(was.sessions)
		full := grace
		if was.reserved {
			full = registration
		}
		was.lost = s.Until.Add(-full)
		was.since = was.lost
		if !was.reserved {
			was.token = s.Token
		}
		if was.lost < e.at || (!was.reserved && (s.Token <= last || granted[s.Token])) || was.token != s.Token {
			n.broken = append(n.broken, fmt.Sprintf("a new epoch has %+v, its time was %v, and the last token %d", s, e.at, last))
		}
		granted[s.Token] = true
		n.last = max(n.last, s.Token)
	}
	if len(e.names) != len(n.all) {
		n.broken = append(n.broken, fmt.Sprintf("a new epoch has %d names of %d", len(e.names), len(n.all)))
	}
}

func (n *names) apply(e turn.Event) {
	was := n.all[e.Key]
	if e.Kind == turn.Granted {
		n.grant(e, was)
		return
	}
	if was == nil {
		n.report(e, "the name is free")
		return
	}
	if was.owner != e.Identity || was.token != e.Token {
		n.report(e, "it is %s's under token %d", was.owner, was.token)
	}
	switch e.Kind {
	case turn.Attached:
		if was.reserved {
			n.report(e, "it was reserved, and has no new token")
		}
		was.sessions[e.Session] = true
	case turn.Detached:
		if !was.sessions[e.Session] {
			n.report(e, "the session is not on it")
		}
		delete(was.sessions, e.Session)
		end, down := n.down[e.Session.Incarnation]
		if !down {
			end = e.At
		}
		was.lost = max(was.lost, end)
	case turn.Registered, turn.NotRegistered:
		was.registered = e.Kind == turn.Registered
	case turn.Graced, turn.Reserved, turn.Freed:
		n.leave(e, was)
	}
}

// grant gives a name to a user under a new token.
func (n *names) grant(e turn.Event, was *name) {
	if was != nil && (was.owner != e.Identity || !was.reserved) {
		n.report(e, "it is %s's", was.owner)
	}
	if e.Token <= n.last {
		n.report(e, "token %d was granted before", n.last)
	}
	n.last = max(n.last, e.Token)
	n.all[e.Key] = &name{
		owner: e.Identity, token: e.Token, registered: was != nil && was.registered,
		sessions: map[id.Session]bool{e.Session: true},
	}
	n.periods[e.Key] = append(n.periods[e.Key], period{e.ID.Index, e.Identity})
}

// leave checks what becomes of a name without sessions.
func (n *names) leave(e turn.Event, was *name) {
	if len(was.sessions) > 0 {
		n.report(e, "it has %d sessions", len(was.sessions))
	}
	switch e.Why {
	case turn.GraceOver:
		n.onTime(e, was.lost.Add(grace))
		if was.registered != (e.Kind == turn.Reserved) {
			n.report(e, "registered: %v", was.registered)
		}
	case turn.Unused:
		n.onTime(e, was.since.Add(registration))
	}
	switch e.Kind {
	case turn.Reserved:
		was.reserved, was.since = true, e.At
	case turn.Freed:
		delete(n.all, e.Key)
		n.periods[e.Key] = append(n.periods[e.Key], period{e.ID.Index, ""})
	}
}

// onTime reports an event that came before its time or much later.
func (n *names) onTime(e turn.Event, due id.Time) {
	if e.At < due || e.At > due.Add(late) {
		n.report(e, "it was due at %v", due)
	}
}

func (n *names) report(e turn.Event, format string, args ...any) {
	n.broken = append(n.broken, fmt.Sprintf("%+v: %s", e, fmt.Sprintf(format, args...)))
}

// anothers reports whether a name was another user's at some index between two.
func (n *names) anothers(key string, who id.Identity, from, to id.Index) bool {
	var owner id.Identity
	for _, p := range n.periods[key] {
		if p.from > from && owner != "" && owner != who {
			return true
		}
		if p.from > to {
			return false
		}
		owner = p.owner
	}
	return owner != "" && owner != who
}

// compare returns how the names in a state differ from what the events say.
func (n *names) compare(state []lease.Status) (broken []string) {
	for _, s := range state {
		was := n.all[s.Nick.Key]
		if was == nil || was.owner != s.Owner || was.token != s.Token || was.registered != s.Registered ||
			was.reserved != (s.State == lease.Reserved) {
			broken = append(broken, fmt.Sprintf("the state has %+v, and the events say %+v", s, was))
		}
	}
	if len(state) != len(n.all) {
		broken = append(broken, fmt.Sprintf("the state has %d names, and the events %d", len(state), len(n.all)))
	}
	return broken
}
