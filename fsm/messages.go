package fsm

import (
	"slices"
	"unicode/utf8"

	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/fsm/users"
	"moniker/fsm/wire"
)

// Post sends a message to a room, or a direct message to the owner of a nickname, who may be offline. It is refused
// unless Token is the current fencing token of the session's nickname, so that a partitioned node cannot post under a
// nickname that has a new owner. It is also refused if State.CannotPost is true, or if the sender exceeds the room's
// slow mode rate. A retry with the same idempotency key (IdempotencyKey) returns the original answer.
type Post struct {
	Session        id.Session
	Token          id.Token
	Room           string      // the room, such as "#lobby"; empty for a direct message
	To             string      // the normalised nickname of the recipient of a direct message
	Owner          id.Identity // the expected owner of the recipient's nickname; if set, the post is refused when the owner differs
	Emote          bool
	Text           string
	IdempotencyKey string // an optional idempotency key chosen by the sender, so that a retry is not posted twice
	Form           Form
	ReplyTo        id.Event // the message being replied to, which must still exist in the same place; requires level 3
}

// Form is a set of flags that control how the text of a message is interpreted.
type Form uint32

// Values of Form.
const (
	Markdown Form = 0
	Verbatim Form = 1 // the text is code or program output and has no markup; requires level 3
	Here     Form = 2 // the text contains @here, which alerts the room if State.MayAlert allows it; requires level 3
	Call     Form = 4 // the message is a call if State.MayCall or MayCallUser allows it, and otherwise Here applies; requires level 6
)

// at returns f without the flags that the given feature level does not support.
func (f Form) at(level uint64) Form {
	switch {
	case level < 3:
		return Markdown
	case level < callLevel:
		return f &^ Call
	}
	return f
}

// Kind implements Command.
func (Post) Kind() Kind { return KindPost }

func (c Post) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Room, maxRoom)
	wire.String(x, &c.To, lease.MaxNick)
	wire.String(x, &c.Owner, lease.MaxIdentity)
	x.Bool(&c.Emote)
	wire.String(x, &c.Text, history.MaxText)
	wire.String(x, &c.IdempotencyKey, users.MaxIdempotencyKey)
	wire.AddedPair(x, &c.Form, &c.ReplyTo, c.ReplyTo.Serialize)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c Post) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c Post) run(t *tx) Answer {
	s, a, ok := t.checkFencingToken(c.Session, c.Token)
	if !ok {
		return a
	}
	if limit := t.setting.Get(setting.LimitText); int64(utf8.RuneCountInString(c.Text)) > limit {
		return Answer{Code: TooLong, Refusal: &Refusal{Limit: limit}}
	}
	if c.Text == "" || (c.Room == "") == (c.To == "") {
		return refuse(BadName)
	}
	if at, isRetry := t.users.FindPost(s.Identity, c.IdempotencyKey); isRetry && c.IdempotencyKey != "" {
		t.markErasedOnRetry(at)
		return okWithEvent(at)
	}
	e := turn.Event{
		Kind: turn.Said, Emote: c.Emote, Identity: s.Identity, Session: s.ID, Token: c.Token,
		Key: s.Nick, Nick: t.lease.Row(s.Nick).Display, Text: c.Text, Verbatim: c.Form.at(t.meta.level)&Verbatim != 0,
	}
	if a, ok := t.resolvePlace(&e, c); !ok {
		return a
	}
	if a, ok := t.resolveReply(&e, c); !ok {
		return a
	}
	if a, ok := t.admitPost(s.Identity, e.Place); !ok {
		return a
	}
	t.tryAlerts(&e, c)
	t.lease.Touch(t.Turn, s)
	at := t.appendMessage(e, c.IdempotencyKey)
	if t.presence.ClearIdle(t.Turn, s.ID) { // posting clears the session's idle status
		t.emitPresence(s.Identity, s.ID)
	}
	return okWithEvent(at)
}

// resolvePlace stores the destination room or direct conversation of a post in e, or returns a refusal.
func (t *tx) resolvePlace(e *turn.Event, c Post) (Answer, bool) {
	if c.Room != "" {
		e.Place = c.Room
		if !t.rooms.In(c.Room, e.Identity) {
			return refuse(NotInRoom), false
		}
		return Answer{}, true
	}
	to := t.lease.Nick(c.To)
	if to.State == lease.Free {
		return refuse(NoSuchNick), false
	}
	if c.Owner != "" && c.Owner != to.Owner {
		return refuse(NotTheirs), false
	}
	e.To = to.Owner
	e.ToNick = to.Display
	e.Place = room.Conversation(e.Identity, to.Owner)
	return Answer{}, true
}

// resolveReply stores the ID and author of the message being replied to in e, or returns a refusal.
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
func (t *tx) appendMessage(e turn.Event, idempotencyKey string) id.Event {
	r, _ := t.rooms.Room(e.Place)
	if r.Retention == room.RetainNothing {
		e.For = r.Retention
	}
	at := t.Emit(e)
	m := history.Message{
		ReplyTo: e.Of, Answers: e.Answers,
		ID: at, Wall: t.Wall, From: e.Identity, Nick: e.Nick, To: e.To, ToNick: e.ToNick, Emote: e.Emote, Verbatim: e.Verbatim, Text: e.Text,
		Here: e.Here, Call: e.Call,
	}
	if r.Retention == room.RetainNothing { // the room retains no messages, but the Raft log contains the text, so record an erasure
		t.archiveErasure(archival.Erasure{Version: at, Place: e.Place, After: r.Made, Through: at})
	} else {
		t.archiveMessage(e.Place, m, at)
		t.handleEvictedConversations(t.history.Append(t.Turn, e.Place, m, t.historyLimits()))
	}
	if a, b, direct := room.Partners(e.Place); direct {
		t.initReadPosition(a, e.Place, at)
		t.initReadPosition(b, e.Place, at)
		if t.meta.level >= 3 {
			t.rooms.SetWrote(t.Turn, room.Participant{Place: e.Place, Who: e.Identity})
		}
	}
	if idempotencyKey != "" {
		t.recordKeyedPost(e.Identity, users.KeyedPost{ID: idempotencyKey, At: at})
	}
	return at
}

func (t *tx) recordKeyedPost(who id.Identity, post users.KeyedPost) {
	limit := users.MaxKeyedPosts
	if t.isUserDataFull() {
		limit = users.FewKeyedPosts
	}
	t.users.RecordPost(t.Turn, who, post, limit)
}

// handleEvictedConversations cleans up direct conversations whose last in-memory message was evicted. Without an
// archive, it removes their read positions. With an archive, it retains the read positions while user data is below
// half of its memory limit, so that unread messages can still be found. Conversations with guests retain their read
// positions regardless of memory use, because deleteDepartedGuest needs them to find the conversations to erase.
func (t *tx) handleEvictedConversations(emptied []string) {
	t.endConversations(slices.DeleteFunc(emptied, func(place string) bool {
		a, b, _ := room.Partners(place)
		return t.HasArchive() && (a.Guest() || b.Guest() || int64(t.UserBytes()) < t.setting.Get(setting.LimitPeopleBytes)/2)
	}))
}

// endConversations removes the read positions of direct conversations that have no messages left. If a participant is
// a guest, it also erases the conversation from the archives. That erasure cannot wait until the guest leaves,
// because a guest's conversations are found through their read positions.
func (t *tx) endConversations(emptied []string) {
	for _, place := range emptied {
		if a, b, direct := room.Partners(place); direct {
			if a.Guest() || b.Guest() {
				t.archiveErasure(archival.Erasure{Version: t.lastEvent(), Place: place, Through: t.lastEvent()})
			}
			t.rooms.Forget(t.Turn, room.Participant{Place: place, Who: a})
			t.rooms.Forget(t.Turn, room.Participant{Place: place, Who: b})
		}
	}
}

// replaceMessage stores a message that was changed, and emits the event of the change.
func (t *tx) replaceMessage(m history.Message, e turn.Event) id.Event {
	emptied, _ := t.history.Replace(t.Turn, e.Place, m, t.historyLimits())
	t.handleEvictedConversations(emptied)
	at := t.Emit(e)
	t.archiveMessage(e.Place, m, at)
	return at
}

// initReadPosition sets a user's read position in a new conversation to just before the first message, so that the
// message counts as unread.
func (t *tx) initReadPosition(who id.Identity, place string, at id.Event) {
	seat := room.Participant{Place: place, Who: who}
	if t.rooms.ReadAt(seat).IsZero() {
		t.rooms.AdvanceReadPosition(t.Turn, room.Read{Participant: seat, At: id.Event{Index: at.Index, Sub: at.Sub - 1}})
	}
}

// These constants limit which messages can be changed. From level 3 they do not apply to deletion.
const (
	AmendOwn  = 20    // an author can change this many of their newest messages in a place
	AmendBack = 1_000 // only this many of the newest messages in a place can be changed
)

// Amend replaces the text of a message, or deletes the message if the new text is empty. The old text is removed from
// the state and from later snapshots. Authors can edit or delete their newest messages. Room operators can delete
// other users' messages in their room. Muted users cannot edit, and from level 3 they can delete only their own
// messages.
type Amend struct {
	Session id.Session
	Token   id.Token
	Place   string // a room or a conversation
	Of      id.Event
	Text    string
}

// Kind implements Command.
func (Amend) Kind() Kind { return KindAmend }

func (c Amend) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Place, maxPlace)
	c.Of.Serialize(x)
	wire.String(x, &c.Text, history.MaxText)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c Amend) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c Amend) run(t *tx) Answer {
	s, a, ok := t.checkFencingToken(c.Session, c.Token)
	if !ok {
		return a
	}
	if limit := t.setting.Get(setting.LimitText); int64(utf8.RuneCountInString(c.Text)) > limit {
		return Answer{Code: TooLong, Refusal: &Refusal{Limit: limit}}
	}
	if c.Text == "" && t.HasArchive() {
		return t.deleteMessage(c, s, history.Message{})
	}
	m, since, a, ok := t.findRecentMessage(c.Place, c.Of, s.Identity)
	if !ok {
		return a
	}
	return t.amendMessage(c, s, m, countMessagesFrom(since, s.Identity))
}

// amendMessage edits or deletes message m if the session's user has permission. ownCount is the number of that user's
// messages in the place, counting from m to the newest.
func (t *tx) amendMessage(c Amend, s lease.Session, m history.Message, ownCount int) (a Answer) {
	e := turn.Event{
		Kind: turn.Amended, Emote: m.Emote, Verbatim: m.Verbatim, Session: s.ID, Token: c.Token, Key: s.Nick, Place: c.Place, Of: m.ID,
		Identity: m.From, Nick: m.Nick, To: m.To, ToNick: m.ToNick, Text: c.Text, Here: m.Here, Call: m.Call,
	}
	switch {
	case c.Text != "" && t.isPostingDenied(c.Place, s.Identity, &a):
		return a
	case m.From == s.Identity && ownCount > AmendOwn:
		return Answer{Code: TooOld, Refusal: &Refusal{Limit: AmendOwn}}
	case m.From == s.Identity:
	case c.Text == "" && t.canDeleteOthersMessages(c.Place, s.Identity):
		// a muted operator may not delete others' messages, because the deletion notice would show the operator's nickname
		// to the room
		if t.meta.level >= 3 && t.isPostingDenied(c.Place, s.Identity, &a) {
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
	return okWithEvent(t.replaceMessage(m, e))
}

// DeleteMessage deletes a message of any age. It requires the same permissions as Amend. The proposer fills in the
// message's time, author and recipient from its archive. These fields are used only if the message is no longer in
// memory.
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

func (c DeleteMessage) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Place, maxPlace)
	c.Of.Serialize(x)
	wire.Int(x, &c.Wall)
	wire.String(x, &c.From, lease.MaxIdentity)
	wire.String(x, &c.Nick, lease.MaxNick)
	wire.String(x, &c.To, lease.MaxIdentity)
	wire.String(x, &c.ToNick, lease.MaxNick)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c DeleteMessage) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c DeleteMessage) run(t *tx) Answer {
	s, a, ok := t.checkFencingToken(c.Session, c.Token)
	if !ok {
		return a
	}
	archived := history.Message{ID: c.Of, Wall: c.Wall, From: c.From, Nick: c.Nick, To: c.To, ToNick: c.ToNick}
	return t.deleteMessage(Amend{Token: c.Token, Place: c.Place, Of: c.Of}, s, archived)
}

// deleteMessage deletes a message at feature level 3 and above. archived is the proposer's copy of the message from
// its archive, or the zero value if the proposer did not look it up. The copy is used only if the message is older
// than the in-memory history of its place.
func (t *tx) deleteMessage(c Amend, s lease.Session, archived history.Message) Answer {
	span, canRead := t.Readable(s.Identity, c.Place)
	if !canRead {
		return refuse(NotInRoom)
	}
	if m, _ := t.history.Find(c.Place, c.Of); !m.Deleted() {
		return t.amendMessage(c, s, m, 0)
	}
	inMemory := t.history.After(c.Place, id.Event{})
	if archived.From == "" || !c.Of.After(span.After) || c.Of.Index >= t.Index || (len(inMemory) > 0 && !inMemory[0].ID.After(c.Of)) {
		return refuse(NotThere)
	}
	return t.amendMessage(c, s, archived, 0)
}

// findRecentMessage looks up a message that a user wants to change or react to. It refuses if the user cannot read
// the place, or if the message is missing, deleted or too old. The returned slice holds the message and all later
// messages of the place.
func (t *tx) findRecentMessage(place string, messageID id.Event, who id.Identity) (m history.Message, since []history.Message, a Answer, ok bool) {
	if !t.canRead(who, place) {
		return m, nil, refuse(NotInRoom), false
	}
	since = t.history.From(place, messageID)
	switch {
	case len(since) == 0 || since[0].ID != messageID || since[0].Deleted():
		return m, nil, refuse(NotThere), false
	case len(since) > AmendBack:
		return m, nil, Answer{Code: TooOld, Refusal: &Refusal{Limit: AmendBack}}, false
	}
	return since[0], since, Answer{}, true
}

func countMessagesFrom(all []history.Message, who id.Identity) (n int) {
	for _, m := range all {
		if m.From == who {
			n++
		}
	}
	return n
}

// canDeleteOthersMessages reports whether a user may delete other users' messages in a place. It is always false for
// a direct conversation.
func (t *tx) canDeleteOthersMessages(place string, who id.Identity) bool {
	_, _, direct := room.Partners(place)
	return !direct && t.IsRoomOperator(place, who)
}

// React adds or removes a user's reaction to a message. It is idempotent. The number of distinct reactions per
// message and the number of users per reaction are limited. Muted users can only remove their reactions.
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

func (c React) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Place, maxPlace)
	c.Of.Serialize(x)
	wire.String(x, &c.Text, history.MaxReaction)
	x.Bool(&c.On)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c React) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c React) run(t *tx) Answer {
	s, a, ok := t.checkFencingToken(c.Session, c.Token)
	if !ok {
		return a
	}
	if c.Text == "" {
		return refuse(BadName)
	}
	m, _, a, ok := t.findRecentMessage(c.Place, c.Of, s.Identity)
	if !ok || (c.On && t.isPostingDenied(c.Place, s.Identity, &a)) {
		return a
	}
	changed, fits := false, true
	m.Reactions, changed, fits = m.React(s.Identity, c.Text, c.On)
	if !fits {
		return refuseTooMany(history.MaxReactions)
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
	return okWithEvent(t.replaceMessage(m, e))
}
