// Package timeline shows one terminal what happens in the cluster, in the order that all users see.
// It knows which place the user looks at, what they have been shown, and what is unread elsewhere.
// It gets its events from a host.Reader, which decides what the user may read. It knows nothing of
// what is typed.
//
// Read means seen. A message for the user is seen if their key has made the terminal print it, or if they press a key
// while it is on the screen. The read position of their place follows the printed lines, but stays before each such
// message that is not seen. That of another place moves only over seen messages.
//
//	timeline.go   follows the events, and reports those that are lost; gap.go counts their messages
//	events.go     the text of each kind of event
//	messages.go   how messages, edits and reactions are shown
//	changed.go    the edits, deletions, reactions and topic that a terminal has missed; printed.go knows which concern it
//	alert.go      which messages ring, and what the desktop shows of them
//	arrival.go    what a user is shown on entering a place; backlog.go finds its messages, recap.go shows them
//	read.go       when a printed message counts as read; reading.go has what holds a position back
//	unlisted.go   messages for the user that were too many to print
//	unread.go     counts messages in other places
//	terminals.go  the user's sessions on other nodes
package timeline

import (
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/screen"
	"moniker/sshfront/internal/search"
)

const (
	maxRedraw  = 32 << 10 // bytes of lines in one redraw
	maxCatchUp = 1 << 20  // before the user leaves a place or the session
)

// Where is the place that a user looks at.
type Where struct {
	Place string // a room, or a conversation of two
	Room  string // Place, or the room to go back to from a conversation
	With  string // the other name of a conversation, as the prompt shows it; empty in a room
	Focus bool   // nothing of other places is shown
}

// InRoom returns where a user is who looks at a room.
func InRoom(name string) Where { return Where{Place: name, Room: name} }

// Title returns the place as the prompt shows it.
func (w Where) Title() string {
	if w.With != "" {
		return "@" + w.With
	}
	return w.Place
}

// Changes is what events have changed beyond the screen.
type Changes struct {
	Presence     bool // the user may be away or back, or the setting for that is another
	EarlierEnded bool // a session has ended that this terminal had on another node
	Writer       bool // /reply goes to another user than before
	Opened       bool // the room of the prompt is no longer private
}

// Timeline belongs to the goroutine that runs its session.
type Timeline struct {
	Where
	Read    screen.Marks // how far each place was read at this terminal
	Keyed   id.Event     // the last event before the user's last key
	Earlier []id.Session // the sessions that this terminal has had, on any node
	Deleted id.Event     // the last deletion in the place that another session has made
	Wrote   chat.Wrote   // who sent the user a private message last
	Printed Printed

	Searched *search.Recall // the last search; nil if there was none

	host   *host.Host
	user   *host.Attachment
	reader *host.Reader
	screen *screen.Screen
	live   bool // events are shown as they come

	reading   reading
	sight     chat.Target // see Sight
	meant     mention.Rule
	meantFor  string // the name that meant was made for; "" if it is out of date
	unread    unread
	bookmark  *chat.Bookmark // of the last /history or /mentions; may be nil
	alerter   alerter
	terminals terminals
	changes   Changes
	lost      id.Event        // the last event that the reader has lost
	left      departure       // from the last room that the user left
	joined    join            // the last one that was shown
	barred    map[string]bool // the rooms whose ban the user was shown
}

// New returns a timeline that shows nothing until the user arrives.
func New(h *host.Host, user *host.Attachment, s *screen.Screen) *Timeline {
	return &Timeline{
		Where: InRoom(room.Lobby), host: h, user: user, reader: user.NewReader(), screen: s, barred: map[string]bool{},
		terminals: terminals{host: h}, alerter: alerter{host: h, screen: s},
	}
}

func (t *Timeline) who() id.Identity { return t.user.Client().Identity() }

// Past returns the event up to which the terminal has been shown what happened.
func (t *Timeline) Past() id.Event { return t.reader.Position().Event }

// SetPast is for a terminal that another node has shown all up to an event.
func (t *Timeline) SetPast(e id.Event) { t.reader.Seek(host.Position{Event: e}) }

// Sight returns what the terminal has shown, as the target of a line that begins now.
func (t *Timeline) Sight() chat.Target {
	if t.live {
		t.host.View(func(st *fsm.State) { t.sight.PrivateRoom = ops.PrivateRoom(st, t.Place, t.who()) })
	}
	t.sight.Shown = t.Past()
	return t.sight
}

// AwaitOwnMessage records that the user has entered private text. Until a message of theirs is shown, their lowest line is
// one that cannot be found, because the text may be refused.
func (t *Timeline) AwaitOwnMessage() {
	unknownMessage := id.Event{Sub: 1} // no log entry has the index 0
	t.sight.Own = unknownMessage
}

// SetSight continues from the Sight of another node.
func (t *Timeline) SetSight(sight chat.Target) { t.sight = sight }

// Stop shows no more events until the user arrives again.
func (t *Timeline) Stop() {
	t.live = false
	t.reading.unlisted = unlisted{} // the next arrival finds those messages again
}

// ForgetReads forgets what was read at this terminal, so that it does not count for another user.
func (t *Timeline) ForgetReads() {
	t.Read = nil
	t.Keyed = id.Event{}
	t.reading = reading{}
	t.screen.DropMarks()
}

// TakeChanges returns what has changed since it was last called.
func (t *Timeline) TakeChanges() (c Changes) {
	c, t.changes = t.changes, Changes{}
	return c
}

// Reconnected reports whether the status row says that the user came from a lost node.
func (t *Timeline) Reconnected() bool { return !t.terminals.back.IsZero() }

// Due returns when Tick must be called, or zero.
func (t *Timeline) Due() time.Time {
	if at := t.reading.unlisted.due; t.terminals.back.IsZero() || (!at.IsZero() && at.Before(t.terminals.back)) {
		return at
	}
	return t.terminals.back
}

// Tick does what is due.
func (t *Timeline) Tick(now time.Time) {
	if !now.Before(t.terminals.back) {
		t.terminals.back = time.Time{}
	}
	if due := t.reading.unlisted.due; !due.IsZero() && !now.Before(due) {
		t.searchStep()
	}
}

// Look takes what the user may read from the newest applied state.
func (t *Timeline) Look() {
	t.user.Look()
	t.unread.forgetClosed(&t.user.Access)
}

// LoadPrefs makes the screen follow what the user has set, at any of their terminals.
func (t *Timeline) LoadPrefs() {
	row := fsm.Query(t.host.View, func(st *fsm.State) profile.Row { return st.Profiles().Of(t.who()) })
	t.screen.SetPrefs(row)
	t.meantFor = ""
	t.user.SetLang(t.screen.Prefs.Lang)
}

// Drain shows what has happened since the last call, and reports whether more is left. It does
// nothing while the outbox still has something to write, so that a slow client gets more events in
// one redraw, later.
func (t *Timeline) Drain() (more bool) {
	if !t.live || t.screen.Out.Over(0) {
		return false
	}
	for t.screen.Pending() < maxRedraw {
		if !t.follow(t.reader.Head()) {
			return false
		}
	}
	return true
}

// CatchUp shows all that has happened, so that what is shown next appears below it.
func (t *Timeline) CatchUp() { t.catchUp(t.reader.Head()) }

func (t *Timeline) catchUp(head uint64) {
	for t.live && t.screen.Pending() < maxCatchUp && t.follow(head) {
	}
}

// follow shows the next events before head. It reports false if there were none.
func (t *Timeline) follow(head uint64) bool {
	t.reader.LookAt(t.Place)
	b, more := t.reader.Next(head)
	if b.Lost > 0 {
		t.fellBehind(b.After, b.Until)
	}
	t.show(b.Events)
	if t.unread.stale {
		t.count(t.passed())
	} else if t.unread.edited {
		t.FollowReads()
	}
	return more
}

// fellBehind shows how many messages the user has missed between two events, because events were lost,
// and lists those that are meant for them. The history knows what was said. The number of lost events
// says little, because most are no messages.
func (t *Timeline) fellBehind(after, until id.Event) {
	var places []mention.Place
	g := gap{t: t, after: after.Max(t.lost)}
	t.host.View(func(st *fsm.State) {
		t.lost = t.host.PositionOf(st).Event
		if !until.IsZero() {
			t.lost = id.Event{Index: until.Index, Sub: until.Sub - 1}
		}
		places = mention.Unread(st, t.who(), t.ownReadAt)
		g.find(st)
	})
	t.LoadPrefs()
	history := t.user.Client().Past()
	missing := mention.Extend(history, places)
	history = history.After(missing)
	missing.Add(mention.Extend(history, g.places))
	rule := t.rule()
	hits := rule.Find(places)
	t.countIn(places, hits, t.lost)
	if t.Focus {
		places = slices.DeleteFunc(places, func(p mention.Place) bool { return p.Name != t.Place })
	}
	t.searchRest(places, g.after)
	hits = slices.DeleteFunc(hits, func(h mention.Hit) bool {
		return !h.ID.After(after) || h.ID.After(t.lost) || (t.Focus && h.Place != t.Place)
	})
	g.show(history, missing.Unavailable == nil)
	t.showLostChanges(history, g.after)
	list, rest := mention.Oldest(hits, maxPrinted)
	t.afterPrinting(t.listHits(list, rest, after), ByItself)
	t.readHere(t.lost)
	if note := missing.Note(); note != nil {
		t.screen.Answer(note.In(t.screen.Prefs.Lang))
	}
}

// passed returns the newest event that the reader has returned or lost.
func (t *Timeline) passed() id.Event {
	if t.lost.After(t.Past()) {
		return t.lost
	}
	return t.Past()
}
