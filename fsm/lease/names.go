package lease

import (
	"cmp"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
)

// Attachment is a session with the name to put it on. The session's incarnation must be
// live, and Rival must have found nobody.
type Attachment struct {
	Session  id.Session
	Identity id.Identity
	By       id.Fingerprint // the key that authenticated; empty: the identity's first key
	Nick     Nick
	Command  bool    // the session is only for a command
	For      Purpose // stored with the session
}

// Attach adds a session and puts it on a name. A name that the identity has keeps its
// token; a free name is granted under a new one. Attach returns the token and the event
// that reports it.
func (t *Table) Attach(tn *turn.Turn, seat Attachment) (id.Token, id.Event) {
	s := Session{
		ID: seat.Session, Identity: seat.Identity, Nick: seat.Nick.Key,
		Since: tn.Now, Wall: tn.Wall, Heard: tn.Now, By: seat.By, For: seat.For,
	}
	if s.For != ForUnknown {
		s.Began = tn.Index
	}
	t.putSession(tn, s)
	if s.For != ForUnknown {
		s.codePurpose(tn.Journal.Put(table.Purposes))
		s.codeBegan(tn.Journal.Put(table.SessionsBegan))
	}
	return t.join(tn, seat, turn.Attached, turn.WasFree)
}

// Move moves a session to another name. If it was the last session on the old name, that
// name is in grace; if free is set, it is free, or reserved if it is registered. Moving to the name that the session is on
// changes how the name is written: alice becomes Alice, under the same token.
func (t *Table) Move(tn *turn.Turn, s Session, to Nick, keep Keep, free bool) (id.Token, id.Event) {
	if s.Nick == to.Key {
		return t.respell(tn, s, to, turn.Nick, "")
	}
	return t.move(tn, s, to, departure{free: free, keep: keep, from: tn.Now, why: turn.Nick})
}

func (t *Table) move(tn *turn.Turn, s Session, to Nick, how departure) (id.Token, id.Event) {
	was, _ := t.names.Get(s.Nick)
	t.leave(tn, s, how)
	s.Nick, s.Heard = to.Key, tn.Now
	t.putSession(tn, s)
	token, _ := t.join(tn, Attachment{Session: s.ID, Identity: s.Identity, Nick: to}, turn.Attached, how.why)
	at := tn.Emit(turn.Event{
		Kind: turn.Renamed, Why: how.why, Identity: s.Identity, Session: s.ID,
		Key: to.Key, Nick: to.Display, Old: was.Display, Token: token, By: how.by,
	})
	return token, at
}

// Rename moves all sessions of a held name to another name on behalf of an operator. The
// old name is free. A registration moves to the new name.
func (t *Table) Rename(tn *turn.Turn, was Status, to Nick, keep Keep, by id.Identity) (token id.Token, at id.Event) {
	if was.Nick.Key == to.Key {
		s, _ := t.sessions.Get(was.Live[0])
		return t.respell(tn, s, to, turn.Moved, by)
	}
	if n := was.Name; n.Registered {
		n.Registered = false
		t.putName(tn, n)
	}
	for _, sid := range was.Live {
		s, _ := t.sessions.Get(sid)
		token, at = t.move(tn, s, to, departure{free: true, keep: keep, why: turn.Moved, by: by})
	}
	if was.Registered {
		t.Register(tn, to.Key, true, by)
	}
	return token, at
}

// Compare gives a name that has an owner the skeletons that a newer release has found for it. Rival
// must have found nobody for them.
func (t *Table) Compare(tn *turn.Turn, to Nick) {
	r, ok := t.names.Get(to.Key)
	if n := r.Name; ok && n.Display == to.Display && n.Skeletons != to.Skeletons {
		t.ix.removeName(n)
		n.Nick = to
		t.ix.addName(n)
		t.putName(tn, n)
	}
}

// respell changes how a name is written. Rival must have found nobody for the new
// skeletons.
func (t *Table) respell(tn *turn.Turn, s Session, to Nick, why turn.Why, by id.Identity) (id.Token, id.Event) {
	r, _ := t.names.Get(to.Key)
	n := r.Name
	if n.Nick == to {
		return n.Token, id.Event{}
	}
	e := turn.Event{
		Kind: turn.Renamed, Why: why, Identity: s.Identity, Session: s.ID,
		Key: to.Key, Nick: to.Display, Old: n.Display, Token: n.Token, By: by,
	}
	t.ix.removeName(n)
	n.Nick = to
	t.ix.addName(n)
	t.putName(tn, n)
	return n.Token, tn.Emit(e)
}

// join adds a session to the row of its new name.
func (t *Table) join(tn *turn.Turn, seat Attachment, joined turn.Kind, granted turn.Why) (id.Token, id.Event) {
	e := turn.Event{
		Kind: joined, Why: turn.ItsOwner, Identity: seat.Identity, Session: seat.Session,
		Node: t.node(seat.Session), Key: seat.Nick.Key,
	}
	r, ok := t.names.Get(seat.Nick.Key)
	n := r.Name
	switch {
	case !ok:
		n = t.grant(tn, Name{Nick: seat.Nick, Owner: seat.Identity})
		e.Kind, e.Why = turn.Granted, granted
	case n.ReservedUntil > 0:
		n = t.grant(tn, n)
		e.Kind, e.Why = turn.Granted, turn.WasReserved
	default:
		n = t.prune(tn, n)
	}
	if seat.Command {
		e.Why = turn.ForCommand
	}
	n.Sessions = insert(n.Sessions, seat.Session, id.Session.Compare)
	n.GraceUntil = 0
	t.putName(tn, n)
	e.Nick, e.Token = n.Display, n.Token
	return n.Token, tn.Emit(e)
}

// Expel ends all sessions on a name and frees it, even if it was registered. It returns
// the event that reports it, or false if the name is free. by is the operator, if why says
// so.
func (t *Table) Expel(tn *turn.Turn, key string, why turn.Why, by id.Identity) (id.Event, bool) {
	r, ok := t.names.Get(key)
	if !ok {
		return id.Event{}, false
	}
	n := t.prune(tn, r.Name)
	e := turn.Event{Why: why, Identity: n.Owner, Key: key, Nick: n.Display, Token: n.Token, By: by}
	for _, sid := range n.Sessions {
		s, _ := t.sessions.Get(sid)
		t.deleteSession(tn, s)
		e.Kind = turn.Detached
		e.Session = sid
		e.Node = t.node(sid)
		e.Command = s.For == ForCommand
		e.Began = s.Began
		tn.Emit(e)
	}
	t.deleteName(tn, n)
	e.Kind = turn.Freed
	e.Session = id.Session{}
	e.Node = ""
	e.Command = false
	e.Began = 0
	return tn.Emit(e), true
}

// grant returns the name under a new token.
func (t *Table) grant(tn *turn.Turn, n Name) Name {
	t.last++
	n.Token = t.last
	n.Since = tn.Now
	n.Wall = tn.Wall
	n.ReservedUntil = 0
	return n
}

// Keep says how long a name without sessions is kept for its owner.
type Keep struct {
	Grace    id.Duration
	Reserved id.Duration // for registered names: after the grace, or after /quit
}

// departure says how a session leaves its name.
type departure struct {
	free bool // without a grace, if it is the last session
	keep Keep
	from id.Time // the start of the grace
	why  turn.Why
	by   id.Identity // the operator, if why says so
}

// Release ends a session. If it was the last one, the name is free, or reserved if it is
// registered.
func (t *Table) Release(tn *turn.Turn, s Session, keep Keep, why turn.Why) id.Event {
	t.deleteSession(tn, s)
	return t.leave(tn, s, departure{free: true, keep: keep, why: why})
}

// Drop ends the sessions of an identity that came by a removed key. Names without sessions
// are in grace then.
func (t *Table) Drop(tn *turn.Turn, who id.Identity, by id.Fingerprint, keep Keep) {
	for _, sid := range t.Of(who) {
		if s, _ := t.sessions.Get(sid); s.Print() == by {
			t.Detach(tn, s, keep, turn.KeyGone)
		}
	}
}

// Detach ends a session. If it was the last one, the name is in grace.
func (t *Table) Detach(tn *turn.Turn, s Session, keep Keep, why turn.Why) id.Event {
	t.deleteSession(tn, s)
	return t.leave(tn, s, departure{keep: keep, from: tn.Now, why: why})
}

// Kick is Detach on behalf of an operator.
func (t *Table) Kick(tn *turn.Turn, s Session, keep Keep, why turn.Why, by id.Identity) id.Event {
	t.deleteSession(tn, s)
	return t.leave(tn, s, departure{keep: keep, from: tn.Now, why: why, by: by})
}

// leave removes a session from the row of its name. A guest's name is always free then.
func (t *Table) leave(tn *turn.Turn, s Session, how departure) id.Event {
	r, _ := t.names.Get(s.Nick)
	n := r.Name
	how.free = how.free || n.Owner.Guest()
	n.Sessions = remove(n.Sessions, s.ID, id.Session.Compare)
	e := turn.Event{
		Kind: turn.Detached, Why: how.why, Identity: n.Owner, Session: s.ID, Began: s.Began,
		Node: t.node(s.ID), Key: n.Nick.Key, Nick: n.Display, Token: n.Token, By: how.by, Command: s.For == ForCommand,
	}
	at := tn.Emit(e)
	live := slices.ContainsFunc(n.Sessions, func(s id.Session) bool { return t.Live(s.Incarnation) })
	if !live && t.Live(s.ID.Incarnation) {
		n = t.prune(tn, n)
	}
	if !live && !how.free {
		n.GraceUntil = max(n.GraceUntil, how.from.Add(how.keep.Grace))
	}
	if len(n.Sessions) > 0 {
		t.putName(tn, n)
		return at
	}
	e.Session, e.Command = id.Session{}, false
	e.Began = 0
	switch {
	case how.free && n.Registered:
		n.ReservedUntil = tn.Now.Add(how.keep.Reserved)
		t.putName(tn, n)
		e.Kind = turn.Reserved
	case how.free:
		t.deleteName(tn, n)
		e.Kind = turn.Freed
	default:
		t.putName(tn, n)
		e.Kind = turn.Graced
	}
	tn.Emit(e)
	return at
}

// prune removes sessions under ended incarnations from a name, before Tick does.
// GraceUntil keeps the grace that they earned. The caller must put the row.
func (t *Table) prune(tn *turn.Turn, n Name) Name {
	for _, sid := range n.Sessions {
		inc, _ := t.incarnations.Get(sid.Incarnation)
		if !inc.Ended {
			continue
		}
		s, ok := t.sessions.Get(sid)
		if ok {
			t.deleteSession(tn, s)
		}
		n.Sessions = remove(n.Sessions, sid, id.Session.Compare)
		n.GraceUntil = max(n.GraceUntil, inc.EndedAt.Add(inc.Grace))
		tn.Emit(turn.Event{
			Kind: turn.Detached, Why: inc.Why, Identity: n.Owner, Session: sid, Began: s.Began, Node: inc.Node,
			Key: n.Nick.Key, Nick: n.Display, Token: n.Token, Command: s.For == ForCommand,
		})
	}
	return n
}

// Touch records that a command came from the session.
func (t *Table) Touch(tn *turn.Turn, s Session) {
	s.Heard = tn.Now
	t.putSession(tn, s)
}

// WeakestFirst returns the live sessions of an identity, the one that was heard from longest ago
// first. A renewal of the node counts for all its sessions.
func (t *Table) WeakestFirst(who id.Identity) (all []Session) {
	for _, sid := range t.Of(who) {
		s, _ := t.sessions.Get(sid)
		all = append(all, s)
	}
	renewed := func(s Session) id.Time {
		inc, _ := t.incarnations.Get(s.ID.Incarnation)
		return inc.Renewed
	}
	slices.SortStableFunc(all, func(a, b Session) int {
		return cmp.Or(cmp.Compare(renewed(a), renewed(b)), cmp.Compare(a.Heard, b.Heard))
	})
	return all
}

// Present reports whether an identity has a live session that is not known to be a command.
func (t *Table) Present(who id.Identity) bool {
	return len(t.Connections(t.ix.sessionsOf[who])) > 0
}

// Connections returns those of some sessions that make their user Present. The result may share memory
// with sessions.
func (t *Table) Connections(sessions []id.Session) []id.Session {
	hidden := func(sid id.Session) bool {
		s, _ := t.sessions.Get(sid)
		return s.For == ForCommand || !t.Live(sid.Incarnation)
	}
	if !slices.ContainsFunc(sessions, hidden) {
		return sessions
	}
	return slices.DeleteFunc(slices.Clone(sessions), hidden)
}

func (t *Table) node(s id.Session) id.Node {
	i, _ := t.incarnations.Get(s.Incarnation)
	return i.Node
}
