package reading

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/terminal/screen"
)

// Cause specifies whether messages are printed at the user's request.
type Cause bool

// The values of Cause.
const (
	Requested Cause = true
	Unasked   Cause = false
)

// Screen reports where printed rows are, and sends read positions with the output.
type Screen interface {
	IsRowFlushed(screen.Row) bool
	IsRowVisible(screen.Row) bool
	MarkRead(place string, at id.Event)
}

// Config describes the terminal of a Tracker.
type Config struct {
	Host   *host.Host
	User   *host.Attachment
	Rule   func() mention.Rule // returns the rule for which messages are addressed to the user
	Screen Screen
	Kind   clientkind.Kind
}

// Tracker holds the read positions of one terminal. Only the goroutine that runs the session may use it.
type Tracker struct {
	config Config
	place  string // the current place; "" if the user has lost it
	room   string // the current room or, in a direct conversation, the room to return to

	viewed    screen.Marks // for each place, the last event printed or skipped while it was the current place
	attended  screen.Marks // the viewed field as of the user's last key or request
	positions screen.Marks // how far each place is read
	changes   screen.Marks // for each place, the last change shown since the last key

	unseen     []Unseen          // messages that wait for a key, at most maxUnseen
	overflowed bool              // maxUnseen was exceeded since the last key
	unlisted   ranges            // may contain mentions or direct messages that were not printed
	seenAhead  []chathistory.Ref // seen messages in other places that are still beyond the read position

	searchedFrom  screen.Marks // for each other place in seenAhead, its position at the last attempt to advance it
	readElsewhere bool         // the position of another place has advanced since the last Refresh
}

// New returns the tracker of a terminal that has printed nothing.
func New(config Config) *Tracker { return &Tracker{config: config} }

// Reset forgets what was printed, and starts from the given read positions.
func (t *Tracker) Reset(positions screen.Marks) { *t = Tracker{config: t.config, positions: positions} }

// Positions returns how far each place was read at this terminal.
func (t *Tracker) Positions() screen.Marks { return t.positions }

// LocalPosition returns how far a place was read at this terminal.
func (t *Tracker) LocalPosition(place string) id.Event { return t.positions.LastShown(place) }

// LastViewed returns the last event that was printed or skipped while a place was the current place.
func (t *Tracker) LastViewed(place string) id.Event { return t.viewed.LastShown(place) }

// LastPrinted returns the last event of a place that this terminal has printed or skipped.
func (t *Tracker) LastPrinted(place string) id.Event {
	return t.LastViewed(place).Max(t.LocalPosition(place))
}

// position returns how far a place was read at any terminal.
func (t *Tracker) position(place string) id.Event {
	return fsm.Query(t.config.Host.View, func(st *fsm.State) id.Event { return t.positionInState(st, place) })
}

func (t *Tracker) positionInState(st *fsm.State, place string) id.Event {
	stored := st.Rooms().ReadAt(room.Participant{Place: place, Who: t.config.User.Client().Identity()})
	return stored.Max(t.LocalPosition(place))
}

// IsUnvisited reports whether the user is in a room and has read nothing there since joining, at any terminal.
func (t *Tracker) IsUnvisited(st *fsm.State, place string) bool {
	m, isMember := st.Rooms().Member(room.Participant{Place: place, Who: t.config.User.Client().Identity()})
	return isMember && t.positionInState(st, place) == m.Since
}

func (t *Tracker) markRead(place string, at id.Event) {
	if place != "" && at.After(t.LocalPosition(place)) {
		t.config.Screen.MarkRead(place, at)
		t.positions = t.positions.WithReadPosition(place, at)
	}
}

// Enter makes place the current place. returnTo is the room in which the next login should start. printed is the last
// event that a resumed terminal has printed there, or zero.
func (t *Tracker) Enter(place, returnTo string, printed id.Event) {
	t.place, t.room = place, returnTo
	t.unlisted.drop(place) // The recap finds these messages again.
	t.view(printed, Unasked)
}

// Leave records that the terminal has followed the current place up to an event, and is about to enter another.
func (t *Tracker) Leave(upTo id.Event, cause Cause) {
	t.Printed(id.Event{}, cause)
	t.view(upTo, cause) // The position stays at the last message, so that the new place gets the newer position.
	t.unlisted.drop(t.place)
}

// Printed records that the current place has been printed or skipped up to an event. The caller must first pass the
// mentions and direct messages among them to Seen, AwaitKey or KeepUnread.
func (t *Tracker) Printed(upTo id.Event, cause Cause) {
	if t.view(upTo, cause) {
		t.advance()
	}
}

// view records output of the current place, and reports whether the user is there to read it.
func (t *Tracker) view(upTo id.Event, cause Cause) bool {
	t.viewed = t.viewed.WithReadPosition(t.place, upTo)
	if cause == Unasked && t.config.Kind.IsTerminal() {
		return false
	}
	t.attended = t.attended.WithReadPosition(t.place, t.LastViewed(t.place))
	return true
}

// advance moves the position of the current place as far as the rules allow.
func (t *Tracker) advance() {
	at := t.limitToSeen(t.place, t.attended.LastShown(t.place))
	if r := t.unlisted.find(t.place); r != nil && at.After(r.after) {
		at = r.after
	}
	t.markRead(t.place, at)
}

// Seen records that the user has seen messages of any place.
func (t *Tracker) Seen(all []chathistory.Ref) {
	seen := map[id.Event]bool{}
	for _, m := range all {
		seen[m.ID] = true
		if m.Place != t.place {
			t.seenAhead = append(t.seenAhead, m)
		}
	}
	t.unseen = slices.DeleteFunc(t.unseen, func(u Unseen) bool { return seen[u.ID] })
	t.trimUnlisted(seen)
	t.advancePastSeen(all)
	t.advance()
}

// KeyPressed marks as read what has arrived unasked. reprint gets the mentions and direct messages that have left the
// screen, oldest first. It returns those that it has printed again, and calls KeepUnread for others that still exist.
func (t *Tracker) KeyPressed(reprint func([]chathistory.Ref) []chathistory.Ref) {
	t.Printed(id.Event{}, Requested)
	t.overflowed = false
	if len(t.unseen)+len(t.changes) == 0 {
		return
	}
	t.prune()
	seen, scrolled := t.takeUnseen()
	t.Seen(append(seen, reprint(scrolled)...))
	t.ReadChanges()
	t.KeepRoomForNextLogin()
}

// ChangeShown records that the edits, deletions and reactions of a place were shown up to an event.
func (t *Tracker) ChangeShown(place string, at id.Event) {
	t.changes = t.changes.WithReadPosition(place, at)
}

// ReadChanges advances read positions past the changes that were shown, so that the next login does not repeat them.
func (t *Tracker) ReadChanges() {
	for _, m := range t.changes {
		switch {
		case !t.config.User.Events.Access.Reads(m.Place):
		case m.Place == t.place:
			t.Printed(m.At, Requested)
		default:
			t.ReadElsewhere(m.Place, m.At)
		}
	}
	t.changes = nil
}

// Refresh advances the positions that were held back by messages which another terminal has read since.
func (t *Tracker) Refresh() {
	if len(t.unseen)+len(t.unlisted) > 0 {
		t.prune()
		t.advance()
	}
	t.advancePastSeen(nil)
	t.readElsewhere = false
}

// prune stops tracking messages that the user has read on another terminal or can no longer access.
func (t *Tracker) prune() {
	access := &t.config.User.Events.Access
	t.config.Host.View(func(st *fsm.State) {
		done := func(place string, last id.Event) bool {
			return (access.Live && !access.Reads(place)) || !last.After(t.positionInState(st, place))
		}
		t.unseen = slices.DeleteFunc(t.unseen, func(u Unseen) bool { return done(u.Place, u.Version) })
		t.unlisted = slices.DeleteFunc(t.unlisted, func(r messageRange) bool { return done(r.place, r.through) })
	})
}
