package fsm

import (
	"slices"
	"unicode/utf8"

	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/people"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Post sends a message to a room, or in private to the owner of a name, who may be
// offline. It is refused unless Token is the one of the session's name, so that a node
// that was cut off cannot send under a name that has a new owner. It is also refused if
// State.Muted holds, or the identity is too fast for a room in slow mode. If the identity has sent
// Line before, the answer is the one of then.
type Post struct {
	Session id.Session
	Token   id.Token
	Room    string      // "#lobby"; or empty, and To is set
	To      string      // a name, by its key
	Owner   id.Identity // refused if To has another owner by then; empty: any owner
	Emote   bool
	Text    string
	Line    string // an id that the sender chose, so that a repeat is not sent twice; may be empty
	Form    Form
	ReplyTo id.Event // the message of the same place that it answers, which must still be there; from level 3 on
}

// Form says how the text of a message is read. It is a set of bits.
type Form uint32

// Forms.
const (
	Markdown Form = 0
	Verbatim Form = 1 // code, or the output of a program; from level 3 on
	Here     Form = 2 // the text has @here, which alerts the room if State.MayAlert allows it; likewise
)

// At returns the form that a Post can state at a feature level.
func (f Form) At(level uint64) Form {
	if level < 3 {
		return Markdown
	}
	return f
}

// Kind implements Command.
func (Post) Kind() Kind { return KindPost }

func (c Post) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.String(x, &c.To, lease.MaxNick)
	wire.String(x, &c.Owner, lease.MaxIdentity)
	x.Bool(&c.Emote)
	wire.String(x, &c.Text, history.MaxText)
	wire.String(x, &c.Line, people.MaxLine)
	wire.AddedPair(x, &c.Form, &c.ReplyTo, c.ReplyTo.Code)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c Post) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c Post) run(t *tx) Answer {
	s, a, ok := t.fenced(c.Session, c.Token)
	if !ok {
		return a
	}
	if limit := t.setting.Get(setting.LimitText); int64(utf8.RuneCountInString(c.Text)) > limit {
		return Answer{Code: TooLong, Refusal: &Refusal{Limit: limit}}
	}
	if c.Text == "" || (c.Room == "") == (c.To == "") {
		return refuse(BadName)
	}
	if at, said := t.people.Said(s.Identity, c.Line); said && c.Line != "" {
		t.repeated(at)
		return done(at)
	}
	e := turn.Event{
		Kind: turn.Said, Emote: c.Emote, Identity: s.Identity, Session: s.ID, Token: c.Token,
		Key: s.Nick, Nick: t.lease.Row(s.Nick).Display, Text: c.Text, Verbatim: c.Form.At(t.meta.level)&Verbatim != 0,
	}
	if a, ok := t.resolvePlace(&e, c); !ok {
		return a
	}
	if a, ok := t.resolveReply(&e, c); !ok {
		return a
	}
	if a, ok := t.maySpeak(s.Identity, e.Place); !ok {
		return a
	}
	e.Here = t.alert(c, s.Identity)
	t.lease.Touch(t.Turn, s)
	at := t.appendMessage(e, c.Line)
	if t.presence.ClearIdle(t.Turn, s.ID) { // a message ends the session's idle mark
		t.emitPresence(s.Identity, s.ID)
	}
	return done(at)
}

// resolvePlace sets the place that the message goes to.
func (t *tx) resolvePlace(e *turn.Event, c Post) (Answer, bool) {
	if c.Room != "" {
		e.Place = c.Room
		if !t.rooms.In(c.Room, e.Identity) {
			return refuse(NotInRoom), false
		}
		return Answer{}, true
	}
	to := t.lease.Name(c.To)
	if to.State == lease.Free {
		return refuse(NoSuchName), false
	}
	if c.Owner != "" && c.Owner != to.Owner {
		return refuse(NotTheirs), false
	}
	e.To = to.Owner
	e.ToNick = to.Display
	e.Place = room.Conversation(e.Identity, to.Owner)
	return Answer{}, true
}

// resolveReply sets the message that a reply answers.
func (t *tx) resolveReply(e *turn.Event, c Post) (Answer, bool) {
	if c.ReplyTo.IsZero() {
		return Answer{}, true
	}
	if a, newer := RefuseNewer(c, t.meta.level); newer {
		return a, false
	}
	m, _ := t.history.Find(e.Place, c.ReplyTo)
	if m.Deleted() {
		return refuse(NotThere), false
	}
	e.Of, e.Answers = m.ID, m.From
	return Answer{}, true
}

// appendMessage emits a message and adds it to the history.
func (t *tx) appendMessage(e turn.Event, line string) id.Event {
	r, _ := t.rooms.Room(e.Place)
	if r.Keeps == room.KeepsNothing {
		e.For = r.Keeps
	}
	at := t.Emit(e)
	m := history.Message{
		ReplyTo: e.Of, Answers: e.Answers,
		ID: at, Wall: t.Wall, From: e.Identity, Nick: e.Nick, To: e.To, ToNick: e.ToNick, Emote: e.Emote, Verbatim: e.Verbatim, Text: e.Text,
		Here: e.Here,
	}
	if r.Keeps == room.KeepsNothing { // an erasure, because raft's log has the text
		t.erase(archival.Erasure{Version: at, Place: e.Place, After: r.Made, Through: at})
	} else {
		t.archive(e.Place, m, at)
		t.outgrown(t.history.Append(t.Turn, e.Place, m, t.historyLimits()))
	}
	if a, b, private := room.Partners(e.Place); private {
		t.startReading(a, e.Place, at)
		t.startReading(b, e.Place, at)
		if t.meta.level >= 3 {
			t.rooms.SetWrote(t.Turn, room.Participant{Place: e.Place, Who: e.Identity})
		}
	}
	if line != "" {
		most := people.Lines
		if t.full() {
			most = people.FewLines
		}
		t.people.Say(t.Turn, e.Identity, people.Line{ID: line, At: at}, most)
	}
	return at
}

// outgrown ends the conversations whose last messages the limits have dropped, unless the archives have them.
// Then the read positions stay, so that an unread message is still found. They take at most half of the memory
// for people, except those of guests, by which forgetGuest finds what it has to erase.
func (t *tx) outgrown(emptied []string) {
	t.endConversations(slices.DeleteFunc(emptied, func(place string) bool {
		a, b, _ := room.Partners(place)
		return t.HasArchive() && (a.Guest() || b.Guest() || int64(t.PeopleBytes()) < t.setting.Get(setting.LimitPeopleBytes)/2)
	}))
}

// endConversations removes the read positions of conversations that have no messages left. It erases
// those of guests from the archives, because nothing would tell of them when the guest leaves.
func (t *tx) endConversations(emptied []string) {
	for _, place := range emptied {
		if a, b, private := room.Partners(place); private {
			if a.Guest() || b.Guest() {
				t.erase(archival.Erasure{Version: t.lastEvent(), Place: place, Through: t.lastEvent()})
			}
			t.rooms.Forget(t.Turn, room.Participant{Place: place, Who: a})
			t.rooms.Forget(t.Turn, room.Participant{Place: place, Who: b})
		}
	}
}

// replaceMessage stores a message that was changed, and emits the event of the change.
func (t *tx) replaceMessage(m history.Message, e turn.Event) id.Event {
	emptied, _ := t.history.Replace(t.Turn, e.Place, m, t.historyLimits())
	t.outgrown(emptied)
	at := t.Emit(e)
	t.archive(e.Place, m, at)
	return at
}

// startReading gives an identity a read position in a new conversation, before its first
// message, so that the message counts as unread.
func (t *tx) startReading(who id.Identity, place string, at id.Event) {
	seat := room.Participant{Place: place, Who: who}
	if t.rooms.ReadAt(seat).IsZero() {
		t.rooms.ReadTo(t.Turn, room.Read{Participant: seat, At: id.Event{Index: at.Index, Sub: at.Sub - 1}})
	}
}

// Limits on changing messages. From level 3 on they do not limit deleting.
const (
	AmendOwn  = 20    // an author can change this many of their newest messages in a place
	AmendBack = 1_000 // only this many of the newest messages in a place can be changed
)

// Amend replaces the text of a message, or deletes the message if the new text is empty.
// The old text is removed from the state and from later snapshots. Authors can change
// their newest messages. Operators of a room can delete messages there. Muted authors can
// only delete, and from level 3 on only their own.
type Amend struct {
	Session id.Session
	Token   id.Token
	Place   string // a room or a conversation
	Of      id.Event
	Text    string
}

// Kind implements Command.
func (Amend) Kind() Kind { return KindAmend }

func (c Amend) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Place, maxPlace)
	c.Of.Code(x)
	wire.String(x, &c.Text, history.MaxText)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c Amend) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c Amend) run(t *tx) Answer {
	s, a, ok := t.fenced(c.Session, c.Token)
	if !ok {
		return a
	}
	if limit := t.setting.Get(setting.LimitText); int64(utf8.RuneCountInString(c.Text)) > limit {
		return Answer{Code: TooLong, Refusal: &Refusal{Limit: limit}}
	}
	if c.Text == "" && t.HasArchive() {
		return t.deleteMessage(c, s, history.Message{})
	}
	m, since, a, ok := t.message(c.Place, c.Of, s.Identity)
	if !ok {
		return a
	}
	return t.amend(c, s, m, messagesFrom(since, s.Identity))
}

// amend changes a message if the session's user has the right. own is how many messages they have from it on.
func (t *tx) amend(c Amend, s lease.Session, m history.Message, own int) (a Answer) {
	e := turn.Event{
		Kind: turn.Amended, Emote: m.Emote, Verbatim: m.Verbatim, Session: s.ID, Token: c.Token, Key: s.Nick, Place: c.Place, Of: m.ID,
		Identity: m.From, Nick: m.Nick, To: m.To, ToNick: m.ToNick, Text: c.Text, Here: m.Here,
	}
	switch {
	case c.Text != "" && t.muted(c.Place, s.Identity, &a):
		return a
	case m.From == s.Identity && own > AmendOwn:
		return Answer{Code: TooOld, Refusal: &Refusal{Limit: AmendOwn}}
	case m.From == s.Identity:
	case c.Text == "" && t.mayDelete(c.Place, s.Identity):
		if t.meta.level >= 3 && t.muted(c.Place, s.Identity, &a) { // the room would read their name
			return a
		}
		e.By, e.Old = s.Identity, t.lease.Row(s.Nick).Display
	default:
		return refuse(NotAuthor)
	}
	t.lease.Touch(t.Turn, s)
	m.Text, m.Edited = c.Text, true
	if c.Text == "" {
		m.Reactions = nil
	}
	return done(t.replaceMessage(m, e))
}

// DeleteMessage deletes a message of any age, with the rights of Amend. The proposer has found the message in
// its archive. The fields after Of count only if the state no longer has it.
type DeleteMessage struct {
	Session id.Session
	Token   id.Token
	Place   string
	Of      id.Event
	Wall    id.Wall
	From    id.Identity
	Nick    string
	To      id.Identity
	ToNick  string
}

// Kind implements Command.
func (DeleteMessage) Kind() Kind { return KindDeleteMessage }

func (c DeleteMessage) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Place, maxPlace)
	c.Of.Code(x)
	wire.Int(x, &c.Wall)
	wire.String(x, &c.From, lease.MaxIdentity)
	wire.String(x, &c.Nick, lease.MaxNick)
	wire.String(x, &c.To, lease.MaxIdentity)
	wire.String(x, &c.ToNick, lease.MaxNick)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c DeleteMessage) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c DeleteMessage) run(t *tx) Answer {
	s, a, ok := t.fenced(c.Session, c.Token)
	if !ok {
		return a
	}
	archived := history.Message{ID: c.Of, Wall: c.Wall, From: c.From, Nick: c.Nick, To: c.To, ToNick: c.ToNick}
	return t.deleteMessage(Amend{Token: c.Token, Place: c.Place, Of: c.Of}, s, archived)
}

// deleteMessage deletes a message from level 3 on. archived stands in for one that is older than all that
// the state has of the place. It is zero if the proposer has not looked into its archive.
func (t *tx) deleteMessage(c Amend, s lease.Session, archived history.Message) Answer {
	span, reads := t.Readable(s.Identity, c.Place)
	if !reads {
		return refuse(NotInRoom)
	}
	if m, _ := t.history.Find(c.Place, c.Of); !m.Deleted() {
		return t.amend(c, s, m, 0)
	}
	kept := t.history.After(c.Place, id.Event{})
	if archived.From == "" || !c.Of.After(span.After) || c.Of.Index >= t.Index || (len(kept) > 0 && !kept[0].ID.After(c.Of)) {
		return refuse(NotThere)
	}
	return t.amend(c, s, archived, 0)
}

// message returns a message that is not deleted, in a place that the identity belongs to.
// since holds it and everything after it.
func (t *tx) message(place string, of id.Event, who id.Identity) (m history.Message, since []history.Message, a Answer, ok bool) {
	if !t.mayRead(who, place) {
		return m, nil, refuse(NotInRoom), false
	}
	since = t.history.From(place, of)
	switch {
	case len(since) == 0 || since[0].ID != of || since[0].Deleted():
		return m, nil, refuse(NotThere), false
	case len(since) > AmendBack:
		return m, nil, Answer{Code: TooOld, Refusal: &Refusal{Limit: AmendBack}}, false
	}
	return since[0], since, Answer{}, true
}

func messagesFrom(all []history.Message, who id.Identity) (n int) {
	for _, m := range all {
		if m.From == who {
			n++
		}
	}
	return n
}

// mayDelete reports whether an identity may delete messages of others. Nobody may in a
// private conversation.
func (t *tx) mayDelete(place string, who id.Identity) bool {
	_, _, private := room.Partners(place)
	return !private && t.Runs(place, who)
}

// React adds a reaction of the session's identity to a message, or removes it. Doing it
// twice has no further effect. The kinds of reactions to a message, and the people for
// each, are limited. Muted people can only remove theirs.
type React struct {
	Session id.Session
	Token   id.Token
	Place   string // a room or a conversation
	Of      id.Event
	Text    string
	On      bool
}

// Kind implements Command.
func (React) Kind() Kind { return KindReact }

func (c React) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Place, maxPlace)
	c.Of.Code(x)
	wire.String(x, &c.Text, history.MaxReaction)
	x.Bool(&c.On)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c React) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c React) run(t *tx) Answer {
	s, a, ok := t.fenced(c.Session, c.Token)
	if !ok {
		return a
	}
	if c.Text == "" {
		return refuse(BadName)
	}
	m, _, a, ok := t.message(c.Place, c.Of, s.Identity)
	if !ok || (c.On && t.muted(c.Place, s.Identity, &a)) {
		return a
	}
	changed, fits := false, true
	m.Reactions, changed, fits = m.React(s.Identity, c.Text, c.On)
	if !fits {
		return tooMany(history.MaxReactions)
	}
	if !changed {
		return Answer{Code: OK}
	}
	e := turn.Event{
		Kind: turn.Reacted, Session: s.ID, Token: c.Token, Key: s.Nick, Place: c.Place, Of: m.ID,
		Identity: s.Identity, Nick: t.lease.Row(s.Nick).Display, To: m.From, ToNick: m.Nick, Text: c.Text,
	}
	if !c.On {
		e.Kind = turn.Unreacted
	}
	t.lease.Touch(t.Turn, s)
	return done(t.replaceMessage(m, e))
}
