package fsm

import (
	"slices"
	"strings"

	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/fsm/users"
	"moniker/fsm/wire"
)

// ComingText is the text of the emote that a tap posts.
const ComingText = "is coming"

// IsComing reports whether a message says that its author is coming, whether it was tapped or typed.
func IsComing(m *history.Message) bool { return m.Emote && m.Text == ComingText }

// Tap posts ComingText for a user who has tapped the button in the push of a call. It is the only message without a
// session, and it is no login. The user's push topic takes the place of the fencing token, so a tap changes nothing once
// that topic is replaced or exposed. Any number of nodes may propose a tap, and it posts once.
//
// The proposer has checked that Call is a call in Place, because the state may no longer have that message.
type Tap struct {
	Who   id.Identity
	Topic string // the push topic to which the button was sent
	Place string // a room or a conversation
	Call  id.Event
}

// Kind implements Command.
func (Tap) Kind() Kind { return KindTap }

func (c Tap) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Who, lease.MaxIdentity)
	wire.String(x, &c.Topic, maxShortString)
	wire.String(x, &c.Place, maxPlace)
	c.Call.Serialize(x)
	return c
}

func (c Tap) run(t *tx) Answer {
	e, a := t.eventOfTap(c)
	switch {
	case a.Code != OK, t.HasTapped(c.Who, c.Call):
		return a
	case t.isComingAfterCall(c): // The tap needs no message of its own, but HasTapped must know it.
		t.recordKeyedPost(c.Who, users.KeyedPost{ID: tapKey(c.Call)})
		return a
	}
	return okWithEvent(t.appendMessage(e, tapKey(c.Call)))
}

// MayTap reports whether the state accepts a tap. An accepted tap changes nothing if HasTapped is true.
func (s *State) MayTap(c Tap) bool {
	_, a := s.eventOfTap(c)
	return a.Code == OK
}

// eventOfTap returns the message that a tap posts, or a refusal. Slow mode and a read-only room do not stop a tap,
// because a user who may write there has asked for an answer.
func (s *State) eventOfTap(c Tap) (e turn.Event, _ Answer) {
	if a, newer := RefuseNewer(c, s.meta.level); newer {
		return e, a
	}
	prefs := s.profiles.OfUser(c.Who)
	author, hasNick := s.nickOfAbsent(c.Who)
	span, _ := s.Readable(c.Who, c.Place)
	var denial Answer
	switch {
	case c.Topic == "", c.Topic != prefs.PushTopic, prefs.PushTopicExposed, !hasNick:
		return e, refuse(Fenced)
	case !s.MayLogIn(c.Who), s.LoginsSuspended():
		return e, refuse(NotAllowed)
	case !s.canRead(c.Who, c.Place):
		return e, refuse(NotInRoom)
	case !c.Call.After(span.After): // the call was in an earlier room of that name
		return e, refuse(NotThere)
	case s.isPostingDenied(c.Place, c.Who, &denial) && denial.Code != ReadOnly:
		return e, denial
	}
	e = turn.Event{
		Kind: turn.Said, Emote: true, Identity: c.Who, Token: author.Token,
		Key: author.Key, Nick: author.Display, Text: ComingText, Place: c.Place,
	}
	if one, other, direct := room.Partners(c.Place); direct {
		if other == c.Who {
			other = one
		}
		caller, hasNick := s.nickOfAbsent(other)
		if !hasNick {
			return e, refuse(NoSuchNick)
		}
		e.To = other
		e.ToNick = caller.Display
	}
	return e, Answer{Code: OK}
}

// nickOfAbsent returns the nickname for a user who acts or is addressed without a session. Of the nicknames that the
// user owns, it prefers the team nickname, and then the one that was used last.
func (s *State) nickOfAbsent(who id.Identity) (best lease.Ownership, found bool) {
	if name, ofTeam := s.TeamNick(who); ofTeam {
		return s.lease.Row(name.Key), true
	}
	user, _ := s.users.Get(who)
	for _, key := range s.lease.Owned(who) {
		if n := s.lease.Row(key); !found || n.Display == user.Nick {
			best = n
			found = true
		}
	}
	return best, found
}

// HasTapped reports whether the state remembers a tap of a user for exactly this call.
func (s *State) HasTapped(who id.Identity, call id.Event) bool {
	return slices.Contains(s.TappedCalls(who), call)
}

// TappedCalls returns the calls of a user's accepted taps. The state knows a tap for as long as it keeps its idempotency
// key, even if its message was edited, deleted or evicted.
func (s *State) TappedCalls(who id.Identity) (calls []id.Event) {
	user, _ := s.users.Get(who)
	for _, post := range user.KeyedPosts {
		if call, isTap := parseTapKey(post.ID); isTap {
			calls = append(calls, call)
		}
	}
	return calls
}

// isComingAfterCall reports whether the user's ComingText follows the call of a tap among the messages in memory.
func (s *State) isComingAfterCall(c Tap) bool {
	later := s.history.After(c.Place, c.Call)
	for i := range later {
		if later[i].From == c.Who && IsComing(&later[i]) {
			return true
		}
	}
	return false
}

const tapKeyPrefix = "tap "

// tapKey returns the idempotency key of the tap for a call.
func tapKey(call id.Event) string {
	e := wire.NewEncoder([]byte(tapKeyPrefix))
	call.Serialize(e.Coder())
	return string(e.Bytes())
}

func parseTapKey(key string) (call id.Event, isTap bool) {
	rest, isTap := strings.CutPrefix(key, tapKeyPrefix)
	if !isTap {
		return call, false
	}
	d := wire.NewDecoder([]byte(rest))
	call.Serialize(d.Coder())
	return call, d.Done() == nil
}
