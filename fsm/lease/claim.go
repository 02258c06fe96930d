package lease

import (
	"cmp"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
)

// Attachment describes a session's claim on a nickname. The session's incarnation must be live, and the caller must
// have checked for conflicts with Table.Conflict.
type Attachment struct {
	Session  id.Session
	Identity id.Identity
	By       id.Fingerprint // the key that authenticated; empty means the identity's first key
	Nick     Nick
	Command  bool    // the session only runs an exec command
	For      Purpose // the kind of client, which is stored with the session
}

// Attach adds a session and grants its claim on a nickname. A nickname that is held or in its grace period retains
// its fencing token. A free or reserved nickname gets a new token. Attach returns the token and the emitted event.
func (t *Table) Attach(tn *turn.Turn, claim Attachment) (id.Token, id.Event) {
	s := Session{
		ID: claim.Session, Identity: claim.Identity, Nick: claim.Nick.Key,
		Since: tn.Now, Wall: tn.Wall, Heard: tn.Now, By: claim.By, For: claim.For,
	}
	if s.For != ForUnknown {
		s.Began = tn.Index
	}
	t.putSession(tn, s)
	if s.For != ForUnknown {
		s.serializePurpose(tn.Journal.Put(table.Purposes))
		s.serializeAttachIndex(tn.Journal.Put(table.SessionsBegan))
	}
	return t.claimNick(tn, claim, turn.Attached, turn.WasFree)
}

// Move releases a session's nickname and claims another. If no other session holds the old nickname, the old nickname
// enters its grace period. If skipGrace is true, it becomes free at once, or reserved if it is registered. If both
// nicknames have the same normalised key (alice and Alice), only the spelling changes and the fencing token stays the
// same.
func (t *Table) Move(tn *turn.Turn, s Session, to Nick, keep Keep, skipGrace bool) (id.Token, id.Event) {
	if s.Nick == to.Key {
		return t.changeSpelling(tn, s, to, turn.Nick, "")
	}
	return t.changeSessionNick(tn, s, to, releaseOptions{skipGrace: skipGrace, periods: keep, graceStart: tn.Now, reason: turn.Nick})
}

func (t *Table) changeSessionNick(tn *turn.Turn, s Session, to Nick, opts releaseOptions) (id.Token, id.Event) {
	old, _ := t.names.Get(s.Nick)
	t.releaseClaim(tn, s, opts)
	s.Nick, s.Heard = to.Key, tn.Now
	t.putSession(tn, s)
	token, _ := t.claimNick(tn, Attachment{Session: s.ID, Identity: s.Identity, Nick: to}, turn.Attached, opts.reason)
	at := tn.Emit(turn.Event{
		Kind: turn.Renamed, Cause: opts.reason, Identity: s.Identity, Session: s.ID,
		Key: to.Key, Nick: to.Display, Old: old.Display, Token: token, By: opts.by,
	})
	return token, at
}

// Rename moves all sessions of a held nickname to another nickname on behalf of an operator. The old nickname is
// released without a grace period, and its registration, if any, moves to the new nickname.
func (t *Table) Rename(tn *turn.Turn, old Status, to Nick, keep Keep, by id.Identity) (token id.Token, at id.Event) {
	if old.Nick.Key == to.Key {
		s, _ := t.sessions.Get(old.Live[0])
		return t.changeSpelling(tn, s, to, turn.Moved, by)
	}
	if n := old.Ownership; n.Registered {
		n.Registered = false
		t.putName(tn, n)
	}
	for _, sid := range old.Live {
		s, _ := t.sessions.Get(sid)
		token, at = t.changeSessionNick(tn, s, to, releaseOptions{skipGrace: true, periods: keep, reason: turn.Moved, by: by})
	}
	if old.Registered {
		t.Register(tn, to.Key, true, by)
	}
	return token, at
}

// Compare replaces the stored look-alike skeletons of an owned nickname with the skeletons of to, which a newer
// release has computed. The caller must have checked the new skeletons for conflicts with Table.Conflict.
func (t *Table) Compare(tn *turn.Turn, to Nick) {
	r, ok := t.names.Get(to.Key)
	if n := r.Ownership; ok && n.Display == to.Display && n.Skeletons != to.Skeletons {
		t.ix.removeName(n)
		n.Nick = to
		t.ix.addName(n)
		t.putName(tn, n)
	}
}

// changeSpelling changes the display form and skeletons of a nickname, but not its key or token. The caller must have
// checked the new skeletons for conflicts with Table.Conflict.
func (t *Table) changeSpelling(tn *turn.Turn, s Session, to Nick, reason turn.Cause, by id.Identity) (id.Token, id.Event) {
	r, _ := t.names.Get(to.Key)
	n := r.Ownership
	if n.Nick == to {
		return n.Token, id.Event{}
	}
	e := turn.Event{
		Kind: turn.Renamed, Cause: reason, Identity: s.Identity, Session: s.ID,
		Key: to.Key, Nick: to.Display, Old: n.Display, Token: n.Token, By: by,
	}
	t.ix.removeName(n)
	n.Nick = to
	t.ix.addName(n)
	t.putName(tn, n)
	return n.Token, tn.Emit(e)
}

// claimNick adds a session to the row of the nickname that it claims. It grants a new fencing token if the nickname
// was free or reserved.
func (t *Table) claimNick(tn *turn.Turn, claim Attachment, kind turn.Kind, grantReason turn.Cause) (id.Token, id.Event) {
	e := turn.Event{
		Kind: kind, Cause: turn.ItsOwner, Identity: claim.Identity, Session: claim.Session,
		Node: t.sessionNode(claim.Session), Key: claim.Nick.Key,
	}
	r, ok := t.names.Get(claim.Nick.Key)
	n := r.Ownership
	switch {
	case !ok:
		n = t.grantFencingToken(tn, Ownership{Nick: claim.Nick, Owner: claim.Identity})
		e.Kind, e.Cause = turn.Granted, grantReason
	case n.ReservedUntil > 0:
		n = t.grantFencingToken(tn, n)
		e.Kind, e.Cause = turn.Granted, turn.WasReserved
	default:
		n = t.pruneEndedSessions(tn, n)
	}
	if claim.Command {
		e.Cause = turn.ForCommand
	}
	n.Sessions = insertSorted(n.Sessions, claim.Session, id.Session.Compare)
	n.GraceUntil = 0
	t.putName(tn, n)
	e.Nick, e.Token = n.Display, n.Token
	return n.Token, tn.Emit(e)
}

// Expel ends all sessions that hold a nickname and releases the nickname, even if it is registered. It returns the
// Freed event, or false if the nickname was already free. The last argument is the operator who requested the
// release, if any.
func (t *Table) Expel(tn *turn.Turn, key string, reason turn.Cause, by id.Identity) (id.Event, bool) {
	r, ok := t.names.Get(key)
	if !ok {
		return id.Event{}, false
	}
	n := t.pruneEndedSessions(tn, r.Ownership)
	e := turn.Event{Cause: reason, Identity: n.Owner, Key: key, Nick: n.Display, Token: n.Token, By: by}
	for _, sid := range n.Sessions {
		s, _ := t.sessions.Get(sid)
		t.deleteSession(tn, s)
		e.Kind = turn.Detached
		e.Session = sid
		e.Node = t.sessionNode(sid)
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

// grantFencingToken returns n with a new fencing token and without a reservation.
func (t *Table) grantFencingToken(tn *turn.Turn, n Ownership) Ownership {
	t.lastToken++
	n.Token = t.lastToken
	n.Since = tn.Now
	n.Wall = tn.Wall
	n.ReservedUntil = 0
	return n
}

// Keep specifies how long a nickname without sessions is retained for its owner before it expires.
type Keep struct {
	Grace    id.Duration
	Reserved id.Duration // how long a registered nickname stays reserved after its grace period or after /quit
}

// releaseOptions describes how and why a session releases its nickname.
type releaseOptions struct {
	skipGrace  bool // no grace period follows if this is the last session
	periods    Keep
	graceStart id.Time // the start of the grace period
	reason     turn.Cause
	by         id.Identity // the operator who caused the release, if any
}

// Release ends a session and releases its nickname without a grace period. If no other session holds the nickname, it
// becomes free, or reserved if it is registered.
func (t *Table) Release(tn *turn.Turn, s Session, keep Keep, reason turn.Cause) id.Event {
	t.deleteSession(tn, s)
	return t.releaseClaim(tn, s, releaseOptions{skipGrace: true, periods: keep, reason: reason})
}

// Drop ends all sessions of an identity that authenticated with the given key. It is called when the key is removed.
// Nicknames left without sessions enter their grace period.
func (t *Table) Drop(tn *turn.Turn, who id.Identity, key id.Fingerprint, keep Keep) {
	for _, sid := range t.SessionsOf(who) {
		if s, _ := t.sessions.Get(sid); s.Print() == key {
			t.Detach(tn, s, keep, turn.KeyGone)
		}
	}
}

// Detach ends a session. If no other session holds its nickname, the nickname enters its grace period.
func (t *Table) Detach(tn *turn.Turn, s Session, keep Keep, reason turn.Cause) id.Event {
	t.deleteSession(tn, s)
	return t.releaseClaim(tn, s, releaseOptions{periods: keep, graceStart: tn.Now, reason: reason})
}

// Kick ends a session on behalf of an operator. If no other session holds its nickname, the nickname enters its grace
// period.
func (t *Table) Kick(tn *turn.Turn, s Session, keep Keep, reason turn.Cause, by id.Identity) id.Event {
	t.deleteSession(tn, s)
	return t.releaseClaim(tn, s, releaseOptions{periods: keep, graceStart: tn.Now, reason: reason, by: by})
}

// releaseClaim removes a session from the row of its nickname. After the last session, the nickname enters its grace
// period, is reserved, or becomes free. A guest's nickname never gets a grace period.
func (t *Table) releaseClaim(tn *turn.Turn, s Session, opts releaseOptions) id.Event {
	r, _ := t.names.Get(s.Nick)
	n := r.Ownership
	opts.skipGrace = opts.skipGrace || n.Owner.Guest()
	n.Sessions = removeSorted(n.Sessions, s.ID, id.Session.Compare)
	e := turn.Event{
		Kind: turn.Detached, Cause: opts.reason, Identity: n.Owner, Session: s.ID, Began: s.Began,
		Node: t.sessionNode(s.ID), Key: n.Nick.Key, Nick: n.Display, Token: n.Token, By: opts.by, Command: s.For == ForCommand,
	}
	at := tn.Emit(e)
	live := slices.ContainsFunc(n.Sessions, func(s id.Session) bool { return t.Live(s.Incarnation) })
	if !live && t.Live(s.ID.Incarnation) {
		n = t.pruneEndedSessions(tn, n)
	}
	if !live && !opts.skipGrace {
		n.GraceUntil = max(n.GraceUntil, opts.graceStart.Add(opts.periods.Grace))
	}
	if len(n.Sessions) > 0 {
		t.putName(tn, n)
		return at
	}
	e.Session, e.Command = id.Session{}, false
	e.Began = 0
	switch {
	case opts.skipGrace && n.Registered:
		n.ReservedUntil = tn.Now.Add(opts.periods.Reserved)
		t.putName(tn, n)
		e.Kind = turn.Reserved
	case opts.skipGrace:
		t.deleteName(tn, n)
		e.Kind = turn.Freed
	default:
		t.putName(tn, n)
		e.Kind = turn.Graced
	}
	tn.Emit(e)
	return at
}

// pruneEndedSessions removes the sessions of ended incarnations from a nickname without waiting for Tick. It extends
// GraceUntil to cover the grace periods of those sessions. The caller must store the returned row.
func (t *Table) pruneEndedSessions(tn *turn.Turn, n Ownership) Ownership {
	for _, sid := range n.Sessions {
		inc, _ := t.incarnations.Get(sid.Incarnation)
		if !inc.Ended {
			continue
		}
		s, ok := t.sessions.Get(sid)
		if ok {
			t.deleteSession(tn, s)
		}
		n.Sessions = removeSorted(n.Sessions, sid, id.Session.Compare)
		n.GraceUntil = max(n.GraceUntil, inc.EndedAt.Add(inc.Grace))
		tn.Emit(turn.Event{
			Kind: turn.Detached, Cause: inc.Cause, Identity: n.Owner, Session: sid, Began: s.Began, Node: inc.Node,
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

// WeakestFirst returns the live sessions of an identity, least recently active first. Sessions are ordered by the
// last renewal of their node's lease, and then by their own last command.
func (t *Table) WeakestFirst(who id.Identity) (all []Session) {
	for _, sid := range t.SessionsOf(who) {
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

// Present reports whether an identity has a live session, not counting sessions known to be exec commands.
func (t *Table) Present(who id.Identity) bool {
	return len(t.Connections(t.ix.sessionsByIdentity[who])) > 0
}

// Connections filters the given sessions down to those that are live and not exec commands. The result may share
// memory with the argument.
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

func (t *Table) sessionNode(s id.Session) id.Node {
	i, _ := t.incarnations.Get(s.Incarnation)
	return i.Node
}
