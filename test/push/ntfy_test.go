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

// behaviour selects how the stand-in for ntfy answers the pushes of a node.
type behaviour string

const (
	accepts      behaviour = "200"
	refuses      behaviour = "connection refused"
	hangs        behaviour = "hang"
	fails        behaviour = "503"
	limits       behaviour = "429"
	losesAnswer  behaviour = "accepted, answer lost"
	rejectsToken behaviour = "401"
	forbids      behaviour = "403" // the token has no write access
)

// failures are the behaviours that keep a node from pushing.
var failures = []behaviour{refuses, hangs, fails, losesAnswer, rejectsToken, forbids}

// isFailure reports whether b keeps a node from pushing. A 429 only limits it.
func (b behaviour) isFailure() bool { return b != accepts && b != limits }

// isTrouble reports whether b is a failure or a limit.
func (b behaviour) isTrouble() bool { return b != accepts }

// delivers reports whether ntfy publishes a message.
func (b behaviour) delivers() bool { return b == accepts || b == losesAnswer }

// ofCheck returns the answer to GET /v1/account, which needs neither write access nor quota.
func (b behaviour) ofCheck() behaviour {
	if b == forbids || b == limits {
		return accepts
	}
	return b
}

// request is a push, or a check of the account.
type request struct {
	at, ended    time.Time
	from         leader
	process      int
	outcome      behaviour
	isCheck      bool
	topic, title string
	lines        []string // without moreLine and renewalLine
	isCall       bool     // it has the highest priority
	sequenceID   string   // the push replaces an earlier one with this ID, and makes no sound
	isByBot      bool     // a line is the call of a room by a bot
	more         bool
	buttons      []button
}

// button is an action of a push. Its body is the ticket.
type button struct {
	Action, Label, URL, Body string
	Clear                    bool
}

const moreLine = "More messages wait for you."

var (
	renewalLine = regexp.MustCompile(`\nPushes show no details, because a key of yours was removed\. For a new address: /set push (on|text)$`)
	botCallLine = regexp.MustCompile(`^(#\w+ ` + botNick + `: |` + botNick + ` calls everybody in #)`)
)

func (r request) isDelivered() bool { return r.outcome.delivers() }

func (r request) mailbox() mailbox {
	switch {
	case r.isByBot && r.isCall:
		return botCalls
	case r.isCall:
		return personalCalls
	}
	return messages
}

func (r request) String() string {
	if r.isCheck {
		return fmt.Sprintf("%s check %v (%s)", stamp(r.at), r.from, r.outcome)
	}
	push := fmt.Sprintf("%s push %v to %s: %q, more: %t, call: %t (%s)", stamp(r.at), r.from, r.topic, r.lines, r.more, r.isCall, r.outcome)
	if r.sequenceID != "" {
		push += ", replaces: " + r.sequenceID
	}
	for _, b := range r.buttons {
		push += ", ticket: " + b.Body
	}
	return push
}

// ntfy stands in for the server, and records all requests. The zero value accepts them.
type ntfy struct {
	topic topic

	mu         sync.Mutex
	behaviours map[string]behaviour // by node
	requests   []request
}

// behave changes the answers to a node. A fault of the network or of the server also ends the node's subscription.
func (n *ntfy) behave(node string, b behaviour) {
	switch b {
	case hangs:
		n.topic.silence(node)
	case refuses, fails, losesAnswer, rejectsToken:
		n.topic.reset(node)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.behaviours == nil {
		n.behaviours = map[string]behaviour{}
	}
	n.behaviours[node] = b
}

func (n *ntfy) behaviourTo(node string) behaviour {
	n.mu.Lock()
	defer n.mu.Unlock()
	return cmp.Or(n.behaviours[node], accepts)
}

// record adds a request that has ended.
func (n *ntfy) record(r request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	r.ended = time.Now()
	n.requests = append(n.requests, r)
}

// received returns the requests that have ended, in the order of their beginning.
func (n *ntfy) received() []request {
	n.mu.Lock()
	defer n.mu.Unlock()
	slices.SortStableFunc(n.requests, func(a, b request) int { return a.at.Compare(b.at) })
	return slices.Clone(n.requests)
}

// pushes returns the received requests without the checks.
func (n *ntfy) pushes() []request {
	return filter(n.received(), func(r request) bool { return !r.isCheck })
}

const (
	serverURL = "http://ntfy.invalid"
	token     = "tk_moniker"
)

func hasToken(req *http.Request) bool { return req.Header.Get("Authorization") == "Bearer "+token }

func isPush(req *http.Request) bool { return req.Method == http.MethodPost && req.URL.Path == "/" }

func isCheck(req *http.Request) bool {
	return req.Method == http.MethodGet && req.URL.Path == "/v1/account"
}

// link connects one process to ntfy. It also works while the node is isolated from its peers.
type link struct {
	server  *ntfy
	process int
	sender  func() leader
}

func (l link) RoundTrip(req *http.Request) (*http.Response, error) {
	if !isPush(req) && !isCheck(req) {
		return l.serveTopic(req)
	}
	r, err := parseRequest(req)
	if err != nil {
		return nil, err
	}
	r.at, r.from, r.process = time.Now(), l.sender(), l.process
	r.outcome = l.server.behaviourTo(r.from.node)
	if !hasToken(req) {
		r.outcome = rejectsToken
	}
	if r.isCheck {
		r.outcome = r.outcome.ofCheck()
	}
	defer l.server.record(r)
	return r.outcome.answer(req)
}

// answer returns the response or the error that a node gets.
func (b behaviour) answer(req *http.Request) (*http.Response, error) {
	switch b {
	case refuses:
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	case losesAnswer:
		return nil, syscall.ECONNRESET
	case hangs:
		<-req.Context().Done()
		return nil, req.Context().Err()
	}
	return response(b), nil
}

func parseRequest(req *http.Request) (request, error) {
	if isCheck(req) {
		return request{isCheck: true}, req.Context().Err()
	}
	defer req.Body.Close()
	var body struct {
		Topic, Title, Message string
		SequenceID            string `json:"sequence_id"`
		Priority              int
		Actions               []button
	}
	if err := cmp.Or(req.Context().Err(), json.NewDecoder(req.Body).Decode(&body)); err != nil {
		return request{}, err
	}
	text, more := strings.CutSuffix(renewalLine.ReplaceAllString(body.Message, ""), moreLine)
	lines := strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
	return request{
		topic: body.Topic, title: body.Title, lines: lines, more: more, buttons: body.Actions,
		isCall: body.Priority == 5, sequenceID: body.SequenceID, isByBot: slices.ContainsFunc(lines, botCallLine.MatchString),
	}, nil
}

// answers has the status and the body that the real server sends.
var answers = map[behaviour]struct {
	status int
	body   string
}{
	accepts:      {http.StatusOK, `{"id":"sPs71M8A2T"}`},
	rejectsToken: {http.StatusUnauthorized, `{"code":40101,"http":401,"error":"unauthorized"}`},
	forbids:      {http.StatusForbidden, `{"code":40301,"http":403,"error":"forbidden"}`},
	limits:       {http.StatusTooManyRequests, `{"code":42901,"http":429,"error":"limit reached: too many requests"}`},
	fails:        {http.StatusServiceUnavailable, `{"http":503,"error":"service unavailable"}`},
}

func response(b behaviour) *http.Response {
	return &http.Response{
		StatusCode: answers[b].status,
		Header:     http.Header{"Content-Type": {"application/json"}},
		Body:       io.NopCloser(strings.NewReader(answers[b].body)),
	}
}
