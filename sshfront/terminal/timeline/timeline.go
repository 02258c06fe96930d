// Package timeline shows cluster events on one terminal, in the same order for all users. It tracks the user's
// current place, what they have been shown, and what is unread in other places. Events come from a delivery.Reader, which
// enforces what the user may read. The package does not handle input, and package reading decides what is read.
//
// This package words the greeting, joins, leaves and renames. Package texts says where other sentences belong.
//
//	timeline.go       reads the feed and handles gaps in it
//	gap.go            counts the messages in a gap
//	events.go         renders each kind of event
//	messages.go       renders messages, edits and reactions
//	missedchanges.go  shows missed edits, deletions, reactions and topics
//	printed.go        decides which of those changes concern the terminal
//	alert.go          rings the bell and sends desktop notifications
//	arrival.go        handles logins, reconnects and switching places
//	heading.go        describes the place of arrival
//	backlog.go        finds the messages to show on arrival
//	firstentry.go     adds the mentions from before the user joined a room
//	recap.go          prints those messages
//	mentionlist.go    lists the messages for the user that are not on the screen
//	pushoffer.go      offers push to a team member who has it off
//	read.go           reports printed messages and keys to package reading
//	unlisted.go       finds mentions that were too many to print
//	unread.go         counts unread messages in other places
//	unanswered.go     keeps the count of a direct message that is read
//	terminals.go      tracks the user's sessions on other nodes
package timeline

import (
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/delivery"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/chat/search"
	"moniker/sshfront/slash"
	"moniker/sshfront/terminal/reading"
	"moniker/sshfront/terminal/screen"
)

const (
	maxRedraw  = 32 << 10 // maximum bytes of output in one redraw
	maxCatchUp = 1 << 20  // maximum bytes of output when catching up, such as before leaving a place
)

// Location describes the place that a user is viewing.
type Location struct {
	Place string // a room or a direct conversation
	Room  string // the current room or, in a direct conversation, the room to return to
	With  string // the conversation partner's nickname as the prompt shows it; empty in a room
	Focus bool   // focus mode is on, which hides messages from other places, except calls
}

// RoomLocation returns the Location of a user who is viewing the given room.
func RoomLocation(name string) Location { return Location{Place: name, Room: name} }

// Title returns the place as the prompt shows it.
func (l Location) Title() string {
	if l.With != "" {
		return "@" + l.With
	}
	return l.Place
}

// Changes lists the effects of recent events that the session must react to.
type Changes struct {
	Presence             bool // the user's away status or the idle timeout may have changed
	PreviousSessionEnded bool // a session that this terminal had on another node has ended
	ReplyTarget          bool // the recipient of /reply has changed
	RoomBecamePublic     bool // another user has opened the current room to everybody
}

// Timeline shows cluster events on one terminal. Only the goroutine that runs the session may use it.
type Timeline struct {
	Location
	EventAtLastKey   id.Event              // the last event shown before the user's latest keypress
	OwnSessions      []id.Session          // the sessions that this terminal has had, on any node
	LastDeletion     id.Event              // the latest deletion in the current place by another session
	LastDirectSender chat.DirectMessageRef // the sender of the latest direct message to the user
	Printed          ScrollbackState
	ClearedCount     screen.Marks // what Unanswered returned for the current place before the user entered it

	LastSearch *search.Recall // the last search; nil if there was none

	host   *host.Host
	user   *host.Attachment
	reader *delivery.Reader
	screen *screen.Screen
	live   bool // events are shown as they come

	reading        *reading.Tracker
	mentionSearch  mentionSearch
	target         chat.Target // the messages that a command refers to if none is selected; see DefaultTarget
	cachedRule     mention.Rule
	cachedRuleNick string // the nickname that cachedRule was built for; "" if the rule is stale
	unread         unreadCounts
	historyCursor  *slash.Bookmark // cursor of the last /history or /mentions; may be nil
	alerter        alerter
	terminals      terminalTracker
	changes        Changes
	gapEnd         id.Event          // the last event that the feed reader skipped in a gap
	lastDeparture  departure         // the room that the user left most recently
	lastJoin       joinDedupKey      // the join that was shown most recently
	bannedRooms    map[string]bool   // rooms that the user knows they are banned from
	headings       map[string]uint32 // for each visited room, the checksum of what its last heading said
}

// New returns a timeline that shows no events until ShowWelcome or Resume is called.
func New(h *host.Host, user *host.Attachment, s *screen.Screen) *Timeline {
	t := &Timeline{
		Location: RoomLocation(room.Lobby), host: h, user: user, reader: user.Events.NewReader(), screen: s, bannedRooms: map[string]bool{},
		terminals: terminalTracker{host: h}, alerter: alerter{host: h, screen: s},
		unread: unreadCounts{places: map[string]unreadPlace{}}, headings: map[string]uint32{},
	}
	t.reading = reading.New(reading.Config{Host: h, User: user, Rule: t.mentionRule, Screen: s, Kind: s.Kind})
	return t
}

func (t *Timeline) identity() id.Identity { return t.user.Client().Identity() }

// IsPrivate reports whether the current place is a direct conversation or a private room. It takes no lock.
func (t *Timeline) IsPrivate() bool { return t.With != "" || !t.target.PrivateRoom.IsZero() }

// refreshPrivacy reloads whether the current place is a private room.
func (t *Timeline) refreshPrivacy() {
	t.host.View(func(st *fsm.State) { t.target.PrivateRoom = chat.PrivateRoomJoinEvent(st, t.Place, t.identity()) })
}

// LastShownEvent returns the event up to which the feed has been shown on the terminal.
func (t *Timeline) LastShownEvent() id.Event { return t.reader.Position().Event }

// SetLastShownEvent sets the feed position of a resumed terminal to the last event that its previous node showed.
func (t *Timeline) SetLastShownEvent(e id.Event) { t.reader.Seek(delivery.Position{Event: e}) }

// DefaultTarget returns the messages that a command such as /edit would refer to if the user started typing it now.
// The result depends on what the terminal has shown so far.
func (t *Timeline) DefaultTarget() chat.Target {
	if t.live {
		t.refreshPrivacy()
	}
	t.target.Shown = t.LastShownEvent()
	return t.target
}

// InvalidateLastOwnMessage stops commands such as /edit from defaulting to the user's last message, until the user's
// next message is shown. It is called when the user enters a direct message. That message may still be refused, and a
// command meant for it would then act on an older message.
func (t *Timeline) InvalidateLastOwnMessage() {
	unknownMessage := id.Event{Sub: 1} // no log entry has the index 0
	t.target.Own = unknownMessage
}

// SetDefaultTarget restores the value that DefaultTarget returned on another node.
func (t *Timeline) SetDefaultTarget(target chat.Target) { t.target = target }

// Stop stops showing events until the next call to ShowWelcome or Resume.
func (t *Timeline) Stop() {
	t.live = false
	t.mentionSearch = mentionSearch{}
	t.reading.ForgetUnlisted()
}

// ReadPositions returns how far each place was read at this terminal.
func (t *Timeline) ReadPositions() screen.Marks { return t.reading.Positions() }

// SetReadPositions restores the value that ReadPositions returned on another node.
func (t *Timeline) SetReadPositions(read screen.Marks) { t.reading.Reset(read) }

// ResetReadPositions discards this terminal's read positions, so that they are not applied to a different user.
func (t *Timeline) ResetReadPositions() {
	t.EventAtLastKey = id.Event{}
	t.reading.Reset(nil)
	t.screen.DropReadMarks()
}

// TakeChanges returns what has changed since it was last called.
func (t *Timeline) TakeChanges() (c Changes) {
	c, t.changes = t.changes, Changes{}
	return c
}

// RecentlyReconnected reports whether the status row should show that the user has reconnected after losing a node.
func (t *Timeline) RecentlyReconnected() bool { return !t.terminals.reconnectedUntil.IsZero() }

// NextDeadline returns when Tick must be called, or zero.
func (t *Timeline) NextDeadline() time.Time {
	if at := t.mentionSearch.due; t.terminals.reconnectedUntil.IsZero() || (!at.IsZero() && at.Before(t.terminals.reconnectedUntil)) {
		return at
	}
	return t.terminals.reconnectedUntil
}

// Tick expires the "reconnected" status and runs the next step of the background mention search when they are due.
func (t *Timeline) Tick(now time.Time) {
	if !now.Before(t.terminals.reconnectedUntil) {
		t.terminals.reconnectedUntil = time.Time{}
	}
	if due := t.mentionSearch.due; !due.IsZero() && !now.Before(due) {
		t.stepMentionSearch()
	}
}

// RefreshAccess reloads the places that the user may read from the latest applied state.
func (t *Timeline) RefreshAccess() {
	t.user.Events.RefreshAccess()
	t.unread.dropInaccessible(&t.user.Events.Access)
}

// LoadPrefs loads the user's settings from the state and applies them to the screen.
func (t *Timeline) LoadPrefs() {
	prefs := fsm.Query(t.host.View, func(st *fsm.State) profile.Row { return st.Profiles().OfUser(t.identity()) })
	t.screen.SetPrefs(prefs)
	t.cachedRuleNick = ""
	t.user.SetLang(t.screen.Prefs.Lang)
}

// ShowPendingEvents shows new events and reports whether more remain. It does nothing while the outbox has pending
// output, so that a slow client later gets more events in a single redraw.
func (t *Timeline) ShowPendingEvents() (more bool) {
	if !t.live || t.screen.Out.IsPendingOverLimit(0) {
		return false
	}
	for t.screen.PendingBytes() < maxRedraw {
		if !t.showNextBatch(t.reader.Next, t.reader.Head()) {
			return false
		}
	}
	return true
}

// CatchUp shows all pending events, so that the caller's next output appears below them.
func (t *Timeline) CatchUp() { t.catchUp(t.reader.Next, t.reader.Head()) }

// nextBatch is a method of delivery.Reader that returns the next events before head.
type nextBatch func(head uint64) (b delivery.Batch, more bool)

func (t *Timeline) catchUp(next nextBatch, head uint64) {
	for t.live && t.screen.PendingBytes() < maxCatchUp && t.showNextBatch(next, head) {
	}
}

// showNextBatch shows the next events before head. It reports false if there were none.
func (t *Timeline) showNextBatch(next nextBatch, head uint64) bool {
	t.reader.LookAt(t.Place)
	b, more := next(head)
	if b.Lost > 0 {
		t.handleFeedGap(b.LastBeforeLoss, b.FirstAfterLoss)
	}
	t.showEvents(b.Events)
	if t.unread.allStale {
		t.recountUnread(t.lastConsumedEvent())
	} else if t.unread.someStale {
		t.RefreshUnread()
	}
	return more
}

// handleFeedGap shows how many messages the user missed in a gap in the feed, and lists the messages addressed to the
// user. The count comes from the message history and not from the size of the gap, because most events are not
// messages.
func (t *Timeline) handleFeedGap(after, until id.Event) {
	var places []mention.Place
	g := feedGap{t: t, after: after.Max(t.gapEnd)}
	t.host.View(func(st *fsm.State) {
		t.gapEnd = delivery.LastEvent(st)
		if !until.IsZero() {
			t.gapEnd = id.Event{Index: until.Index, Sub: until.Sub - 1}
		}
		places = mention.UnreadPlaces(st, t.identity(), t.reading.LocalPosition)
		g.findMessages(st)
	})
	t.LoadPrefs()
	t.refreshPrivacy()
	history := t.user.Client().HistoryReader()
	missing := mention.LoadOlder(history, places)
	history = history.SkipArchiveIfUnavailable(missing)
	missing.Add(mention.LoadOlder(history, g.places))
	rule := t.mentionRule()
	hits := rule.Find(places)
	t.initUnreadCounts(places, hits, t.gapEnd)
	if t.Focus {
		places = slices.DeleteFunc(places, func(p mention.Place) bool { return p.Name != t.Place })
	}
	t.scheduleMentionSearch(places, g.after)
	hits = slices.DeleteFunc(hits, func(h mention.Hit) bool {
		return !h.ID.After(after) || h.ID.After(t.gapEnd) || t.isHiddenByFocus(h.Place, &h.Message)
	})
	g.showMarker(history, missing.Unavailable == nil)
	t.showChangesInGap(history, g.after)
	list, rest := mention.SelectOldest(hits, maxPrinted)
	t.recordPrinted(t.showMentionHits(list, rest, after), reading.Unasked)
	t.reading.Printed(t.gapEnd, reading.Unasked)
	if note := missing.ExplainUnavailable(); note != nil {
		t.screen.ShowResponse(note.In(t.screen.Prefs.Lang))
	}
}

// lastConsumedEvent returns the newest event that the feed reader has either returned or skipped in a gap.
func (t *Timeline) lastConsumedEvent() id.Event {
	if t.gapEnd.After(t.LastShownEvent()) {
		return t.gapEnd
	}
	return t.LastShownEvent()
}
