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
	"moniker/sshfront/internal/chathistory"
)

// hashedKeyLevel is the feature level from which all nodes use the hash of a bot's message as its idempotency key.
const hashedKeyLevel = 3

// outgoingMessage is a message that a bot posts. The cluster posts it once per idempotency key.
//
// The key is a hash of the request ID, the recipient and the text, so that reusing an ID does not lose a message.
// Release 0.2.0 uses the request ID itself as the key, and during a rolling upgrade a bot may retry a request on a
// node of the other release. Below hashedKeyLevel, the request ID is therefore the key as long as it is unused. At
// every level, the request ID remains the key of a message that was already posted under it.
type outgoingMessage struct {
	who        id.Identity
	id         string // request ID chosen by the bot; may be empty
	to         string // room or nickname as given by the bot; stable even if the nickname changes owner
	place      string
	text       string
	emote      bool
	legacyText string   // text as release 0.2.0 stores it
	reply      id.Event // message being replied to
}

// hash returns an idempotency key that is unique to this message.
func (m *outgoingMessage) hash() string {
	fields := fmt.Appendf(nil, "%q %q %t %q", m.id, m.to, m.emote, m.text)
	if !m.reply.IsZero() {
		fields = fmt.Append(fields, m.reply)
	}
	sum := sha256.Sum256(fields)
	return base64.RawURLEncoding.EncodeToString(sum[:])[:people.MaxLine]
}

// idempotencyKey returns the key with which to propose the message.
func (m *outgoingMessage) idempotencyKey(r chathistory.Reader) string {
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
	if row, found := r.Find(m.place, at); (used && found && m.matches(row.Message)) || (!used && level < hashedKeyLevel) {
		return m.id
	}
	return hash
}

// matches reports whether a stored message has the same content as m.
func (m *outgoingMessage) matches(stored history.Message) bool {
	return (stored.Text == m.text || stored.Text == m.legacyText) && stored.Emote == m.emote
}

// hasKeyConflict reports whether the event that the cluster returned for the key belongs to a different message. This
// happens if two connections of a bot concurrently pick the same unused ID.
func (m *outgoingMessage) hasKeyConflict(r chathistory.Reader, key string, at id.Event) bool {
	if key != m.id {
		return false
	}
	row, found := r.Find(m.place, at)
	return !found || (!row.Deleted() && !row.Edited && !m.matches(row.Message))
}
