package session

import (
	"context"
	"errors"
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/sshfront/chat"
	"moniker/sshfront/line"
	"moniker/sshfront/nick"
)

// login is how far the user has come in getting a name.
type login struct {
	naming    bool       // the user was asked for another name, and has none yet
	barred    bool       // the key was removed, so that only a code helps
	until     time.Time  // when the session ends unless the user has a name by then
	suggested string     // the name that an empty line takes
	asked     lease.Nick // that the cluster was asked for last
	before    visit
}

// visit is what was known of the user before the session took its name. Taking a name changes
// that.
type visit struct {
	known bool
	left  id.Wall // when they left; zero if they are still connected, as far as is known
	lost  bool    // they did not leave, but their node was lost
}

// begin asks the cluster for the name that the client logged in with.
func (s *Session) begin() {
	if !s.term.Dumb() {
		s.screen.above = append(s.screen.above, line.Begin...)
	}
	if why := s.client.excluded(); why != "" {
		s.putOut(why)
		return
	}
	if s.login.barred {
		s.bar()
	}
	s.prefs.load(s.client, &s.screen)
	if s.checkHealth(time.Now()); s.over != nil || s.login.barred {
		return
	}
	s.screen.measure()
	if s.carried.arrives() {
		s.login.before = s.client.lastVisit(s.still.was.Key)
		s.take(s.still.was)
		return
	}
	s.tryName(s.client.user)
}

// tryName asks the cluster for a name that was typed. An empty line takes the suggestion.
func (s *Session) tryName(typed string) {
	if typed == "" && s.login.naming {
		typed = s.login.suggested
	}
	if c, is := s.codeIn(typed); is {
		s.useCode(c)
		return
	}
	if s.login.barred {
		s.screen.refuse("Only a code helps here.")
		s.askAgain()
		return
	}
	var n lease.Nick
	var err error
	if s.host.View(func(st *fsm.State) { n, err = chat.NameFor(st, s.client.who, typed) }); err != nil {
		s.screen.refuse(chat.WhyNot(s.prefs.lang, err))
		s.ask(lease.Nick{})
		return
	}
	s.login.before = s.client.lastVisit(n.Key)
	s.take(n)
}

// lastVisit returns what is known of the user, who wants the name with this key.
func (c *Client) lastVisit(key string) visit {
	var v visit
	c.host.View(func(st *fsm.State) {
		p, known := st.People().Get(c.who)
		v.known = known
		heard := false
		silent := id.Duration(0) // of the session that was heard last
		for i, sid := range st.Lease().Of(c.who) {
			d := chat.Silence(st, sid)
			heard = heard || d == 0
			if i == 0 || d < silent {
				silent = d
			}
		}
		switch {
		case len(st.Lease().Of(c.who)) == 0:
			v.left, v.lost = p.Wall, lostBy(st, c.who, key)
		case !heard: // their sessions are on nodes that are gone
			v.left, v.lost = st.Clock()-id.Wall(silent), true
		}
	})
	return v
}

// lostBy reports whether a name has no session because its node was lost, and not because its
// owner left.
func lostBy(st *fsm.State, owner id.Identity, key string) bool {
	n := st.Lease().Name(key)
	path := st.OwnerLog().Of(key)
	if n.Owner != owner || n.State != lease.Grace {
		return false
	}
	for i := len(path) - 1; i >= 0; i-- {
		if e := path[i]; e.Kind == turn.Detached {
			return e.Why == turn.NodeExpired || e.Why == turn.NodeReplaced || e.Why == turn.NodeExited || e.Why == turn.NodeRemoved
		}
	}
	return false
}

// take asks the cluster for a name. No other command is sent until the answer has come.
func (s *Session) take(n lease.Nick) {
	s.login.asked = n
	s.input.start("")
	ctx, cancel := s.host.commitContext(s.ch.Context)
	seat := s.seat
	s.input.tasks.Go(func() {
		defer cancel()
		a, err := seat.Take(ctx, n)
		s.inbox.post(func() {
			if seat == s.seat { // else a code has given the session another identity, which asks anew
				s.named(n, a, err)
			}
		})
	})
}

// named acts on the answer of take.
func (s *Session) named(n lease.Nick, a fsm.Answer, err error) {
	s.done()
	back := s.still.phase == returning
	if back && err == nil && a.Code != fsm.OK {
		s.still = standstill{} // the session goes on as after a login
		s.carried.loses()
	}
	switch first := s.me.Key == ""; {
	case err != nil && s.carried.arrives():
		s.finish(unsure)
	case err != nil && back:
		s.still.retry = time.Now().Add(comeBackPause)
	case err != nil && first:
		s.finish(s.nameless(!errors.Is(err, ErrUnsent)))
	case err != nil:
		s.screen.refuse("Not done: " + n.Display + " " + unanswered(err))
	case a.Code == fsm.OK && first:
		s.me = s.client.spelling(n)
		s.sid = s.seat.Holds().Session
		s.login.naming, s.login.until = false, time.Time{}
		if !back || !s.carried.arrives() && !s.client.stillThere(s.view.place) {
			s.view.where = inRoom(s.client.firstRoom(s.screen.plain()))
		}
		s.log("joined")
		s.host.counts.begun.Add(1)
		s.adoptBareKey()
		s.terminals.returned(s.login.before.lost && !back)
		if back {
			s.resume()
		} else {
			s.welcome()
		}
		s.idle.typed = time.Now()
		s.checkIdle(s.idle.typed)
		s.offer()
	case a.Code == fsm.OK:
		s.log("changed name", "to", n.Display)
		s.setName(n)
	case a.Code == fsm.NotByKey: // the key has another owner, and this node has learned it only now
		s.become()
	case a.Code == fsm.KeyDenied:
		s.bar()
	case first:
		s.turnedAway(n, a)
	default:
		s.screen.refuse(s.reasons().nameRefused(n, a))
	}
	if err == nil && a.Code != fsm.OK {
		s.host.counts.namesRefused.Add(1)
		s.log("name refused", "wanted", n.Display, "because", a.Code)
	}
}

// ask asks the user for another name than wanted. A session without a terminal ends instead.
func (s *Session) ask(wanted lease.Nick) {
	if s.screen.plain() {
		s.finish(noName)
		return
	}
	s.input.keepTyped()
	if !s.login.naming {
		s.login.naming = true
		s.login.until = time.Now().Add(s.host.Limits.Login)
	}
	if s.login.barred {
		s.prompt()
		return
	}
	if own := s.client.ownName(wanted.Key); own != "" {
		s.login.suggested = own
	} else if wanted.Key != "" { // else the last suggestion stands
		s.login.suggested = ""
		if n, ok := nick.Suggest(nick.Name(wanted), s.client.isTaken); ok {
			s.login.suggested = n.Display
		}
	}
	s.prompt()
}

// ownName returns the name to suggest to a user who owns the wanted name, or who may not have
// more names. It returns "" for other users.
func (c *Client) ownName(wanted string) string {
	own := ""
	c.host.View(func(st *fsm.State) {
		owned := st.Lease().Owned(c.who)
		switch {
		case slices.Contains(owned, wanted):
			own = st.Lease().Name(wanted).Display
		case int64(len(owned)) >= st.Settings().Get(setting.LimitNames):
			own = st.Lease().Name(owned[0]).Display
		}
	})
	return own
}

// ownsName reports whether the user has a name.
func (c *Client) ownsName() (owns bool) {
	c.host.View(func(st *fsm.State) { owns = len(st.Lease().Owned(c.who)) > 0 })
	return owns
}

// isTaken reports whether another user has n, or a name that looks like it.
func (c *Client) isTaken(n nick.Name) bool {
	taken := false
	c.host.View(func(st *fsm.State) { _, taken = st.Lease().Rival(lease.Nick(n), c.who) })
	return taken
}

// checkSeat follows the seat: the node may have lost and regained its lease, or an operator may
// have renamed the user.
func (s *Session) checkSeat() {
	if s.me.Key == "" || s.over != nil {
		return
	}
	h := s.seat.Holds()
	if h.Attached {
		s.renewed(h.Session)
		switch {
		case h.Nick.Key == s.me.Key:
		case s.input.busy: // it may be the /nick under way
			s.input.seatMoved = true
		default: // a /nick was answered late, or an operator did it
			s.setName(h.Nick)
		}
		return
	}
	if h.Refused == nil {
		return
	}
	switch {
	case s.input.busy: // the answer comes first
		s.input.seatMoved = true
		return
	case h.Refused.Code == fsm.NoSession && s.endedMeanwhile():
		return
	case h.Refused.Code == fsm.NotByKey:
		s.become()
		return
	case h.Refused.Code == fsm.KeyDenied:
		s.bar()
		return
	}
	was := s.me
	s.loseName()
	s.login.before = s.client.lastVisit(was.Key)
	s.turnedAway(was, *h.Refused)
}

// loseName notes that the session has lost its name. Nothing of the feed is shown until it has
// one again.
func (s *Session) loseName() {
	s.input.setAside(s.view.title())
	s.me, s.view.live = lease.Nick{}, false
}

// turnedAway says why the user did not get a name. It asks for another one, or ends the session
// if the user may not log in at all.
func (s *Session) turnedAway(wanted lease.Nick, a fsm.Answer) {
	switch a.Code {
	case fsm.Barred, fsm.NotAllowed:
		s.putOut(s.reasons().refused(a))
	case fsm.Unregistered:
		s.putOut(s.client.notRegistered())
	case fsm.Unwanted: // nor should the suggestion contain the name
		s.login.suggested = ""
		s.screen.refuse(s.reasons().nameRefused(wanted, a))
		s.ask(lease.Nick{})
	case fsm.NoSession: // it is not known any more what ended it, and the name may still be theirs
		s.screen.refuse("Your session has ended while " + s.host.NodeName + " was behind the other nodes.")
		s.ask(wanted)
	case fsm.Full, fsm.TooMany:
		if why := s.reasons().nameRefused(wanted, a); s.client.ownsName() {
			s.screen.refuse(why)
			s.ask(wanted)
		} else {
			s.putOut(why) // the cluster would refuse any other name, too
		}
	default:
		s.screen.refuse(s.reasons().nameRefused(wanted, a))
		s.ask(wanted)
	}
}

// setName notes which name the session has, and how it is spelled.
func (s *Session) setName(n lease.Nick) {
	if n = s.client.spelling(n); n != s.me {
		s.me = n
		s.prompt()
	}
}

// spelling returns a name of the user as all others see it. A user who logs in as ALICE is
// still alice, because only /nick changes the spelling.
func (c *Client) spelling(n lease.Nick) lease.Nick {
	c.host.View(func(st *fsm.State) {
		if is := st.Lease().Name(n.Key); is.Owner == c.who {
			n = is.Nick
		}
	})
	return n
}

// unanswered says what an error of a Seat means, behind the thing that was asked for.
func unanswered(err error) string {
	if errors.Is(err, ErrUnsent) {
		return "was not asked for; nothing was changed."
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrUnknown) {
		return "was asked for, and nobody has answered yet."
	}
	return "was not answered."
}
