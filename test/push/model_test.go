package push

import (
	"fmt"
	"time"

	"moniker/fsm/id"
	"moniker/test/support/testkey"
)

const (
	privateRoom = "#secret"
	botNick     = "pager" // the only bot
)

// mailbox is a kind of push. A phone has a separate interval for each kind.
type mailbox int

const (
	messages      mailbox = iota // mentions and direct messages
	personalCalls                // calls by people, and all calls of one user
	botCalls                     // calls of rooms by bots
)

type user struct {
	nick           string
	push, topic    string // the topic is empty while push is off or revoked
	exposed        string // the topic that the user had when a key was last removed
	banned, listed bool
	in, silenced   map[string]bool // by room
	muted          map[string]bool // by room, or "" for everywhere
	ignores        map[*user]bool
	readTo         map[string]id.Event // by place
}

func (u *user) identity() id.Identity { return testkey.ID(u.nick) }
func (u *user) keyword() string       { return "db" + u.nick }

// mention is a message that was addressed to one user when it was posted. It may be a direct message. The call of
// a room has a mention for each user.
type mention struct {
	id          id.Event
	from, to    *user
	place, text string
	isCall      bool
	byText      bool // it is no reply, direct message or call
	withdrawn   bool // it was deleted, or its text no longer addresses the user
	posted      time.Time
	evicted     timeline[bool]
	allowed     timeline[entry]
	rights      timeline[right]
}

// right is the topic under which a ticket answers a call, or else the reason why no ticket does.
type right struct {
	topic    string
	obstacle count
}

// entry is a line that may be pushed to a topic. The zero value allows nothing.
type entry struct {
	topic, line string
	allClear    string // may take the place of line, if the user is coming
}

func (m *mention) isDirect() bool { return m.place[0] != '#' }

func (m *mention) mailbox() mailbox {
	switch {
	case !m.isCall:
		return messages
	case m.from.nick == botNick && !m.isDirect():
		return botCalls
	}
	return personalCalls
}

// delay returns the age at which the mention is due.
func (m *mention) delay() time.Duration {
	if m.isCall {
		return 0
	}
	return delay
}

func (m *mention) String() string {
	place := m.place
	if m.isDirect() {
		place = "private"
	}
	return fmt.Sprintf("%q from %s to %s in %s at %s", m.text, m.from.nick, m.to.nick, place, stamp(m.posted))
}

// model records the users' state and mentions, according to the answers to their commands.
type model struct {
	allowlist  bool
	showsCalls bool // the nodes have --push-text
	mentions   []*mention
	owners     map[string]*user // by topic, including former topics
}

func (mo *model) admits(u *user) bool { return !u.banned && (u.listed || !mo.allowlist) }

// update records what may now be pushed about m, and whether it may be answered.
func (mo *model) update(m *mention) {
	m.allowed.set(mo.entryOf(m))
	m.rights.set(mo.rightTo(m))
}

// rightTo returns whether the recipient of m may now answer it with a tap.
func (mo *model) rightTo(m *mention) right {
	u := m.to
	switch {
	case !m.isCall:
		return right{obstacle: notCalled}
	case !mo.admits(u):
		return right{obstacle: lockedOut}
	case u.topic == "", u.topic == u.exposed:
		return right{obstacle: voidAddress}
	case !m.isDirect() && !u.in[m.place]:
		return right{obstacle: outsideRoom}
	case u.ignores[m.from]:
		return right{obstacle: ignoredCaller}
	case u.muted[""], u.muted[m.place]:
		return right{obstacle: muted}
	}
	return right{topic: u.topic}
}

// entryOf returns what a push may say about m now.
func (mo *model) entryOf(m *mention) entry {
	u := m.to
	switch {
	case u.topic == "", !mo.admits(u), u.ignores[m.from], u.silenced[m.place],
		m.withdrawn, !m.id.After(u.readTo[m.place]), !m.isDirect() && !u.in[m.place]:
		return entry{}
	case u.topic == u.exposed && m.isCall:
		return entry{topic: u.topic, line: "You are called to the chat."}
	case u.topic == u.exposed:
		return entry{topic: u.topic, line: "A message waits for you."}
	}
	mayShowText := mo.showsCalls && !m.isDirect() && m.place != privateRoom
	switch {
	case u.push == "text", mayShowText && m.isCall:
		return entry{topic: u.topic, line: m.lineWithText()}
	case mayShowText:
		return entry{topic: u.topic, line: m.lineWithoutText(), allClear: m.lineWithText()}
	}
	return entry{topic: u.topic, line: m.lineWithoutText()}
}

func (m *mention) lineWithText() string {
	if m.isDirect() {
		return "[" + m.from.nick + "] " + m.text
	}
	return m.place + " " + m.from.nick + ": " + m.text
}

func (m *mention) lineWithoutText() string {
	place := m.place
	if place == privateRoom {
		place = "a private room"
	}
	switch {
	case m.isDirect() && m.isCall:
		return m.from.nick + " calls you."
	case m.isDirect():
		return m.from.nick + " has sent you a direct message."
	case m.isCall:
		return m.from.nick + " calls everybody in " + place + "."
	}
	return m.from.nick + " has mentioned you in " + place + "."
}
