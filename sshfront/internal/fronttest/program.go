package fronttest

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"moniker/fsm/id"
	"moniker/sshfront/bot/client"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/record"
)

// Req is a request of moniker-json.
type Req = client.Request

// Program is alice on moniker-json, with the objects of package client.
type Program struct {
	*Visit
	Hello  client.Event
	events []client.Event // that no test has taken
	parsed int            // bytes of the output
}

// parse adds the new lines of the output to the events.
func (p *Program) parse() {
	for line := range strings.Lines(p.Stdout.String()[p.parsed:]) {
		var e client.Event
		p.Must(json.Unmarshal([]byte(line), &e))
		p.events, p.parsed = append(p.events, e), p.parsed+len(line)
	}
}

// take removes the first event that matches.
func (p *Program) take(match func(client.Event) bool) (e client.Event, found bool) {
	p.Settle()
	p.parse()
	i := slices.IndexFunc(p.events, match)
	if i < 0 {
		return e, false
	}
	e = p.events[i]
	p.events = slices.Delete(p.events, i, i+1)
	return e, true
}

// Gets takes the next event of a kind, which must have arrived.
func (p *Program) Gets(event string) client.Event {
	p.Helper()
	e, found := p.take(func(e client.Event) bool { return e.Event == event })
	if !found {
		p.Fatalf("there is no event %s: %s", event, p.Text())
	}
	return e
}

// GetsNo checks that no event of a kind has arrived.
func (p *Program) GetsNo(event string) {
	p.Helper()
	if e, found := p.take(func(e client.Event) bool { return e.Event == event }); found {
		p.Errorf("there is the event %+v", e)
	}
}

// Answer writes a request to an input, and returns its answer.
func (p *Program) Answer(input func(string), r Req) client.Event {
	p.Helper()
	p.requests++
	r.ID = fmt.Sprint("r", p.requests)
	line, err := json.Marshal(r)
	p.Must(err)
	input(string(line) + "\n")
	e, found := p.take(func(e client.Event) bool { return e.Request == r.ID })
	if !found {
		p.Fatalf("%.300s has no answer: %.3000s", line, p.Text())
	}
	return e
}

// Done makes a request that must succeed, and returns the answer.
func (p *Program) Done(r Req) client.Event {
	p.Helper()
	e := p.Answer(p.Input, r)
	if e.Event != "done" || e.Ignored != nil {
		p.Fatalf("%+v is answered with %s %q, and ignored are %q", r, e.Error, e.Text, e.Ignored)
	}
	return e
}

// Refused makes a request that must be refused with the error want.
func (p *Program) Refused(want string, r Req) {
	p.Helper()
	if e := p.Answer(p.Unchecked, r); e.Event != "refused" || e.Error != want || e.Text == "" {
		line, _ := json.Marshal(r)
		p.Errorf("%.300s is %s with %q, want %q: %.300s", line, e.Event, e.Error, want, e.Text)
	}
}

// Pages returns the texts of each page of an answer.
func (p *Program) Pages(r Req) string {
	p.Helper()
	var all []string
	for len(all) < 20 {
		e := p.Done(r)
		all, r.Page = append(all, TextsOf(e)), e.Next
		if e.Next == "" {
			break
		}
	}
	return strings.Join(all, " | ")
}

// TextsOf returns the texts of an event's messages, separated by spaces.
func TextsOf(e client.Event) string {
	return Joined(e.Messages, func(m client.Event) string { return m.Text })
}

// Joined returns the text of each element, separated by spaces.
func Joined[T any](all []T, text func(T) string) string {
	var parts []string
	for _, one := range all {
		parts = append(parts, text(one))
	}
	return strings.Join(parts, " ")
}

// EventID returns an event's ID as clients see it.
func EventID(e id.Event) string { return record.ID(e).String() }

// OwnerOf returns a user's identity as clients see it.
func OwnerOf(name string) string { return string(testkey.ID(name)) }
