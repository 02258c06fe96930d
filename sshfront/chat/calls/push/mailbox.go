package push

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/chat/chathistory"
)

// MaxAge is how long an unread message can wait for its push.
const MaxAge = 15 * time.Minute

const (
	unreadDelay = 30 * time.Second
	minDelay    = 5 * time.Second // lets read positions that an election has held up reach the new leader

	// minInterval is a phone's shortest interval for calls, for other messages and for /notify test. The manual promises
	// it, and tap.tapInterval and session.ownCallWatch depend on it.
	minInterval = time.Minute
	maxInterval = 8 * time.Minute

	// Android drops an app's notifications, even calls, while it shows 50 of them. The pushes of a user who reads nothing
	// therefore replace each other, by this many values of ntfy's sequence_id.
	sequenceIDs = 7

	maxEntries = 100 // for one user and place
)

// entry is a message that waits for a push. It holds no text, because the message may be edited or deleted.
type entry struct {
	id          id.Event
	author      id.Identity
	posted, due time.Time
}

// newEntry returns the entry for a message of the given age.
func newEntry(m *history.Message, age time.Duration, now time.Time) entry {
	e := entry{id: m.ID, author: m.From, posted: now.Add(-age), due: now}
	if !m.Call {
		e.due = now.Add(max(unreadDelay-age, minDelay))
	}
	return e
}

// lane is a kind of message that has its own mailbox for each user, so that the other kinds never delay it.
type lane byte

// The lanes, in the order in which they are served.
const (
	personalCalls lane = iota // the calls by people, and all calls in direct messages
	botCalls                  // the calls to rooms by bots, which a storm repeats
	mentions                  // all other messages for the user
)

// mailboxKey names one of a user's mailboxes.
type mailboxKey struct {
	who  id.Identity
	lane lane
}

func (k mailboxKey) isForCalls() bool { return k.lane != mentions }

// mailbox holds the messages that wait for a push to one user.
type mailbox struct {
	mailboxKey
	waiting map[string][]entry     // by place, oldest first
	pushed  map[id.Event]time.Time // when recent messages were pushed, so that an edit repeats no push

	backoffs map[string]backoff // by room; only in the lane botCalls

	attempted time.Time           // the last attempt to push
	mayRetry  bool                // the next attempt waits only for the limiter
	succeeded time.Time           // the last attempt that the server accepted
	interval  time.Duration       // the time from the last push to the next, if the user reads nothing
	positions map[string]id.Event // the user's read positions at the last push
	accepted  int                 // the number of attempts that the server accepted
}

func newMailbox(key mailboxKey) *mailbox {
	return &mailbox{mailboxKey: key, waiting: map[string][]entry{}, pushed: map[id.Event]time.Time{}, backoffs: map[string]backoff{}}
}

// mailboxes holds the mailboxes that are in use.
type mailboxes map[mailboxKey]*mailbox

// of returns a mailbox, which it creates if necessary.
func (all mailboxes) of(key mailboxKey) *mailbox {
	if all[key] == nil {
		all[key] = newMailbox(key)
	}
	return all[key]
}

// add inserts a message unless it is known. A full place keeps its oldest messages, which are due first, and its newest,
// which stay unread longest. It drops one from the middle, and prefers one by the author who is filling the place.
func (b *mailbox) add(place string, e entry) {
	all := b.waiting[place]
	i, known := findEntry(all, e.id)
	if known || !b.pushed[e.id].IsZero() {
		return
	}
	if b.lane == botCalls {
		b.backoffs[place] = b.backoffs[place].afterCall(e.posted)
	}
	all = slices.Insert(all, i, e)
	if len(all) > maxEntries {
		drop := maxEntries / 2
		drop += max(0, slices.IndexFunc(all[drop:maxEntries], func(other entry) bool { return other.author == e.author }))
		all = slices.Delete(all, drop, drop+1)
	}
	b.waiting[place] = all
}

// prune removes the messages that were read, tapped or have expired, and returns how many have expired.
func (b *mailbox) prune(st *fsm.State, now time.Time) (expired int64) {
	tapped := st.TappedCalls(b.who)
	for place, all := range b.waiting {
		for _, call := range tapped {
			all = entriesAfter(all, call)
		}
		read := readPosition(st, b.who, place)
		for len(all) > 0 && !all[0].id.After(read) {
			all = all[1:]
		}
		for len(all) > 0 && now.Sub(all[0].posted) > MaxAge {
			all = all[1:]
			expired++
		}
		b.waiting[place] = all
		if len(all) == 0 {
			delete(b.waiting, place)
		}
	}
	return expired
}

// entriesAfter returns the entries that follow a tapped call, or all entries if that call is not among them. A tap shows
// that some node has pushed its call, together with the older ones. It shows nothing about a newer call.
func entriesAfter(all []entry, call id.Event) []entry {
	if i, found := findEntry(all, call); found {
		return all[i+1:]
	}
	return all
}

// findEntry returns the position of a message among the entries of a place, or where it would be inserted.
func findEntry(all []entry, message id.Event) (i int, found bool) {
	return slices.BinarySearchFunc(all, message, func(e entry, wanted id.Event) int { return e.id.Compare(wanted) })
}

// isDue reports whether a message is due and the user may get another push.
func (b *mailbox) isDue(st *fsm.State, now time.Time) bool {
	if now.Sub(b.attempted) < minInterval && !b.mayRetry {
		return false
	}
	for place, all := range b.waiting {
		if slices.ContainsFunc(all, func(e entry) bool { return b.isEntryDue(place, e, now) }) {
			return now.Sub(b.succeeded) >= b.interval || b.hasReadSincePush(st)
		}
	}
	return false
}

func (b *mailbox) isEntryDue(place string, e entry, now time.Time) bool {
	return !now.Before(e.due) && !now.Before(b.backoffs[place].until)
}

// hasReadSincePush reports whether a read position has changed since the last push, or the user has read the first
// message of a new place. Leaving a room counts, because it deletes the position.
func (b *mailbox) hasReadSincePush(st *fsm.State) bool {
	for place, at := range b.positions {
		if readPosition(st, b.who, place) != at {
			return true
		}
	}
	return slices.ContainsFunc(st.Rooms().Reads(b.who), func(place string) bool {
		if _, known := b.positions[place]; known {
			return false
		}
		messages := st.History().After(place, id.Event{})
		return len(messages) > 0 && !messages[0].ID.After(readPosition(st, b.who, place))
	})
}

// sequenceID returns the ID under which the next push replaces an older one on the phone, or "" if it must not. A
// replacement makes no sound, so only the pushes at the longest interval have an ID.
func (b *mailbox) sequenceID(st *fsm.State) string {
	if b.interval < maxInterval || b.hasReadSincePush(st) {
		return ""
	}
	return "unread-" + strconv.Itoa(b.accepted%sequenceIDs)
}

// isUnused reports whether the mailbox can be forgotten. The user's next push then starts with the shortest interval.
func (b *mailbox) isUnused(now time.Time) bool {
	return len(b.waiting) == 0 && now.Sub(b.attempted) > MaxAge
}

// due returns the messages that have stayed unread long enough.
func (b *mailbox) due(now time.Time) (refs []chathistory.Ref) {
	for place, all := range b.waiting {
		for _, e := range all {
			if b.isEntryDue(place, e, now) {
				refs = append(refs, chathistory.Ref{Place: place, ID: e.id})
			}
		}
	}
	return refs
}

func (b *mailbox) remove(refs []chathistory.Ref) {
	for _, ref := range refs {
		b.waiting[ref.Place] = slices.DeleteFunc(b.waiting[ref.Place], func(e entry) bool { return e.id == ref.ID })
	}
}

// recordAttempt decides whether the next attempt may come early. After an unclear answer, ntfy may have published the
// push, or may fail for this push only. Endless early retries would then ring the phone, or starve the later lanes.
func (b *mailbox) recordAttempt(a answer, at time.Time) {
	wasEarly := at.Sub(b.attempted) < minInterval
	b.mayRetry = b.isForCalls() && (a.turnedAway || (a.isUnclear() && !wasEarly))
	b.attempted = at
}

// recordPush removes the messages that the last attempt has covered, and remembers them as pushed.
func (b *mailbox) recordPush(covered []chathistory.Ref) {
	b.remove(covered)
	maps.DeleteFunc(b.pushed, func(_ id.Event, at time.Time) bool { return b.attempted.Sub(at) > MaxAge })
	maps.DeleteFunc(b.backoffs, func(_ string, old backoff) bool { return b.attempted.Sub(old.lastCall) > quietTime })
	for _, ref := range covered {
		b.pushed[ref.ID] = b.attempted
		if old, backsOff := b.backoffs[ref.Place]; backsOff && !old.until.After(b.attempted) { // once for each room
			b.backoffs[ref.Place] = old.afterPush(b.attempted)
		}
	}
}

// startInterval begins the interval from the last attempt, which has succeeded, to the next push.
func (b *mailbox) startInterval(st *fsm.State) {
	b.succeeded = b.attempted
	b.accepted++
	if b.isForCalls() || b.interval == 0 || b.hasReadSincePush(st) {
		b.interval = minInterval
	} else {
		b.interval = min(2*b.interval, maxInterval)
	}
	b.positions = map[string]id.Event{}
	for _, place := range st.Rooms().Reads(b.who) {
		b.positions[place] = readPosition(st, b.who, place)
	}
}
