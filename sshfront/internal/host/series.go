package host

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"iter"
	"slices"
	"strconv"
	"strings"

	"moniker/fsm/people"
	"moniker/sshfront/lang"
)

// The id of a message in a series has these parts, and then its number in base 36.
const (
	ownerLen = 8 // digest of the id that the user has chosen, and of the place
	headLen  = 6 // digest of the first headBytes of the text
	saltLen  = 4 // digest of the owner's id before, so that a text that returns is not taken for a repeat
	nameLen  = ownerLen + headLen + saltLen
	chainLen = 8 // digest of the messages up to this one

	headBytes = 512 << 10
)

// ErrOtherText is the error for a text that begins like the one that was sent under the same id, and
// differs only after more than a command reads ahead.
var ErrOtherText = lang.New("This id was used for another long text with the same beginning. Nothing was sent. Use another id.")

// series gives the messages of a command their ids. The cluster remembers the last ids of each user,
// so a repeated command finds in the newest one how many messages were sent, and their digest. It skips
// them only if its own text begins with exactly these messages.
type series struct {
	name   string // begins each id
	number int    // of the last message
	chain  string // digest of the messages so far

	sent      int // messages that an earlier command has sent
	sentChain string
}

// newSeries returns the series for a text. again is the id that the user has chosen, or empty. ahead
// are the first messages of the text, and all reports that no more follow.
func newSeries(again, place string, remembered []people.Line, ahead iter.Seq[string], all bool) *series {
	if again == "" {
		return &series{name: rand.Text()[:nameLen]}
	}
	owner, last := digest(again, place)[:ownerLen], ""
	var before series
	for _, l := range slices.Backward(remembered) {
		if strings.HasPrefix(l.ID, owner) && len(l.ID) > nameLen+chainLen {
			sent, _ := strconv.ParseInt(l.ID[nameLen+chainLen:], 36, 32)
			last, before = l.ID, series{name: l.ID[:nameLen], sent: int(sent), sentChain: l.ID[nameLen : nameLen+chainLen]}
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
	name := owner + head[:headLen]
	if !all && n < before.sent && strings.HasPrefix(before.name, name) {
		return &before // next finds out whether the rest is the same, too
	}
	return &series{name: name + digest(last)[:saltLen]}
}

// next returns the id of the next message, or "" if it is not to be sent.
func (s *series) next(text string) (line string, err error) {
	s.number, s.chain = s.number+1, digest(s.chain, text)
	switch {
	case s.number > s.sent:
		return s.name + s.chain[:chainLen] + strconv.FormatInt(int64(s.number), 36), nil
	case s.number == s.sent && !strings.HasPrefix(s.chain, s.sentChain):
		return "", ErrOtherText
	}
	return "", nil
}

func digest(texts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(texts, "\x00")))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}
