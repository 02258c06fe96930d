package sshfront_test

import (
	"context"
	"slices"
	"strings"
	"time"
)

// readingTerminal is a device with a keyboard and a screen.
type readingTerminal struct {
	*workdayTerminal
	r      *readingDay
	v      *device
	link   time.Time  // when the connection began that the last key went through
	answer *keyAnswer // nil while output comes by itself
}

// keyAnswer collects the lines that a terminal prints in answer to a key.
type keyAnswer struct {
	lookup bool // of /history or /search
	lines  []*sentLine
}

func anySize(d *workday) (width, height int) {
	return oneOf(d, 40, 40, 80, 120), oneOf(d, 10, 20, 24, 50)
}

func startReadingTerminal(r *readingDay, v *device) {
	d := r.d
	width, height := anySize(d)
	if v.way == withoutPty { // the node cannot know what has scrolled away
		width, height = 1<<10, 1<<20
	}
	t := &readingTerminal{workdayTerminal: newWorkdayTerminal(d, v.actor, width, height), r: r, v: v}
	ctx, cancel := context.WithCancel(d.t.Context())
	v.client, v.end = t, cancel
	nodes := oneOf(d, []string{"n1", "n2"}, []string{"n2", "n1"})
	r.record("%s logs in at %dx%d", v.label, width, height)
	d.running.Go(func() {
		if v.way == monikerChat {
			t.runChat(ctx, nodes)
		} else {
			_ = t.runSSH(ctx, v.login, nodes[0]) // after an early end, messages stay unread
		}
	})
	t.awaitAnswer(r.waiting(), false)
	t.expectReads()
	t.link = d.link(v.actor).since
}

func (t *readingTerminal) receive() {
	lines := t.r.print(t.v.sight, t.screen.fresh(), t.answer != nil && t.answer.lookup)
	if t.answer != nil {
		t.answer.lines = append(t.answer.lines, lines...)
		t.r.see(t.v.sight, lines, seenInAnswer)
	} else if len(lines) > 0 {
		t.r.applyLimit(t.v.sight)
	}
}

func (t *readingTerminal) use() {
	d, r := t.d, t.r
	switch n := d.rand.IntN(100); {
	case n < 25 && t.way != withoutPty:
		t.press(oneOf(d, "\r", "\x7f", "\x1b[D", "\x0c", "\x1ba", "\x1b1", "\x1b2"), "")
	case n < 35 && t.way != withoutPty:
		width, height := anySize(d)
		r.record("%s is resized to %dx%d", t.v.label, width, height)
		t.screen.resize(width, height)
		t.resized <- struct{}{}
		r.settle()
	case n < 45:
		t.enter(oneOf(d, "ok", "ok", "/away home", "/who"))
	case n < 68:
		t.goTo(r.anyTarget())
	case n < 78:
		t.enter(oneOf(d, "/mentions", "/mentions", "/mentions 2"))
	case n < 86:
		t.enter(oneOf(d, "/history", "/history "+r.anyTarget()+" 5", "/search deploy"))
	case n < 93:
		t.enter(oneOf(d, "/focus", "/focus off"))
	case n < 96:
		t.enter("/quit")
		r.remove(t.v)
	default: // the keys reach the node, and no output reaches the screen
		r.suspend(t.v)
		r.write()
		r.settle()
		t.send(oneOf(d, "/mentions", "/join #dev", "ok") + t.enterKey())
		r.settle()
		r.drop(t.v)
	}
}

func (t *readingTerminal) goTo(target string) {
	if name, private := strings.CutPrefix(target, "@"); private {
		t.enter("/query " + name)
	} else {
		t.enter("/join " + target)
	}
}

func (t *readingTerminal) enterKey() string {
	if t.way == withoutPty {
		return "\n"
	}
	return "\r"
}

// enter sends a line at once, or its Enter later. Messages may arrive in between.
func (t *readingTerminal) enter(line string) {
	if t.way == withoutPty || t.d.chance(40) {
		t.press(line+t.enterKey(), line)
		return
	}
	t.press(line, "")
	if !t.r.finishing && t.d.chance(20) {
		t.r.write()
		t.r.settle()
	}
	t.press(t.enterKey(), line)
}

// send sends keys, at which the user sees the screen.
func (t *readingTerminal) send(keys string) {
	if since := t.d.link(t.v.actor).since; !since.Equal(t.link) {
		t.link = since
		clear(t.v.seen) // a new node knows the read positions, and not what was seen beyond them
	}
	t.r.record("%s presses %q at %s", t.v.label, keys, t.screen.prompt().place)
	t.r.see(t.v.sight, t.r.linesIn(t.screen.String()), seenAtKey)
	t.keys <- []byte(keys)
}

// press sends keys that complete a line, which may be empty, and judges the answer.
func (t *readingTerminal) press(keys, line string) {
	t.send(keys)
	owed := slices.DeleteFunc(t.r.waiting(), func(l *sentLine) bool { return !t.v.printed[l] || l.seen })
	t.r.cases[seenAgain] += min(len(owed), maxPrinted)
	if line == "/mentions" {
		owed = t.r.waiting()
	}
	if line == "/quit" { // the session cannot follow what other devices read afterwards
		t.expectReads()
	} else {
		defer t.expectReads()
	}
	t.awaitAnswer(owed, strings.HasPrefix(line, "/history") || strings.HasPrefix(line, "/search"))
}

// awaitAnswer waits for the answer to a key, which must have the owed messages.
func (t *readingTerminal) awaitAnswer(owed []*sentLine, lookup bool) {
	t.answer = &keyAnswer{lookup: lookup}
	t.r.settle()
	t.r.judgeList(t.v.sight, owed, t.answer.lines)
	t.answer = nil
}

// expectReads records what must become read after a key.
func (t *readingTerminal) expectReads() {
	open := t.screen.prompt().place
	for target, place := range t.r.places {
		t.r.expect(t.v.sight, place, target == open)
	}
}
