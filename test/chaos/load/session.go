package load

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"moniker/test/chaos/record"
)

const (
	readSize = 64 << 10

	// How long a client waits for one answer. Some wait until a node that was cut off is back.
	patienceLeast, patienceMore = 5 * time.Second, 30 * time.Second
)

// session is one connection of a client. One goroutine, in chat, sends commands, and two read the
// output.
type session struct {
	c           *client
	number      int
	node        string
	shell       *shell
	rng         *rand.Rand
	closed      chan struct{} // closed when both readers have ended
	abandoned   chan struct{} // closed when the client gives up a dead connection
	abandonOnce sync.Once
	patience    time.Duration

	mu      sync.Mutex
	name    string
	place   string
	arrival int
	pending *record.Op    // the operation without an answer; at most one
	moving  bool          // a change of room has no answer yet
	marker  string        // an unknown command whose error shows that everything before it is done
	refusal string        // the first refusal before the marker's error
	changed chan struct{} // closed and replaced when one of these fields changes
}

// ask records an operation and sends its command.
func (s *session) ask(op record.Op, line string) *record.Op {
	op.Client, op.Identity, op.Session, op.Node = s.c.number, s.c.key.fingerprint, s.number, s.node
	o := s.c.crowd.recorder.begin(op)
	s.mu.Lock()
	s.pending = o
	s.mu.Unlock()
	s.send(line)
	return o
}

// send writes a line. If the write blocks for too long, it closes the connection. chat notices a
// closed connection.
func (s *session) send(line string) {
	guard := time.AfterFunc(s.patience, func() { s.shell.conn.Close() })
	defer guard.Stop()
	_, _ = s.shell.in.Write([]byte(line + "\n"))
}

// awaitAnswer waits until nothing is pending. It returns false if there is no answer in time.
func (s *session) awaitAnswer(ctx context.Context) bool {
	late := time.NewTimer(s.patience)
	defer late.Stop()
	for {
		s.mu.Lock()
		idle, news := s.pending == nil && !s.moving && s.marker == "", s.changed
		s.mu.Unlock()
		if idle {
			return true
		}
		select {
		case <-news:
		case <-s.closed:
			return false
		case <-s.abandoned:
			return false
		case <-late.C:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// update changes the fields that awaitAnswer checks.
func (s *session) update(f func()) {
	s.mu.Lock()
	f()
	close(s.changed)
	s.changed = make(chan struct{})
	s.mu.Unlock()
}

// completePending records the answer before it wakes awaitAnswer.
func (s *session) completePending(outcome record.Outcome, update func(*record.Op)) {
	s.mu.Lock()
	op := s.pending
	s.mu.Unlock()
	if op == nil {
		return
	}
	s.c.crowd.recorder.complete(op, outcome, update)
	s.update(func() {
		if s.pending == op {
			s.pending = nil
		}
	})
}

// readOutput reads standard output and standard error until they end.
func (s *session) readOutput() {
	var wg sync.WaitGroup
	wg.Go(s.readOut)
	wg.Go(s.readErr)
	wg.Wait()
	close(s.closed)
}

func (s *session) readOut() {
	view := newScreen()
	buf := make([]byte, readSize)
	for {
		n, err := s.shell.out.Read(buf)
		s.shell.heard.Store(int64(s.c.crowd.recorder.now()))
		for _, e := range view.feed(buf[:n]) {
			s.stdoutEvent(e)
		}
		if err != nil {
			return
		}
	}
}

// stdoutEvent handles a row of standard output.
func (s *session) stdoutEvent(e screenEvent) {
	b := s.c.crowd.recorder
	switch e.kind {
	case messageShown:
		s.mu.Lock()
		place, name, under := s.place, s.name, s.pending
		l := record.Line{
			Client: s.c.number, Session: s.number, At: b.now(), Place: place, From: e.from, Text: e.text,
			Old: e.old, Below: e.below, Listed: e.listed, Arrival: s.arrival,
		}
		s.mu.Unlock()
		if e.direct {
			l.Place = e.place
		}
		if e.own {
			l.From = name
		}
		b.addLine(l)
		if under != nil && under.Text == e.text {
			s.shell.proof.Store(int64(under.Call))
			s.completePending(record.OK, nil)
		}
	case roomEntered:
		var under *record.Op
		s.update(func() {
			s.place, s.moving = e.place, false
			s.arrival++
			under = s.pending
		})
		if under != nil && under.Kind == record.Claim && under.Left == "" {
			s.completePending(record.OK, nil)
		}
	case messagesSkipped:
		b.addSkip(record.Skip{Client: s.c.number, Session: s.number, At: b.now(), Count: e.count})
	}
}

func (s *session) readErr() {
	var rest string
	buf := make([]byte, readSize)
	for {
		n, err := s.shell.err.Read(buf)
		s.shell.heard.Store(int64(s.c.crowd.recorder.now()))
		rest += string(buf[:n])
		for {
			row, more, ok := strings.Cut(rest, "\n")
			if !ok {
				break
			}
			rest = more
			s.stderrLine(strings.TrimRight(row, "\r"))
		}
		if err != nil {
			return
		}
	}
}

// stderrLine handles a line of standard error, which explains why a command was not executed.
func (s *session) stderrLine(row string) {
	if fromOpenSSH(row) {
		return
	}
	s.mu.Lock()
	under, sync := s.pending, s.marker
	if sync != "" && !strings.Contains(row, sync) && s.refusal == "" {
		s.refusal = row
	}
	s.mu.Unlock()
	says := func(what string) bool { return strings.Contains(row, what) }
	why := func(op *record.Op) { op.Why = shorten(row) }
	switch {
	case strings.HasPrefix(row, "You are fast"):
	case sync != "":
		if says(sync) {
			if strings.HasPrefix(row, "Not sent: ") && s.unanswered() {
				return // the session ends, and the command before the marker has no answer
			}
			s.markerSeen()
		}
	case under == nil:
	case under.Kind == record.Claim:
		s.loginRefusal(row)
	case says("It is not known whether"):
		s.completePending(record.Unknown, why)
	case strings.HasPrefix(row, "Not sent: "):
		s.completePending(record.Unsent, why)
	case under.Kind == record.Direct:
		s.completePending(record.Refused, why)
	}
}

// fromOpenSSH reports whether the client itself has written a line, because its connection has ended. That says nothing
// about a command.
func fromOpenSSH(row string) bool {
	return slices.ContainsFunc([]string{
		"Connection to ", "Connection closed by ", "Connection reset by ", "Read from remote host ", "Timeout, server ",
		"Received disconnect from ", "Disconnected from ", "client_loop: ", "ssh_dispatch_run_fatal: ",
	}, func(start string) bool { return strings.HasPrefix(row, start) })
}

// markerSeen is called when everything sent before the marker is done.
func (s *session) markerSeen() {
	var no string
	var op *record.Op
	s.update(func() {
		no, op = s.refusal, s.pending
		s.refusal, s.marker = "", ""
		if no != "" {
			s.moving = false
		}
		if op != nil && no == "" {
			s.name = op.Name
		}
	})
	switch {
	case op == nil:
	case no == "":
		s.completePending(record.OK, nil)
	case strings.Contains(no, "nobody has answered yet"), strings.Contains(no, "was not answered"), strings.HasPrefix(no, "It is not known"):
		s.completePending(record.Unknown, func(op *record.Op) { op.Why = shorten(no) })
	case strings.HasPrefix(no, "Not done: "):
		s.completePending(record.Unsent, func(op *record.Op) { op.Why = shorten(no) })
	default:
		s.completePending(record.Refused, func(op *record.Op) { op.Why, op.State = shorten(no), nameState(no) })
	}
}

// unanswered reports whether there was no refusal before the marker.
func (s *session) unanswered() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.refusal == ""
}

// loginRefusal handles a line of the refusal at login. It names the owner first and ends with what
// to do.
func (s *session) loginRefusal(row string) {
	s.mu.Lock()
	op := s.pending
	s.mu.Unlock()
	b := s.c.crowd.recorder
	note := func(change func(*record.Op)) {
		b.mu.Lock()
		change(op)
		b.mu.Unlock()
	}
	switch {
	case strings.Contains(row, "belongs to another key") || strings.Contains(row, "looks like "):
		note(func(op *record.Op) { op.Why, op.State = shorten(row), nameState(row) })
	case strings.HasPrefix(row, "  its key "):
		note(func(op *record.Op) { op.Owner = strings.TrimSpace(strings.TrimPrefix(row, "  its key ")) })
	case strings.HasPrefix(row, "If ") && strings.Contains(row, " is you, connect with that key"):
		s.completePending(record.Refused, nil)
	case strings.Contains(row, "it cannot give out names now"):
		s.completePending(record.Unsent, func(op *record.Op) { op.Why = shorten(row) })
	case strings.Contains(row, "has no answer from the other nodes"):
		note(func(op *record.Op) { op.Why = shorten(row) }) // the claim may have been sent, so the outcome is unknown
	case strings.HasPrefix(row, "You have ") || strings.Contains(row, "No more names"):
		s.completePending(record.Refused, func(op *record.Op) { op.Why, op.State = shorten(row), "limit" })
	}
}

// nameState returns the state of another user's name from the text of a refusal.
func nameState(row string) string {
	switch {
	case strings.Contains(row, "its owner is here"):
		return "held"
	case strings.Contains(row, "its owner left"):
		return "grace"
	case strings.Contains(row, "it is registered"):
		return "reserved"
	case strings.HasPrefix(row, "You have ") || strings.Contains(row, "No more names"):
		return "limit"
	}
	return ""
}

// chat performs random actions until the session ends. It returns how to end it.
func (s *session) chat(ctx context.Context, stay time.Duration) sessionEnd {
	until := time.NewTimer(stay)
	defer until.Stop()
	for n := 0; ; n++ {
		pause := time.NewTimer(time.Duration(s.rng.ExpFloat64() * float64(actEvery)))
		select {
		case <-pause.C:
		case <-s.closed:
			pause.Stop()
			return ended
		case <-s.abandoned:
			pause.Stop()
			return ended
		case <-ctx.Done():
			pause.Stop()
			return byQuit
		case <-until.C:
			pause.Stop()
			return s.c.randomEnd(s.rng)
		}
		if !s.doSomething(ctx, n) {
			return ended
		}
	}
}

// doSomething performs one random action. It returns false if there was no answer.
func (s *session) doSomething(ctx context.Context, n int) bool {
	s.mu.Lock()
	name, place := s.name, s.place
	s.mu.Unlock()
	crowd := s.c.crowd
	p := s.rng.IntN(100)
	switch {
	case n > 0 && p < 4 && len(crowd.cfg.Rooms) > 1:
		to := crowd.cfg.Rooms[s.rng.IntN(len(crowd.cfg.Rooms))]
		if to == place {
			return true
		}
		return s.changeRoom(ctx, "/join "+to)
	case n > 0 && p < 6 && place != "" && place != lobby:
		return s.changeRoom(ctx, "/part "+place)
	case n > 0 && p < 12:
		to := crowd.contested[s.rng.IntN(len(crowd.contested))]
		if s.rng.IntN(2) == 0 {
			to = s.c.ownName
		}
		if to == name {
			return true
		}
		return s.rename(ctx, to)
	case !crowd.recorder.hasSpace():
		return true
	case n > 0 && p < 22:
		to := crowd.randomName(s.rng)
		if to == name || to == s.c.ownName {
			return true
		}
		text := s.text()
		s.ask(record.Op{Kind: record.Direct, Name: to, Place: "@" + to, Text: text}, "/msg "+to+" "+text)
	default:
		text := s.text()
		s.ask(record.Op{Kind: record.Post, Name: name, Place: place, Text: text}, text)
	}
	return s.awaitAnswer(ctx)
}

// text returns a unique message.
func (s *session) text() string {
	return fmt.Sprintf("c%d-%d-%04x", s.c.number, s.c.messages.Add(1), s.rng.Uint32()&0xffff)
}

// rename claims another name with /nick. The server does not announce success, so a marker
// follows. Its error arrives after a refusal, or alone.
func (s *session) rename(ctx context.Context, to string) bool {
	s.mu.Lock()
	left := s.name
	s.mu.Unlock()
	op := s.ask(record.Op{Kind: record.Claim, Name: to, Left: left}, "/nick "+to+"\n"+s.newMarker())
	return s.awaitAnswer(ctx) && s.c.crowd.recorder.outcome(op) != record.Unknown
}

// changeRoom sends a command that changes the room. If it is refused, the room stays the same.
func (s *session) changeRoom(ctx context.Context, command string) bool {
	s.update(func() { s.moving = true })
	s.send(command + "\n" + s.newMarker())
	return s.awaitAnswer(ctx)
}

// newMarker returns an unknown command and records that its error is expected.
func (s *session) newMarker() string {
	word := fmt.Sprintf("/zz%dq", s.c.messages.Add(1))
	s.update(func() { s.marker, s.refusal = word, "" })
	return word
}
