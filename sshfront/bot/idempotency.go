package bot

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"

	"moniker/fsm/id"
	"moniker/fsm/users"
)

// outgoingMessage is a message that a bot wants to post. The cluster posts at most one message per idempotency key.
type outgoingMessage struct {
	id    string // request ID chosen by the bot; may be empty
	to    string // room or nickname as given by the bot; stable even if the nickname changes owner
	text  string
	emote bool
	reply id.Event // message being replied to
}

// idempotencyKey returns the key with which to propose the message. The key is a hash of the request ID and the
// content, so that a new message with a reused ID is not dropped as a duplicate. A bot may retry on any node, so nodes
// of different releases must compute the same hash. A message without a request ID gets a random key.
func (m outgoingMessage) idempotencyKey() string {
	if m.id == "" {
		return rand.Text()
	}
	fields := fmt.Appendf(nil, "%q %q %t %q", m.id, m.to, m.emote, m.text)
	if !m.reply.IsZero() {
		fields = fmt.Append(fields, m.reply)
	}
	sum := sha256.Sum256(fields)
	return base64.RawURLEncoding.EncodeToString(sum[:])[:users.MaxIdempotencyKey]
}
