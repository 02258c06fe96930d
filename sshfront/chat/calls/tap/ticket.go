package tap

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"io"
	"strings"

	"moniker/fsm/id"
	"moniker/sshfront/chat/record"
)

// MaxCalls is the number of calls that one ticket can answer.
const MaxCalls = 5

const (
	digestBytes    = 16
	maxTicketBytes = 200 // enough for MaxCalls of the largest IDs; a node hashes a ticket once for each user
)

// TopicName returns the name of the topic for taps. The token may be empty. install.md computes the same name with
// sha256sum, so that an operator can grant the topic before any node runs.
func TopicName(token, clusterID string) string {
	sum := sha256.Sum256([]byte(cmp.Or(token, clusterID)))
	return "answers-" + hex.EncodeToString(sum[:digestBytes])
}

// ticket is the text that a button posts, such as "812-1,790-1 MAC".
type ticket struct {
	calls string // the IDs, separated by commas
	mac   [digestBytes]byte
}

// newTicket returns the ticket with which the owner of a push topic answers up to MaxCalls calls.
func newTicket(pushTopic string, calls []id.Event) ticket {
	var ids []string
	for _, call := range calls {
		ids = append(ids, record.ID(call).String())
	}
	return newSigner(pushTopic).sign(strings.Join(ids, ","))
}

func (t ticket) String() string { return t.calls + " " + hex.EncodeToString(t.mac[:]) }

// parseTicket reports false for a text that is not a ticket. It does not check the MAC.
func parseTicket(text string) (t ticket, ok bool) {
	calls, digits, _ := strings.Cut(text, " ")
	mac, err := hex.DecodeString(digits)
	if err != nil || len(mac) != digestBytes || len(text) > maxTicketBytes {
		return ticket{}, false
	}
	t = ticket{calls: calls, mac: [digestBytes]byte(mac)}
	return t, t.ids() != nil
}

// ids returns the IDs of the calls, or nil if the list is invalid.
func (t ticket) ids() (all []id.Event) {
	for text := range strings.SplitSeq(t.calls, ",") {
		var call record.ID
		if len(all) == MaxCalls || call.UnmarshalText([]byte(text)) != nil || call == (record.ID{}) {
			return nil
		}
		all = append(all, id.Event(call))
	}
	return all
}

// signer signs any number of tickets with one push topic.
type signer struct{ mac hash.Hash }

func newSigner(pushTopic string) signer { return signer{hmac.New(sha256.New, []byte(pushTopic))} }

func (s signer) sign(calls string) ticket {
	s.mac.Reset()
	io.WriteString(s.mac, calls)
	return ticket{calls: calls, mac: [digestBytes]byte(s.mac.Sum(nil))}
}
