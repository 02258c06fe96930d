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

// outgoingMessage is a message that a bot wants to post. The cluster posts at most one message per idempotency key.
//
// The idempotency key is normally a hash of the request ID, the recipient and the text, so that a new message with a
// reused ID is not dropped as a duplicate. Release 0.2.0 uses the plain request ID as the key, and during a rolling
// upgrade a bot may retry a request on a node of either release. Below hashedKeyLevel, the plain ID is therefore used
// unless another message has used that ID. At every level, a retry uses the plain ID if the message was already
// posted under the plain ID.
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

// hasKeyConflict reports whether the cluster has recorded a message other than m under the idempotency key. The at
// parameter is the event that the cluster returned. A conflict arises if two connections of a bot concurrently use
// the same new request ID.
func (m *outgoingMessage) hasKeyConflict(r chathistory.Reader, key string, at id.Event) bool {
	if key != m.id {
		return false
	}
	row, found := r.Find(m.place, at)
	return !found || (!row.Deleted() && !row.Edited && !m.matches(row.Message))
}
