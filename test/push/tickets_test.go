package push

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"moniker/fsm/id"
)

// ticketFormat leaves no room for the name of a user or a room.
var ticketFormat = regexp.MustCompile(`^(\d+-\d+(?:,\d+-\d+){0,4}) [0-9a-f]{32}$`)

// ticket is a list of calls under the MAC of a user's topic.
type ticket struct {
	topic string
	calls []string
}

func idOf(e id.Event) string { return fmt.Sprintf("%d-%d", e.Index, e.Sub) }

func (t ticket) String() string {
	calls := strings.Join(t.calls, ",")
	mac := hmac.New(sha256.New, []byte(t.topic))
	mac.Write([]byte(calls))
	return fmt.Sprintf("%s %.16x", calls, mac.Sum(nil))
}

// callsOf returns the IDs in a text that has the format of a ticket.
func callsOf(text string) []string {
	match := ticketFormat.FindStringSubmatch(text)
	if match == nil {
		return nil
	}
	return strings.Split(match[1], ",")
}

// parseTicket returns false unless text is a ticket under a present or former topic of a user.
func (o *oracle) parseTicket(text string) (ticket, bool) {
	calls := callsOf(text)
	for topic := range o.owners {
		if t := (ticket{topic, calls}); calls != nil && t.String() == text {
			return t, true
		}
	}
	return ticket{}, false
}

// mentionOf returns the mention of a user in the message with the given ID, or nil.
func (o *oracle) mentionOf(u *user, message string) *mention {
	for _, m := range o.mentions {
		if m.to == u && idOf(m.id) == message {
			return m
		}
	}
	return nil
}

// mayAnswer reports whether a ticket under the topic was valid for m at about time t, whatever the age of m.
func (m *mention) mayAnswer(topic string, t time.Time) bool {
	return m.rights.near(t, blur, func(r right) bool { return r.topic == topic })
}

// mustAnswer reports whether a ticket under the topic was valid for m throughout a period.
func (m *mention) mustAnswer(topic string, from, to time.Time) bool {
	return !m.rights.within(latest(from.Add(-blur), m.rights[0].at), to.Add(blur), func(r right) bool { return r.topic != topic })
}

// checkButton requires that a ticket lists only calls that its push shows and its user may answer. A sender that has had
// no trouble with ntfy must add the button, with the newest call of each place.
func (o *oracle) checkButton(r request) {
	shown := filter(o.mentions, func(m *mention) bool { return m.isCall && o.shows(r, m) })
	listed := map[string]*mention{} // by place
	for _, b := range r.buttons {
		t, _ := o.parseTicket(b.Body)
		want := button{Action: "http", Label: "I am coming", URL: serverURL + "/" + tapTopic + "?up=1", Body: b.Body, Clear: true}
		if b != want || t.topic != r.topic || len(r.buttons) > 1 {
			o.violate(wrongButton, "%+v in %v", b, r)
			return
		}
		for _, call := range t.calls {
			m := o.mentionOf(o.owners[r.topic], call)
			if !slices.Contains(shown, m) || !m.mayAnswer(r.topic, r.at) || listed[m.place] != nil {
				o.violate(wrongButton, "%s is not allowed in %v", call, r)
				return
			}
			listed[m.place] = m
		}
	}
	sender := o.situations.at(r.at).value.of(r.from.node)
	if len(shown) == 0 || !o.isSteady(r.at) || o.hasMet(sender, r.at, behaviour.isTrouble) {
		return
	}
	if slices.ContainsFunc(shown, func(m *mention) bool { return !m.mustAnswer(r.topic, r.at, r.at) }) {
		o.tally[noButtons]++
		return
	}
	o.tally[buttons]++
	if len(r.buttons) == 0 {
		o.violate(wrongButton, "no button: %v", r)
		return
	}
	for _, m := range shown {
		isCertain := r.at.Sub(m.posted) > settled && o.isOwed(m, r.at)
		if isCertain && (listed[m.place] == nil || m.id.After(listed[m.place].id)) {
			o.violate(wrongButton, "the ticket does not answer %v: %v", m, r)
		}
	}
}
