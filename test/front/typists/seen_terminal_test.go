package typists

import (
	"context"
	"slices"
	"strings"
	"time"
)

// terminalDevice is a device with a keyboard and a screen.
type terminalDevice struct {
	*simTerminal
	r      *readPositionSim
	v      *device
	link   time.Time          // start time of the connection that carried the last keystroke
	answer *keystrokeResponse // nil unless a response to a keystroke is being collected
}

// keystrokeResponse collects the lines that a terminal prints in response to a keystroke.
type keystrokeResponse struct {
	lookup bool // the response is to /history or /search
	lines  []*sentMessage
}

func randomScreenSize(d *simulation) (width, height int) {
	return oneOf(d, 40, 40, 80, 120), oneOf(d, 10, 20, 24, 50)
}

func startTerminalDevice(r *readPositionSim, v *device) {
	d := r.d
	width, height := randomScreenSize(d)
	if v.clientKind == withoutPty { // without a PTY, the node cannot know which lines have scrolled off the screen
		width, height = 1<<10, 1<<20
	}
	t := &terminalDevice{simTerminal: newSimTerminal(d, v.actor, d.nextModel(), width, height), r: r, v: v}
	ctx, cancel := context.WithCancel(d.t.Context())
	v.client, v.end = t, cancel
	nodes := oneOf(d, []string{"n1", "n2"}, []string{"n2", "n1"})
	r.record("%s logs in at %dx%d (%s)", v.label, width, height, t.screen.model.name)
	d.running.Go(func() {
		if v.clientKind == monikerChat {
			t.runChat(ctx, nodes)
		} else {
			_ = t.runSSH(ctx, v.login, nodes[0]) // the error is ignored, because the test reports unread messages if the client exits early
		}
	})
	t.waitForResponse(r.unreadForUser(), false)
	t.expectMessagesMarkedRead()
	t.link = d.currentConn(v.actor).since
}

func (t *terminalDevice) receive() {
	lines := t.r.recordOutput(t.v.deviceView, t.screen.takeNewOutput(), t.answer != nil && t.answer.lookup)
	if t.clientKind == withoutPty {
		t.r.recordOrdinarySeen(t.v.deviceView)
	}
	if t.answer != nil {
		t.answer.lines = append(t.answer.lines, lines...)
		t.r.recordSeen(t.v.deviceView, lines, seenInAnswer)
	} else if len(lines) > 0 {
		t.r.limitExpectedUnreadList(t.v.deviceView)
	}
}

func (t *terminalDevice) doRandomAction() {
	d, r := t.d, t.r
	switch n := d.rand.IntN(100); {
	case n < 25 && t.clientKind != withoutPty:
		t.press(oneOf(d, "\r", "\x7f", "\x1b[D", "\x0c", "\x1ba", "\x1b1", "\x1b2"), "")
	case n < 35 && t.clientKind != withoutPty:
		width, height := randomScreenSize(d)
		r.record("%s is resized to %dx%d", t.v.label, width, height)
		t.screen.resize(width, height)
		t.resized <- struct{}{}
		r.waitForOutput()
	case n < 45:
		t.enter(oneOf(d, "ok", "ok", "/away home", "/who"))
	case n < 68:
		t.switchPlace(r.randomTarget())
	case n < 78:
		t.enter(oneOf(d, "/mentions", "/mentions", "/mentions 2"))
	case n < 86:
		t.enter(oneOf(d, "/history", "/history "+r.randomTarget()+" 5", "/search deploy"))
	case n < 93:
		t.enter(oneOf(d, "/focus", "/focus off"))
	case n < 96:
		t.enter("/quit")
		r.remove(t.v)
	default: // the keys reach the node, and no output reaches the screen
		r.suspend(t.v)
		r.postRandomMessages()
		r.waitForOutput()
		t.send(oneOf(d, "/mentions", "/join #dev", "ok") + t.enterKey())
		r.waitForOutput()
		r.dropDevice(t.v)
	}
}

func (t *terminalDevice) switchPlace(target string) {
	if name, private := strings.CutPrefix(target, "@"); private {
		t.enter("/query " + name)
	} else {
		t.enter("/join " + target)
	}
}

func (t *terminalDevice) enterKey() string {
	if t.clientKind == withoutPty {
		return "\n"
	}
	return "\r"
}

// enter types a line and presses Enter, either together or separately. Messages may arrive in between.
func (t *terminalDevice) enter(line string) {
	if t.clientKind == withoutPty || t.d.chance(40) {
		t.press(line+t.enterKey(), line)
		return
	}
	t.press(line, "")
	if !t.r.finishing && t.d.chance(20) {
		t.r.postRandomMessages()
		t.r.waitForOutput()
	}
	t.press(t.enterKey(), line)
}

// send sends keystrokes, and records that the user has seen the current screen.
func (t *terminalDevice) send(keys string) {
	if since := t.d.currentConn(t.v.actor).since; !since.Equal(t.link) {
		t.link = since
		clear(t.v.seen) // after a failover, the new node knows the read positions but not which later messages the user has seen
	}
	t.r.record("%s presses %q at %s", t.v.label, keys, t.screen.prompt().place)
	t.r.recordSeen(t.v.deviceView, t.r.findMessagesInText(t.screen.String()), seenAtKey)
	t.r.recordOrdinarySeen(t.v.deviceView)
	t.keys <- []byte(keys)
}

// press sends keystrokes and checks the response. line is the input line that they submit, or "" if they submit none.
func (t *terminalDevice) press(keys, line string) {
	if line == "" || strings.HasPrefix(line, "/join") || strings.HasPrefix(line, "/query") {
		defer t.clearReturnedLine(line)
		defer t.r.lapses.mayLapse(func() bool { return true })()
	}
	t.send(keys)
	expected := slices.DeleteFunc(t.r.unreadForUser(), func(l *sentMessage) bool { return !t.v.printed[l] || l.seen })
	t.r.cases[seenAgain] += min(len(expected), maxPrinted)
	if line == "/mentions" {
		expected = t.r.unreadForUser()
	}
	if line == "/quit" { // after /quit, the session cannot track what other devices read
		t.expectMessagesMarkedRead()
	} else {
		defer t.expectMessagesMarkedRead()
	}
	t.waitForResponse(expected, strings.HasPrefix(line, "/history") || strings.HasPrefix(line, "/search"))
}

// clearReturnedLine empties the prompt if a lapse of the lease has returned a line to it.
func (t *terminalDevice) clearReturnedLine(line string) {
	if line != "" && t.clientKind != withoutPty && strings.HasSuffix(strings.TrimSpace(t.screen.String()), line) {
		t.press("\x15", "")
	}
}

// waitForResponse waits for the response to a keystroke, and checks that it lists the expected messages.
func (t *terminalDevice) waitForResponse(expected []*sentMessage, lookup bool) {
	t.answer = &keystrokeResponse{lookup: lookup}
	t.r.waitForOutput()
	t.r.checkUnreadMessagesListed(t.v.deviceView, expected, t.answer.lines)
	t.answer = nil
}

// expectMessagesMarkedRead records which messages must be marked read after a keystroke.
func (t *terminalDevice) expectMessagesMarkedRead() {
	open := t.screen.prompt().place
	for target, place := range t.r.places {
		t.r.expectRead(t.v.deviceView, place, target == open)
	}
}
