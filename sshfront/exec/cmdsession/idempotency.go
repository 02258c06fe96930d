package cmdsession

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"iter"
	"slices"
	"strconv"
	"strings"

	"moniker/fsm/id"
	"moniker/fsm/users"
	"moniker/sshfront/text/lang"
)

// These are the lengths of the digests that make up a message's idempotency key. The key ends with the message's
// sequence number in base 36.
const (
	scopeLen  = 8 // digest of the user-chosen key and the place
	headLen   = 6 // digest of the first headBytes of the text
	saltLen   = 4 // digest of the previous key in this scope, so that a recurring text is not mistaken for a retry
	prefixLen = scopeLen + headLen + saltLen
	chainLen  = 8 // digest of the messages up to this one

	headBytes = 512 << 10
)

// ErrIdempotencyKeyReused means that a different text with the same beginning was already sent under this idempotency
// key. The command mistook its text for a retry, because it reads ahead only the beginning.
var ErrIdempotencyKeyReused = lang.New("This id was used for another long text with the same beginning. Nothing was sent. Use another id.")

// idempotencyKeys generates an idempotency key for each message of a command. The cluster remembers the most recent
// keys of each user. From the newest key, a retried command learns how many messages were already sent, and their
// digest. The command skips those messages only if its own text begins with exactly the same messages.
type idempotencyKeys struct {
	prefix string // common prefix of all generated keys
	number int    // sequence number of the last message
	chain  string // digest of the messages so far

	sent      int // number of messages that an earlier command has sent
	sentChain string
}

// newIdempotencyKeys returns the key generator for a text. commandKey is the key that the user chose, and may be
// empty. The ahead sequence yields the first messages of the text, and complete means that no more follow.
func newIdempotencyKeys(commandKey, place string, remembered []users.KeyedPost, ahead iter.Seq[string], complete bool) *idempotencyKeys {
	if commandKey == "" {
		return &idempotencyKeys{prefix: rand.Text()[:prefixLen]}
	}
	scope, last := digest(commandKey, place)[:scopeLen], ""
	var before idempotencyKeys
	for _, l := range slices.Backward(remembered) {
		if strings.HasPrefix(l.ID, scope) && len(l.ID) > prefixLen+chainLen {
			sent, _ := strconv.ParseInt(l.ID[prefixLen+chainLen:], 36, 32)
			last, before = l.ID, idempotencyKeys{prefix: l.ID[:prefixLen], sent: int(sent), sentChain: l.ID[prefixLen : prefixLen+chainLen]}
			break
		}
	}
	head := digest()
	chain := ""
	n := 0
	size := 0
	for text := range ahead {
		chain, n = digest(chain, text), n+1
		if n == before.sent && strings.HasPrefix(chain, before.sentChain) {
			return &before
		}
		if size < headBytes {
			head, size = chain, size+len(text)+1
		} else if n >= before.sent {
			break
		}
	}
	name := scope + head[:headLen]
	if !complete && n < before.sent && strings.HasPrefix(before.prefix, name) {
		return &before // idempotencyKeys.next later verifies that the rest of the text matches too
	}
	return &idempotencyKeys{prefix: name + digest(last)[:saltLen]}
}

// next returns the key for the next message, or "" if the message must be skipped.
func (k *idempotencyKeys) next(text string) (key string, err error) {
	k.number, k.chain = k.number+1, digest(k.chain, text)
	switch {
	case k.number > k.sent:
		return k.prefix + k.chain[:chainLen] + strconv.FormatInt(int64(k.number), 36), nil
	case k.number == k.sent && !strings.HasPrefix(k.chain, k.sentChain):
		return "", ErrIdempotencyKeyReused
	}
	return "", nil
}

// findFirst returns the first message that was sent with these keys, or zero if the cluster does not remember it.
func (k *idempotencyKeys) findFirst(remembered []users.KeyedPost) id.Event {
	for _, l := range remembered {
		if rest, ours := strings.CutPrefix(l.ID, k.prefix); ours && len(rest) > chainLen && rest[chainLen:] == "1" {
			return l.At
		}
	}
	return id.Event{}
}

func digest(texts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(texts, "\x00")))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}
