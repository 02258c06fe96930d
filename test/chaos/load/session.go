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

	// A client waits for a reply for minAnswerTimeout plus a random duration of up to answerTimeoutJitter. The jitter
	// is large so that some clients are still waiting when their partitioned node reconnects to the cluster.
	minAnswerTimeout, answerTimeoutJitter = 5 * time.Second, 30 * time.Second
)

// session is one connection of a client. One goroutine sends commands, and two goroutines read the output.
type session struct {
	c             *client
	number        int
	node          string
	shell         *shell
	rng           *rand.Rand
	closed        chan struct{} // closed when the goroutines that read stdout and stderr have both exited
	abandoned     chan struct{} // closed when the client abandons a dead connection
	abandonOnce   sync.Once
	answerTimeout time.Duration

	mu           sync.Mutex
	name         string
	place        string
	roomEntries  int
	pending      *record.Op    // the operation that awaits its answer, or nil
	changingRoom bool          // whether the client is waiting for the reply to a room change
	marker       string        // an invalid command that is sent as a barrier; the server's error for it proves that all earlier commands are done
	refusal      string        // the server's first error for the pending command, if any
	idleUntil    time.Time     // the client neither acts nor leaves before this time
	changed      chan struct{} // closed and replaced when one of these fields changes
}

// startOp records an operation and sends its command.
func (s *session) startOp(op record.Op, line string) *record.Op {
	op.Client, op.Identity, op.Session, op.Node = s.c.number, s.c.key.fingerprint, s.number, s.node
	o := s.c.generator.recorder.begin(op)
	s.mu.Lock()
	s.pending = o
	s.mu.Unlock()
	s.send(line)
	return o
}

// send writes a line. If the write blocks for too long, send closes the connection. It returns no error, because
// runRandomActions notices a closed connection.
func (s *session) send(line string) {
	guard := time.AfterFunc(s.answerTimeout, func() { s.shell.conn.Close() })
	defer guard.Stop()
	_, _ = s.shell.in.Write([]byte(line + "\n"))
}

// awaitAnswer waits until the server has answered the session's pending command. It returns false if no answer
// arrives in time.
func (s *session) awaitAnswer(ctx context.Context) bool {
	timeout := time.NewTimer(s.answerTimeout)
	defer timeout.Stop()
	for {
		s.mu.Lock()
		idle, changed := s.pending == nil && !s.changingRoom && s.marker == "", s.changed
		s.mu.Unlock()
		if idle {
			return true
		}
		select {
		case <-changed:
		case <-s.closed:
			return false
		case <-s.abandoned:
			return false
		case <-timeout.C:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// update calls f with the lock held, and then wakes awaitAnswer.
func (s *session) update(f func()) {
	s.mu.Lock()
	f()
	close(s.changed)
	s.changed = make(chan struct{})
	s.mu.Unlock()
}

// completePending records the outcome of the pending operation, and then wakes awaitAnswer.
func (s *session) completePending(outcome record.Outcome, update func(*record.Op)) {
	s.mu.Lock()
	op := s.pending
	s.mu.Unlock()
	if op == nil {
		return
	}
	s.c.generator.recorder.complete(op, outcome, update)
	s.update(func() {
		if s.pending == op {
			s.pending = nil
		}
	})
}

// readOutput reads standard output and standard error until they end.
func (s *session) readOutput() {
	var wg sync.WaitGroup
	wg.Go(s.readStdout)
	wg.Go(s.readStderr)
	wg.Wait()
	close(s.closed)
}

func (s *session) readStdout() {
	view := newScreenParser()
	buf := make([]byte, readSize)
	for {
		n, err := s.shell.out.Read(buf)
		s.shell.lastReceived.Store(int64(s.c.generator.recorder.now()))
		for _, e := range view.feed(buf[:n]) {
			s.handleStdoutEvent(e)
		}
		if err != nil {
			return
		}
	}
}

// handleStdoutEvent handles a row of standard output.
func (s *session) handleStdoutEvent(e screenEvent) {
	b := s.c.generator.recorder
	switch e.kind {
	case messageShown:
		s.mu.Lock()
		place, name, pending := s.place, s.name, s.pending
		l := record.ScreenMessage{
			Client: s.c.number, Session: s.number, At: b.now(), Place: place, From: e.from, Text: e.text,
			IsHistory: e.isHistory, BelowMarker: e.belowMarker, InMentionList: e.inMentionList, RoomEntries: s.roomEntries,
		}
		s.mu.Unlock()
		if e.direct {
			l.Place = e.place
		}
		if e.own {
			l.From = name
		}
		b.addScreenMessage(l)
		if pending != nil && pending.Text == e.text {
			s.shell.lastAcked.Store(int64(pending.Call))
			s.completePending(record.OK, nil)
		}
	case roomEntered:
		var pending *record.Op
		s.update(func() {
			s.place, s.changingRoom = e.place, false
			s.roomEntries++
			pending = s.pending
		})
		if pending != nil && pending.Kind == record.Claim && pending.PreviousName == "" {
			s.completePending(record.OK, nil)
		}
	case messagesSkipped:
		b.addSkipNotice(record.SkipNotice{Client: s.c.number, Session: s.number, At: b.now(), Count: e.count})
	}
}

func (s *session) readStderr() {
	var rest string
	buf := make([]byte, readSize)
	for {
		n, err := s.shell.err.Read(buf)
		s.shell.lastReceived.Store(int64(s.c.generator.recorder.now()))
		rest += string(buf[:n])
		for {
			row, more, ok := strings.Cut(rest, "\n")
			if !ok {
				break
			}
			rest = more
			s.handleStderrLine(strings.TrimRight(row, "\r"))
		}
		if err != nil {
			return
		}
	}
}

// handleStderrLine handles a line of standard error, which explains why a command was not executed.
func (s *session) handleStderrLine(row string) {
	if isOpenSSHDiagnostic(row) {
		return
	}
	s.mu.Lock()
	pending, marker := s.pending, s.marker
	if marker != "" && !strings.Contains(row, marker) && s.refusal == "" {
		s.refusal = row
	}
	s.mu.Unlock()
	contains := func(what string) bool { return strings.Contains(row, what) }
	setReason := func(op *record.Op) { op.Reason = shortReason(row) }
	switch {
	case strings.HasPrefix(row, "Rate limit"):
	case marker != "":
		if contains(marker) {
			if strings.HasPrefix(row, "Not sent: ") && s.hasNoRefusal() {
				return // The session is ending, so the outcome of the pending command remains unknown.
			}
			s.handleBarrierMarkerError()
		}
	case pending == nil:
	case pending.Kind == record.Claim:
		s.handleLoginRefusal(row)
	case contains("It is not known whether"):
		s.completePending(record.Unknown, setReason)
	case strings.HasPrefix(row, "Not sent: "):
		s.completePending(record.Unsent, setReason)
	case pending.Kind == record.Direct:
		s.completePending(record.Refused, setReason)
	}
}

// isOpenSSHDiagnostic reports whether a line is the OpenSSH client's own message about a closed connection. Such a
// line is not the server's answer to a command.
func isOpenSSHDiagnostic(row string) bool {
	return slices.ContainsFunc([]string{
		"Connection to ", "Connection closed by ", "Connection reset by ", "Read from remote host ", "Timeout, server ",
		"Received disconnect from ", "Disconnected from ", "client_loop: ", "ssh_dispatch_run_fatal: ",
	}, func(start string) bool { return strings.HasPrefix(row, start) })
}

// handleBarrierMarkerError completes the pending operation when the server rejects the marker. The marker is a
// deliberately invalid command, and its rejection proves that the server has processed all earlier commands.
func (s *session) handleBarrierMarkerError() {
	var refusal string
	var op *record.Op
	s.update(func() {
		refusal, op = s.refusal, s.pending
		s.refusal, s.marker = "", ""
		if refusal != "" {
			s.changingRoom = false
		}
		if op != nil && refusal == "" {
			s.name = op.Name
		}
	})
	switch {
	case op == nil:
	case refusal == "":
		s.completePending(record.OK, nil)
	case strings.Contains(refusal, "nobody has answered yet"), strings.Contains(refusal, "was not answered"), strings.HasPrefix(refusal, "It is not known"):
		s.completePending(record.Unknown, func(op *record.Op) { op.Reason = shortReason(refusal) })
	case strings.HasPrefix(refusal, "Not done: "):
		s.completePending(record.Unsent, func(op *record.Op) { op.Reason = shortReason(refusal) })
	default:
		s.completePending(record.Refused, func(op *record.Op) { op.Reason, op.State = shortReason(refusal), parseNameState(refusal) })
	}
}

// hasNoRefusal reports whether the server has so far sent no error for the pending command.
func (s *session) hasNoRefusal() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.refusal == ""
}

// handleLoginRefusal handles one line of the server's multi-line refusal of a login. The refusal first identifies the
// nickname's owner and ends with advice to the user.
func (s *session) handleLoginRefusal(row string) {
	s.mu.Lock()
	op := s.pending
	s.mu.Unlock()
	b := s.c.generator.recorder
	updateOp := func(change func(*record.Op)) {
		b.mu.Lock()
		change(op)
		b.mu.Unlock()
	}
	switch {
	case strings.Contains(row, "belongs to another key") || strings.Contains(row, "looks like "):
		updateOp(func(op *record.Op) { op.Reason, op.State = shortReason(row), parseNameState(row) })
	case strings.HasPrefix(row, "  its key "):
		updateOp(func(op *record.Op) { op.Owner = strings.TrimSpace(strings.TrimPrefix(row, "  its key ")) })
	case strings.HasPrefix(row, "If ") && strings.Contains(row, " is you, connect with that key"):
		s.completePending(record.Refused, nil)
	case strings.Contains(row, "it cannot give out nicknames now"), strings.Contains(row, "is starting and cannot reach a majority"),
		strings.Contains(row, "so it cannot check your key"), strings.Contains(row, "was still catching up"):
		s.completePending(record.Unsent, func(op *record.Op) { op.Reason = shortReason(row) })
	case strings.Contains(row, "has no answer from "):
		updateOp(func(op *record.Op) { op.Reason = shortReason(row) }) // the claim may have been sent, so the outcome is unknown
	case strings.HasPrefix(row, "You have ") || strings.Contains(row, "No more nicknames"):
		s.completePending(record.Refused, func(op *record.Op) { op.Reason, op.State = shortReason(row), "limit" })
	}
}

// parseNameState extracts the state of a nickname from the error that the server prints when another user owns that
// nickname.
func parseNameState(row string) string {
	switch {
	case strings.Contains(row, "its owner is connected"):
		return "held"
	case strings.Contains(row, "its owner left"):
		return "grace"
	case strings.Contains(row, "it is registered"):
		return "reserved"
	case strings.HasPrefix(row, "You have ") || strings.Contains(row, "No more nicknames"):
		return "limit"
	}
	return ""
}

// runRandomActions performs random actions for the given duration, or until the connection is lost or ctx is done. It
// returns how the caller should end the session.
func (s *session) runRandomActions(ctx context.Context, duration time.Duration) sessionEnd {
	until := time.NewTimer(duration)
	defer until.Stop()
	for n := 0; ; n++ {
		pause := time.NewTimer(time.Duration(s.rng.ExpFloat64() * float64(meanActionInterval)))
		select {
		case <-pause.C:
		case <-s.closed:
			pause.Stop()
			return endedRemotely
		case <-s.abandoned:
			pause.Stop()
			return endedRemotely
		case <-ctx.Done():
			pause.Stop()
			return endedByRelease
		case <-until.C:
			pause.Stop()
			if s.idleTimeLeft() <= 0 {
				return s.c.randomSessionEnd(s.rng)
			}
			until.Reset(s.idleTimeLeft())
		}
		if s.idleTimeLeft() <= 0 && !s.performRandomAction(ctx, n) {
			return endedRemotely
		}
	}
}

func (s *session) idleTimeLeft() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Until(s.idleUntil)
}

// performRandomAction performs one random action. It returns false if there was no answer.
func (s *session) performRandomAction(ctx context.Context, n int) bool {
	s.mu.Lock()
	name, place := s.name, s.place
	s.mu.Unlock()
	generator := s.c.generator
	p := s.rng.IntN(100)
	switch {
	case n > 0 && p < 4 && len(generator.cfg.Rooms) > 1:
		to := generator.cfg.Rooms[s.rng.IntN(len(generator.cfg.Rooms))]
		if to == place {
			return true
		}
		return s.changeRoom(ctx, "/join "+to)
	case n > 0 && p < 6 && place != "" && place != lobby:
		return s.changeRoom(ctx, "/part "+place)
	case n > 0 && p < 12:
		to := generator.contested[s.rng.IntN(len(generator.contested))]
		if s.rng.IntN(2) == 0 {
			to = s.c.ownName
		}
		if to == name {
			return true
		}
		return s.rename(ctx, to)
	case !generator.recorder.hasSpace():
		return true
	case n > 0 && p < 22:
		to := generator.randomName(s.rng)
		if to == name || to == s.c.ownName {
			return true
		}
		text := s.newText()
		s.startOp(record.Op{Kind: record.Direct, Name: to, Place: "@" + to, Text: text}, "/msg "+to+" "+text)
	default:
		text := s.newText()
		s.startOp(record.Op{Kind: record.Post, Name: name, Place: place, Text: text}, text)
	}
	return s.awaitAnswer(ctx)
}

// newText returns a unique message.
func (s *session) newText() string {
	return fmt.Sprintf("c%d-%d-%04x", s.c.number, s.c.messages.Add(1), s.rng.Uint32()&0xffff)
}

// rename claims another nickname with /nick. The server does not confirm success, so rename follows /nick with a
// deliberately invalid command. The claim succeeded if the first error to arrive is the error for the invalid
// command.
func (s *session) rename(ctx context.Context, to string) bool {
	s.mu.Lock()
	left := s.name
	s.mu.Unlock()
	op := s.startOp(record.Op{Kind: record.Claim, Name: to, PreviousName: left}, "/nick "+to+"\n"+s.newBarrierMarker())
	return s.awaitAnswer(ctx) && s.c.generator.recorder.outcome(op) != record.Unknown
}

// changeRoom sends a command that switches the session to another room. If the server refuses the command, the
// session stays in its current room.
func (s *session) changeRoom(ctx context.Context, command string) bool {
	s.update(func() { s.changingRoom = true })
	s.send(command + "\n" + s.newBarrierMarker())
	return s.awaitAnswer(ctx)
}

// newBarrierMarker returns a unique, invalid command for use as a barrier. When the server rejects that command, the
// session knows that all earlier commands have been processed.
func (s *session) newBarrierMarker() string {
	word := fmt.Sprintf("/zz%dq", s.c.messages.Add(1))
	s.update(func() { s.marker, s.refusal = word, "" })
	return word
}
