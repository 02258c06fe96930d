package bot

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/people"
)

// hashedLevel is the feature level from which all nodes know a bot's message by its hash.
const hashedLevel = 3

// message is what a bot says. The cluster says it once for each line id.
//
// The line id is a hash of the bot's id, the addressee and the text, so that an id that is used again loses
// nothing. But release 0.2.0 uses the bot's id itself, and in a rolling upgrade a bot repeats at a node of one
// release what a node of the other has not answered. So below hashedLevel the bot's id is the line id while it
// is free, and at every level it is for the message that has it already.
type message struct {
	who   id.Identity
	id    string // chosen by the bot; may be empty
	to    string // the room or the name that the bot has given, which stays when the name gets another owner
	place string
	text  string
	emote bool
	older string // text as release 0.2.0 stores it
}

// hash returns the line id that only this message has.
func (m *message) hash() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %t %q", m.id, m.to, m.emote, m.text))
	return base64.RawURLEncoding.EncodeToString(sum[:])[:people.MaxLine]
}

// line returns the line id under which to propose the message.
func (m *message) line(st *fsm.State) string {
	if m.id == "" {
		return rand.Text()
	}
	hash := m.hash()
	if _, said := st.People().Said(m.who, hash); said || len(m.id) > people.MaxLine {
		return hash
	}
	if at, used := st.People().Said(m.who, m.id); used && m.isAt(st, at) || !used && st.Level() < hashedLevel {
		return m.id
	}
	return hash
}

// isAt reports whether the history has this message at an event.
func (m *message) isAt(st *fsm.State, at id.Event) bool {
	from := st.History().From(m.place, at)
	return len(from) > 0 && from[0].ID == at && (from[0].Text == m.text || from[0].Text == m.older) && from[0].Emote == m.emote
}

// lostTo reports whether the event with which the cluster has answered a line id is another message. That
// happens if two connections of a bot take the same free id at once.
func (m *message) lostTo(st *fsm.State, line string, at id.Event) bool {
	if line != m.id {
		return false
	}
	from := st.History().From(m.place, at)
	changed := len(from) > 0 && from[0].ID == at && (from[0].Deleted() || from[0].Edited)
	return !changed && !m.isAt(st, at)
}
