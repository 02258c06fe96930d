package push

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// behaviour selects how the stand-in for ntfy answers a request.
type behaviour string

const (
	accepts     behaviour = "200"
	refuses     behaviour = "connection refused"
	hangs       behaviour = "hang"
	fails       behaviour = "503"
	limits      behaviour = "429"
	losesAnswer behaviour = "accepted, answer lost"
)

type request struct {
	at           time.Time
	from         leader
	outcome      behaviour
	topic, title string
	lines        []string // without moreLine and renewalLine
	isCall       bool     // it has the highest priority
	more         bool
}

const moreLine = "More messages wait for you."

var renewalLine = regexp.MustCompile(`\nPushes show no details, because a key of yours was removed\. For a new address: /set push (on|text)$`)

func (r request) isDelivered() bool { return r.outcome == accepts || r.outcome == losesAnswer }

// counts reports whether r uses up its user's request of that minute. A call does so only if it may have arrived.
func (r request) counts() bool { return !r.isCall || r.isDelivered() || r.outcome == hangs }

func (r request) String() string {
	return fmt.Sprintf("%s push %v to %s: %q, more: %t, call: %t (%s)", stamp(r.at), r.from, r.topic, r.lines, r.more, r.isCall, r.outcome)
}

// ntfy stands in for the server, and records all requests.
type ntfy struct {
	mu        sync.Mutex
	behaviour behaviour
	requests  []request
}

func (n *ntfy) behave(b behaviour) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.behaviour = b
}

func (n *ntfy) receive(r request) behaviour {
	n.mu.Lock()
	defer n.mu.Unlock()
	r.outcome = cmp.Or(n.behaviour, accepts)
	n.requests = append(n.requests, r)
	return r.outcome
}

func (n *ntfy) received() []request {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.requests)
}

// link connects one node to ntfy. It also works while the node is isolated from its peers.
type link struct {
	server *ntfy
	sender func() leader
}

func (l link) RoundTrip(req *http.Request) (*http.Response, error) {
	defer req.Body.Close()
	var body struct {
		Topic, Title, Message string
		Priority              int
	}
	if err := cmp.Or(req.Context().Err(), json.NewDecoder(req.Body).Decode(&body)); err != nil {
		return nil, err
	}
	text, more := strings.CutSuffix(renewalLine.ReplaceAllString(body.Message, ""), moreLine)
	lines := strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
	status := http.StatusOK
	r := request{at: time.Now(), from: l.sender(), topic: body.Topic, title: body.Title, lines: lines, more: more, isCall: body.Priority == 5}
	switch l.server.receive(r) {
	case accepts:
	case refuses:
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	case losesAnswer:
		return nil, syscall.ECONNRESET
	case hangs:
		<-req.Context().Done()
		return nil, req.Context().Err()
	case fails:
		status = http.StatusServiceUnavailable
	case limits:
		status = http.StatusTooManyRequests
	}
	return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(`{"id":"sPs71M8A2T"}`))}, nil
}
