package bot

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/people"
	"moniker/sshfront/internal/past"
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
	older string   // text as release 0.2.0 stores it
	reply id.Event // the message that it answers
}

// hash returns the line id that only this message has.
func (m *message) hash() string {
	fields := fmt.Appendf(nil, "%q %q %t %q", m.id, m.to, m.emote, m.text)
	if !m.reply.IsZero() {
		fields = fmt.Append(fields, m.reply)
	}
	sum := sha256.Sum256(fields)
	return base64.RawURLEncoding.EncodeToString(sum[:])[:people.MaxLine]
}

// line returns the line id under which to propose the message.
func (m *message) line(r past.Reader) string {
	if m.id == "" {
		return rand.Text()
	}
	var at id.Event
	hash := m.hash()
	hashed := false
	used := false
	level := uint64(0)
	r.View(func(st *fsm.State) {
		_, hashed = st.People().Said(m.who, hash)
		at, used = st.People().Said(m.who, m.id)
		level = st.Level()
	})
	if hashed || len(m.id) > people.MaxLine {
		return hash
	}
	if row, kept := r.Find(m.place, at); (used && kept && m.is(row.Message)) || (!used && level < hashedLevel) {
		return m.id
	}
	return hash
}

// is reports whether a message of the history is this one.
func (m *message) is(said history.Message) bool {
	return (said.Text == m.text || said.Text == m.older) && said.Emote == m.emote
}

// lostTo reports whether the event with which the cluster has answered a line id is another message. That
// happens if two connections of a bot take the same free id at once.
func (m *message) lostTo(r past.Reader, line string, at id.Event) bool {
	if line != m.id {
		return false
	}
	row, kept := r.Find(m.place, at)
	return !kept || (!row.Deleted() && !row.Edited && !m.is(row.Message))
}
