package fsm

import (
	"cmp"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/origin"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Attach creates a session and puts it on a name. The owner of the name keeps its token; a
// free name is granted under a new one. Attach is refused if the identity is banned, if its key is not
// on the allowlist, or if another identity has the name or one that looks like it. If the
// identity has too many sessions, one of them ends or Attach is refused, as displaced decides.
// The node may not know yet that a key has moved to another identity, so the key is checked
// here too.
type Attach struct {
	Session  id.Session
	Identity id.Identity
	Nick     lease.Nick
	By       id.Fingerprint // the key that authenticated; empty: the identity's first key
	Address  string         // from where the user comes; from level 2 on
	For      Purpose
}

// Purpose says what a session is for.
type Purpose uint32

// Purposes. The others are not told of a session for a command.
const (
	ForUser    Purpose = iota
	ForCommand         // a command without a terminal; from level 2 on
	ForBot             // a bot, which is announced as a user is; from level 3 on
	ForPipe            // lines that are piped into `ssh -T`; likewise
)

// At returns the purpose that an Attach can state at a feature level.
func (p Purpose) At(level uint64) Purpose {
	if level < 2 || (level < 3 && p > ForCommand) {
		return ForUser
	}
	return p
}

// stored returns the purpose that the state records for a session at a feature level.
func (p Purpose) stored(level uint64) lease.Purpose {
	switch {
	case level < 3:
		return lease.ForUnknown
	case p == ForCommand:
		return lease.ForCommand
	case p == ForBot:
		return lease.ForBot
	case p == ForPipe:
		return lease.ForPipe
	}
	return lease.ForTerminal
}

// Kind implements Command.
func (Attach) Kind() Kind { return KindAttach }

func (c Attach) fields(x *wire.Coder) Command {
	c.Session.Code(x)
	wire.String(x, &c.Identity, lease.MaxIdentity)
	c.Nick.Code(x)
	wire.String(x, &c.By, lease.MaxIdentity)
	wire.AddedBoth(x, &c.Address, origin.MaxAddress, &c.For)
	return c
}

func (c Attach) run(t *tx) Answer {
	if c.Session.Incarnation != t.from || !room.Sound(c.Identity) || !c.Nick.Whole() {
		return refuse(BadName)
	}
	if _, ok := t.lease.Session(c.Session); ok {
		return refuse(Exists)
	}
	if a, ok := t.keyAllowed(c.By, c.Identity); !ok {
		return a
	}
	if a, ok := t.guestAllowed(c.Identity); !ok {
		return a
	}
	key := cmp.Or(c.By, c.Identity.First())
	if a, ok := t.mayEnterCluster(c.Identity, key); !ok {
		return a
	}
	if a, ok := t.mayTake(c.Identity, c.Nick, ""); !ok {
		return a
	}
	if t.namesFull(c.Identity, c.Nick) {
		return refuse(Full)
	}
	if _, sessions := t.lease.Counts(); int64(sessions) >= t.setting.Get(setting.LimitAllSessions) {
		return tooMany(t.setting.Get(setting.LimitAllSessions))
	}
	purpose := c.For.stored(t.meta.level)
	displaced, ok := t.displaced(c.Identity, purpose)
	if !ok {
		return TooManySessions(t.setting.Get(setting.LimitSessions))
	}
	if a, ok := t.makeRoomForPerson(c.Identity); !ok {
		return a
	}
	for _, s := range displaced {
		t.lease.Detach(t.Turn, s, t.keep(), turn.GaveWay)
	}
	if t.meta.level >= 2 {
		t.lease.Compare(t.Turn, c.Nick)
	}
	token, at := t.lease.Attach(t.Turn, lease.Attachment{
		Session: c.Session, Identity: c.Identity, By: c.By, Nick: c.Nick, Command: c.For == ForCommand, For: purpose,
	})
	t.autoRegister(c.Identity, c.Nick.Key, purpose)
	t.endOldestGraces(c.Identity)
	if c.For == ForCommand {
		t.people.Use(t.Turn, c.Identity, c.Nick.Display)
	} else {
		t.people.See(t.Turn, c.Identity, c.Nick.Display)
	}
	t.keys.Use(t.Turn, key)
	if c.Address != "" && t.meta.level >= 2 {
		t.origins.Note(t.Turn, c.Identity, origin.Login{Session: c.Session, Address: c.Address}, t.hasSession)
	}
	t.ensureInRoom(c.Identity, c.Nick.Display)
	return Answer{Code: OK, Event: at, Token: token}
}

// hasSession reports whether a session is open.
func (t *tx) hasSession(s id.Session) bool {
	_, open := t.lease.Session(s)
	return open
}

// keyAllowed reports whether a key authenticates an identity, and the refusal if not. An
// empty key stands for the identity's first.
func (t *tx) keyAllowed(by id.Fingerprint, who id.Identity) (Answer, bool) {
	switch is, ok := t.keys.Who(cmp.Or(by, who.First())); {
	case !ok:
		return refuse(KeyDenied), false
	case is != who:
		return refuse(NotByKey), false
	}
	return Answer{}, true
}

// displaced returns the sessions that must end so that an identity may have one more within
// limit.sessions. It reports false if the new session may not end enough of them.
//
// Below level 3 the weakest sessions end. From level 3 on, sessions on a silent node end first,
// and programs end before terminals. A command ends no session. A pipe ends only programs on a
// silent node, and a bot also other bots.
func (t *tx) displaced(who id.Identity, by lease.Purpose) ([]lease.Session, bool) {
	excess := len(t.lease.Of(who)) + 1 - int(t.setting.Get(setting.LimitSessions))
	if excess <= 0 {
		return nil, true
	}
	all := t.lease.WeakestFirst(who)
	switch by {
	case lease.ForUnknown:
		return all[:excess], true
	case lease.ForCommand:
		return nil, false
	case lease.ForBot, lease.ForPipe:
		all = slices.DeleteFunc(all, func(s lease.Session) bool {
			return !s.For.Program() || (!t.silent(s) && (by != lease.ForBot || s.For != lease.ForBot))
		})
	}
	rank := func(s lease.Session) (n int) {
		if !t.silent(s) {
			n += 2
		}
		if !s.For.Program() {
			n++
		}
		return n
	}
	slices.SortStableFunc(all, func(a, b lease.Session) int { return rank(a) - rank(b) })
	return all[:min(excess, len(all))], excess <= len(all)
}

// silent reports whether the node of a session has missed a renewal. One is due after a third of
// the ttl, and may be a little late.
func (t *tx) silent(s lease.Session) bool {
	inc, _ := t.lease.Incarnation(s.ID.Incarnation)
	return t.Now.Sub(inc.Renewed) > t.ttl()/2
}

// makeRoomForPerson forgets the people who have been gone longest, if there are too many.
func (t *tx) makeRoomForPerson(who id.Identity) (Answer, bool) {
	limit := int(t.setting.Get(setting.LimitPeople))
	_, known := t.people.Get(who)
	switch {
	case known:
		return Answer{}, true
	case t.full():
		return refuse(Full), false
	case t.people.Len() < limit:
		return Answer{}, true
	}
	n := limit/16 + 1
	if t.meta.level >= 2 {
		n = forgottenAtOnce
	}
	if !t.forgetLongestGone(n) {
		return tooMany(int64(limit)), false
	}
	return Answer{}, true
}

// forgetLongestGone forgets up to n people who have no name, those seen longest ago first.
// It reports whether there was one. From level 2 on, somebody with very many conversations is
// forgotten in several steps.
func (t *tx) forgetLongestGone(n int) bool {
	some := false
	for ; n > 0; n-- {
		who, ok := t.people.LongestGone()
		if !ok {
			break
		}
		some = true
		if t.meta.level >= 2 && t.forgetReads(who) {
			continue
		}
		t.forget(who, "")
		for _, k := range t.keys.Of(who) {
			t.learned.Forget(t.Turn, k.Print)
		}
		if !t.operator(who) {
			t.keys.Forget(t.Turn, who)
		}
	}
	return some
}

// forgetReads removes some read positions of an identity that has too many to be forgotten at
// once. It reports whether it had.
func (t *tx) forgetReads(who id.Identity) bool {
	reads := t.rooms.Reads(who)
	if len(reads) <= drops {
		return false
	}
	for _, place := range reads[:drops] {
		t.rooms.Forget(t.Turn, room.Participant{Place: place, Who: who})
	}
	return true
}

// forget removes what is known about an identity without a name: its rooms, read
// positions, draft, profile, mark as a bot, address, refused names and entry among the people.
// nick is shown to the members of its rooms.
func (t *tx) forget(who id.Identity, nick string) {
	for _, name := range t.rooms.Of(who) {
		t.leaveRoom(room.Departure{Participant: room.Participant{Place: name, Who: who}, Nick: nick})
	}
	for _, name := range t.rooms.InvitedTo(who) {
		t.rooms.Uninvite(t.Turn, room.Participant{Place: name, Who: who})
	}
	for _, place := range t.rooms.Reads(who) {
		t.rooms.Forget(t.Turn, room.Participant{Place: place, Who: who})
	}
	t.drafts.Drop(t.Turn, who)
	if _, known := t.people.Get(who); known {
		t.profiles.Forget(t.Turn, who)
		t.bots.Drop(t.Turn, who)
		t.origins.Forget(t.Turn, who)
		t.refused.Forget(t.Turn, who)
		t.people.Forget(t.Turn, who)
	}
}

// Parting says how a session ends.
type Parting uint32

// Partings. A name whose last session ends is in grace, unless its user gave it up.
const (
	LinkLost Parting = iota // nobody knows whether the user comes back
	SaidBye                 // the user left: the others are told at once
	GaveUp                  // the user gave the name up, too
	Finished                // the command is done that the session was for
)

// Leave returns the command by which a session ends, at a feature level.
func (p Parting) Leave(session id.Session, reads []Position, level uint64) Command {
	switch {
	case p == GaveUp:
		return Release{Session: session, Reads: reads}
	case level < 2:
		p = LinkLost
	}
	return Detach{Session: session, Reads: reads, How: p}
}

// Release ends a session because its user gave the name up. If it was the last session on its
// name, the name is free, or reserved if it is registered. While State.RegistersNames holds, it is
// free even then, because its user has not asked for the registration. A name of the team stays reserved.
type Release struct {
	Session id.Session
	Reads   []Position // what it has read; the session numbers in them are its own
}

// Detach ends a session whose user left or whose connection is gone. If it was the last session
// on its name, the name is in grace. A node proposes it after every Attach or Claim when the connection
// ends, even if no answer came. If the session does not exist, it changes nothing.
type Detach struct {
	Session id.Session
	Reads   []Position
	How     Parting // LinkLost or, from level 2 on, SaidBye or Finished
}

// Kind implements Command.
func (Release) Kind() Kind { return KindRelease }

func (c Release) fields(x *wire.Coder) Command {
	c.Session.Code(x)
	codeReads(x, &c.Reads)
	return c
}

// Kind implements Command.
func (Detach) Kind() Kind { return KindDetach }

func (c Detach) fields(x *wire.Coder) Command {
	c.Session.Code(x)
	codeReads(x, &c.Reads)
	wire.Added(x, &c.How)
	return c
}

func (c Release) run(t *tx) Answer {
	s, ok := t.liveSession(c.Session)
	if !ok {
		return refuse(NoSession)
	}
	t.readTo(c.Session.Incarnation, c.Reads)
	if n := t.lease.Name(s.Nick); t.RegistersNames() && len(n.Live) == 1 && !n.Team {
		t.lease.Register(t.Turn, s.Nick, false, "")
	}
	return done(t.lease.Release(t.Turn, s, t.keep(), turn.Quit))
}

func (c Detach) run(t *tx) Answer {
	s, ok := t.liveSession(c.Session)
	if !ok {
		return refuse(NoSession)
	}
	t.readTo(c.Session.Incarnation, c.Reads)
	why := turn.LinkEnded
	switch c.How {
	case SaidBye:
		why = turn.Quit
	case Finished:
		why = turn.ForCommand
	}
	return done(t.lease.Detach(t.Turn, s, t.keep(), why))
}

// Kick ends a session on behalf of an operator. If it was the last session on its name,
// the name is in grace.
type Kick struct {
	Session id.Session
	By      id.Identity // empty if it came through the node's socket
}

// Kind implements Command.
func (Kick) Kind() Kind { return KindKick }

func (c Kick) fields(x *wire.Coder) Command {
	c.Session.Code(x)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c Kick) run(t *tx) Answer {
	s, ok := t.lease.Session(c.Session)
	if !ok || !t.lease.Live(c.Session.Incarnation) {
		return refuse(NotThere)
	}
	return done(t.lease.Kick(t.Turn, s, t.keep(), turn.ByOperator, c.By))
}

// liveSession returns a session that exists and whose node lease is live. Only the
// incarnation that carries the session may act for it.
func (t *tx) liveSession(s id.Session) (lease.Session, bool) {
	if s.Incarnation != t.from {
		return lease.Session{}, false
	}
	row, ok := t.lease.Session(s)
	return row, ok && t.lease.Live(s.Incarnation)
}

// fenced returns the session if token is the one of its name, and the refusal otherwise.
func (t *tx) fenced(s id.Session, token id.Token) (lease.Session, Answer, bool) {
	row, ok := t.liveSession(s)
	if !ok {
		return row, refuse(NoSession), false
	}
	if t.lease.Row(row.Nick).Token != token {
		return row, refuse(Fenced), false
	}
	return row, Answer{}, true
}
