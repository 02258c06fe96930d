package fronttest

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"moniker/fsm/id"
	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat/record"
	"moniker/test/support/testkey"
)

// Req is a moniker-json request.
type Req = client.Request

// JSONClient is alice's moniker-json connection. It uses the request and event types of package client.
type JSONClient struct {
	*Client
	Hello  client.Event
	events []client.Event // events that the test has not consumed yet
	parsed int            // number of output bytes already parsed
}

// parse adds the new lines of the output to the events.
func (c *JSONClient) parse() {
	for line := range strings.Lines(c.Stdout.String()[c.parsed:]) {
		var e client.Event
		c.Must(json.Unmarshal([]byte(line), &e))
		c.events, c.parsed = append(c.events, e), c.parsed+len(line)
	}
}

// takeEvent removes and returns the first event that matches.
func (c *JSONClient) takeEvent(match func(client.Event) bool) (e client.Event, found bool) {
	c.WaitIdle()
	c.parse()
	i := slices.IndexFunc(c.events, match)
	if i < 0 {
		return e, false
	}
	e = c.events[i]
	c.events = slices.Delete(c.events, i, i+1)
	return e, true
}

// ExpectEvent consumes and returns the next event of the given type. It fails the test if none has arrived.
func (c *JSONClient) ExpectEvent(event string) client.Event {
	c.Helper()
	e, found := c.takeEvent(func(e client.Event) bool { return e.Event == event })
	if !found {
		c.Fatalf("there is no event %s: %s", event, c.Text())
	}
	return e
}

// AssertNoEvent checks that no event of a kind has arrived.
func (c *JSONClient) AssertNoEvent(event string) {
	c.Helper()
	if e, found := c.takeEvent(func(e client.Event) bool { return e.Event == event }); found {
		c.Errorf("there is the event %+v", e)
	}
}

// RoundTrip sends a request through the input function and returns the response.
func (c *JSONClient) RoundTrip(input func(string), r Req) client.Event {
	c.Helper()
	c.requests++
	r.ID = fmt.Sprint("r", c.requests)
	line, err := json.Marshal(r)
	c.Must(err)
	input(string(line) + "\n")
	e, found := c.takeEvent(func(e client.Event) bool { return e.Request == r.ID })
	if !found {
		c.Fatalf("%.300s has no answer: %.3000s", line, c.Text())
	}
	return e
}

// MustSucceed makes a request that must succeed, and returns the answer.
func (c *JSONClient) MustSucceed(r Req) client.Event {
	c.Helper()
	e := c.RoundTrip(c.Input, r)
	if e.Event != "done" || e.Ignored != nil {
		c.Fatalf("%+v is answered with %s %q, and ignored are %q", r, e.Error, e.Text, e.Ignored)
	}
	return e
}

// AssertRefused makes a request and checks that it is refused with the given error.
func (c *JSONClient) AssertRefused(want string, r Req) {
	c.Helper()
	if e := c.RoundTrip(c.UncheckedInput, r); e.Event != "refused" || e.Error != want || e.Text == "" {
		line, _ := json.Marshal(r)
		c.Errorf("%.300s is %s with %q, want %q: %.300s", line, e.Event, e.Error, want, e.Text)
	}
}

// FetchAllPages follows a request's pagination and returns the message texts, with " | " between pages.
func (c *JSONClient) FetchAllPages(r Req) string {
	c.Helper()
	var all []string
	for len(all) < 20 {
		e := c.MustSucceed(r)
		all, r.Page = append(all, MessageTexts(e)), e.Next
		if e.Next == "" {
			break
		}
	}
	return strings.Join(all, " | ")
}

// MessageTexts returns the texts of an event's messages, separated by spaces.
func MessageTexts(e client.Event) string {
	return JoinFunc(e.Messages, func(m client.Event) string { return m.Text })
}

// JoinFunc returns the text of each element, separated by spaces.
func JoinFunc[T any](all []T, text func(T) string) string {
	var parts []string
	for _, one := range all {
		parts = append(parts, text(one))
	}
	return strings.Join(parts, " ")
}

// EventID returns an event's ID as clients see it.
func EventID(e id.Event) string { return record.ID(e).String() }

// OwnerID returns a user's identity as clients see it.
func OwnerID(name string) string { return string(testkey.ID(name)) }
