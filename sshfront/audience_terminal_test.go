package sshfront_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/sshfront/internal/fronttest"
)

// typist is a person at a terminal. A typist reads the screen before a text and after a long pause, and otherwise
// types on blindly.
type typist struct {
	*workdayTerminal
	pending []*markedText
	done    bool
}

func newTypist(d *workday, a *actor) *typist {
	p := &typist{workdayTerminal: newWorkdayTerminal(d, a, scrollWidth, scrollHeight)}
	nodes := oneOf(d, []string{"n1", "n2"}, []string{"n2", "n1"})
	if a.way == monikerChat {
		d.running.Go(func() { p.runChat(d.t.Context(), nodes) })
	} else {
		d.spawn(func() { p.loopSSH(nodes) })
	}
	d.spawn(func() {
		p.review()
		p.press("\x1b" + oneOf(d, "1", "2"))
		p.review()
		p.write("")
		p.review()
		for !d.isOver() {
			p.act()
			p.review()
		}
		p.done = true
	})
	return p
}

// loopSSH logs in at the next node a second after ssh has ended, like a loop in a shell.
func (p *typist) loopSSH(nodes []string) {
	for try := 0; !p.done; try++ {
		name, node := p.name, nodes[try%len(nodes)]
		p.record("ssh %s@%s", name, node)
		ctx, ended := context.WithCancel(p.d.t.Context())
		p.d.running.Go(func() {
			defer ended()
			err := p.runSSH(ctx, name, node)
			fmt.Fprintf(p.screen, "\r\nssh has ended: %.30v\r\n", err)
		})
		for ctx.Err() == nil && !p.done {
			p.d.pause(500, 500)
		}
		p.d.pause(1000, 1000)
	}
}

func (p *typist) record(format string, args ...any) { p.d.record([]*actor{p.actor}, format, args...) }

// press sends one key, or a part of a paste.
func (p *typist) press(key string) {
	p.record("presses %q", key)
	p.keys <- []byte(key)
}

// types sends text key by key, with a pause after each.
func (p *typist) types(text string) {
	if text != "" {
		p.record("types %q", text)
	}
	for _, key := range []byte(text) {
		p.keys <- []byte{key}
		p.d.pause(30, 200)
	}
}

// paste sends text at once, or in two reads.
func (p *typist) paste(text string) {
	if p.d.chance(50) {
		cut := oneOf(p.d, 1+p.d.rand.IntN(len(text)-1), 1+strings.Index(text, "\r"))
		p.press(text[:cut])
		p.d.pause(0, 10)
		text = text[cut:]
	}
	p.press(text)
	p.d.pause(200, 600)
}

// act begins at an empty prompt.
func (p *typist) act() {
	d := p.d
	switch n := d.rand.IntN(100); {
	case n < 20:
		p.write("")
		if shown := p.screen.prompt(); d.chance(30) && shown.place != "" && shown.draft == "" {
			p.write("")
		}
	case n < 36:
		p.write("/msg " + p.chooseName() + " ")
	case n < 48:
		p.write("/reply ")
	case n < 60:
		p.write("/edit ")
	case n < 68:
		for range 1 + d.rand.IntN(3) {
			p.press(oneOf(d, fronttest.AltUp, fronttest.AltUp, "\x1bp", "\x1bn"))
			d.pause(100, 300)
		}
		d.awaitAnswers(p.actor)
		if p.screen.prompt().draft == "" {
			p.write(oneOf(d, "", "", "/edit "))
		}
	case n < 97:
		p.switchPlace()
	default:
		p.types("/nick " + d.newName(p.actor) + "\r")
	}
}

// chooseName returns the name of another user, or a name from a direct message on the screen.
func (p *typist) chooseName() string {
	var names []string
	for _, a := range p.d.actors {
		names = append(names, a.name)
	}
	for _, row := range p.screen.visible() {
		if m := directPattern.FindStringSubmatch(row.String()); m != nil {
			names = append(names, m[2])
		}
	}
	return oneOf(p.d, slices.DeleteFunc(names, func(name string) bool { return name == p.name })...)
}

// switchPlace goes to another place. A hasty typist writes before the answer can be seen.
func (p *typist) switchPlace() {
	d := p.d
	hasty := d.chance(40)
	var meant audience
	key, how := "\r", oneOf(d, "/join", "/join", "/join", "/query", "/query", "Alt-A", "Alt-A", "Alt-digit")
	switch how {
	case "/join":
		meant.places = []string{oneOf(d, workdayRooms...)}
		p.types("/join " + meant.places[0])
	case "/query":
		name := p.chooseName()
		meant.places = p.named(name).places
		p.types("/query " + name)
		meant.places = append(meant.places, p.named(name).places...)
	case "Alt-A":
		key = "\x1ba"
	default:
		if hasty { // the draft waits in its place, and has no audience until review finds it
			_, words := d.compose(p.actor, "draft", 1, audience{})
			p.types(words[0])
		}
		key, hasty = "\x1b"+oneOf(d, "1", "2", "3"), false
	}
	if hasty && d.chance(50) {
		d.stall(p.actor, 300+d.rand.IntN(1000))
	}
	before, pressed := p.screen.prompt().place, time.Now()
	p.press(key)
	d.pause(50, 250)
	shown := p.screen.prompt()
	if shown.place == before && p.screen.hasNoticeSince(pressed) {
		d.affect([]*actor{p.actor}, 0, "%s is refused", how)
	}
	switch {
	case !hasty || shown.place == "" || markPattern.MatchString(shown.draft):
	case shown.place != before || how == "Alt-A" || p.screen.hasAnswerSince(pressed):
		meant = p.prompted()
		meant.certain = false
		if shown.draft == "" {
			p.writeFor(meant, "text after "+how, "")
		}
	default:
		p.writeFor(meant, "text ahead of "+how, "")
	}
}

// write enters a text after a command, which may be empty, if the screen shows an audience for it.
func (p *typist) write(command string) {
	if meant := p.audienceOf(command); len(meant.places) > 0 {
		p.writeFor(meant, strings.Fields(command + " text")[0], command)
	}
}

func (p *typist) writeFor(meant audience, how, command string) {
	d := p.d
	begun := time.Now()
	p.types(command)
	if draft := p.screen.prompt().draft; command != "" && strings.HasPrefix(draft, "/msg ") && len(strings.Fields(draft)) == 2 {
		meant.places = append(meant.places, p.audienceOf(draft).places...) // the prompt names the partner
	}
	style := oneOf(d, "typed", "typed", "typed", "typed", "with a pause", "pasted", "pasted without brackets")
	if command == "/edit " && style == "pasted without brackets" { // its further lines are messages of their own
		style = "typed"
	}
	count := 2
	if strings.HasPrefix(style, "pasted") {
		count = 3
	}
	x, words := d.compose(p.actor, how+" "+style, count, meant)
	x.begun = begun
	p.record("begins a text for %s", d.readable(meant.places...))
	p.pending = append(p.pending, x)
	switch style {
	case "pasted":
		p.paste("\x1b[200~" + strings.Join(words, "\r") + "\x1b[201~")
	case "pasted without brackets":
		x.due = x.due && command == ""
		p.paste(strings.Join(words, "\r"))
		x.marks[0].meant.private, x.marks[1].meant.private = false, false // they are entered already
	case "with a pause":
		p.types(words[0])
		d.pause(1000, 4000)
		if !strings.Contains(p.screen.prompt().draft, words[0]) {
			d.affect([]*actor{p.actor}, 0, "misses the draft, and stops") // the node cannot know that the next key begins a new text

			x.marks = x.marks[:1] // the second word was never typed
			return
		}
		p.types(" " + words[1])
	default:
		p.types(strings.Join(words, " "))
	}
	p.enter(x)
}

func (p *typist) enter(x *markedText) {
	for _, m := range x.marks {
		m.entered = time.Now()
	}
	p.types("\r")
}

// review waits for the answers, judges the pending texts, and sends or drops what has returned to the prompt.
func (p *typist) review() {
	d := p.d
	for range 30 {
		d.awaitAnswers(p.actor)
		shown := p.screen.prompt()
		if shown.place == "" {
			continue
		}
		for _, x := range p.pending {
			gone := slices.ContainsFunc(x.marks, func(m *textMark) bool { return m.said == nil && !strings.Contains(shown.draft, m.word) })
			d.judgeOutcome(x, !gone || p.screen.hasNoticeSince(x.begun))
		}
		p.pending = nil
		meant, marks := p.audienceOf(shown.draft), d.marksIn(shown.draft)
		switch {
		case len(marks) > 0 && len(meant.places) > 0 && d.chance(60):
			d.pause(1000, 2000) // to read the reason
			if p.screen.prompt() == shown {
				p.sendAgain(shown.draft)
			} else {
				d.affect([]*actor{p.actor}, 0, "misses the returned text")
			}
		case shown.draft != "":
			p.press("\x03")
		case shown.picked:
			p.press(fronttest.KeyEsc)
		default:
			return
		}
	}
	d.t.Errorf("seed %d: %s gets no empty prompt:\n%s", d.seed, p.login, p.screen)
}

// sendAgain sends a returned text to the audience that the screen shows now.
func (p *typist) sendAgain(draft string) {
	meant := p.audienceOf(draft)
	if len(meant.places) == 0 {
		return
	}
	x := &markedText{writer: p.actor, how: "returned text", marks: p.d.marksIn(draft), begun: time.Now()}
	for _, m := range x.marks {
		m.text, m.meant = x, meant
	}
	p.record("finds %q, and sends it to %s", draft, p.d.readable(meant.places...))
	p.pending = append(p.pending, x)
	p.enter(x)
}

// audienceOf reads from the screen where a line would go. It returns no place if the screen does not show that.
func (p *typist) audienceOf(line string) audience {
	words := append(strings.Fields(line), "", "")
	switch words[0] {
	case "/msg":
		return p.named(words[1])
	case "/reply":
		return p.lastWriter()
	case "/edit":
		return p.lastOwnMessage()
	}
	return p.prompted()
}

// messageIn returns the message that begins in a row, or nil. A person knows a message by its words.
func (p *typist) messageIn(row scrollRow) *turn.Event {
	s := row.String()
	if !timedPattern.MatchString(s) || strings.Contains(s, "↳") {
		return nil
	}
	if below := string(row.below); strings.HasPrefix(below, "  ") {
		s += below
	}
	for _, m := range p.d.marksIn(s) {
		return m.said
	}
	return nil
}

// prompted returns the place that the prompt names. A conversation stays with the user whom its heading meant.
func (p *typist) prompted() audience {
	place := p.screen.prompt().place
	name, direct := strings.CutPrefix(place, "@")
	if place == "" {
		return audience{}
	}
	if !direct {
		return audience{places: []string{place}, private: place == privateRoom && p.d.opened.IsZero(), certain: true}
	}
	rows := p.screen.scrollback()
	for i, row := range rows {
		heading := headingPattern.FindStringSubmatch(row.String())
		if heading == nil {
			continue
		}
		meant := audience{places: p.d.owners(p.actor, heading[1], row.at.Add(-maxStall), row.at), certain: true, name: name}
		for _, below := range rows[:i] {
			if e := p.messageIn(below); e != nil && e.To != "" && below.at.Sub(row.at) < 20*time.Millisecond {
				meant.places = append(meant.places, e.Place)
			}
		}
		return meant
	}
	return audience{}
}

// named returns whom a name means. That is its owner, unless the screen last showed it in a direct message with
// another user. If the screen repeats old messages, the partners of newer ones count, too.
func (p *typist) named(name string) audience {
	owner := p.d.owners(p.actor, name, time.Now(), time.Now())
	meant := audience{certain: true, name: name}
	var newest *turn.Event
	for _, row := range p.screen.visible() {
		s := row.String()
		if !strings.Contains(s, name) || promptPattern.MatchString(s) {
			continue
		}
		if m, e := directPattern.FindStringSubmatch(s), p.messageIn(row); m != nil && m[2] == name && e != nil {
			if newest == nil || originalOf(e).After(originalOf(newest)) {
				newest = e
				meant.places = append(meant.places, e.Place)
			}
		} else if newest == nil {
			meant.places = owner
		}
	}
	if newest == nil {
		meant.places = owner
	}
	return meant
}

// lastWriter returns the author of the lowest direct message. If the screen repeats old messages, the author of the
// newest one counts, too.
func (p *typist) lastWriter() (meant audience) {
	var newest *turn.Event
	for i, row := range p.screen.scrollback() {
		if i >= scrollHeight && meant.places == nil {
			break
		}
		m := directPattern.FindStringSubmatch(row.String())
		if m == nil || m[1] != "" {
			continue
		}
		e := p.messageIn(row)
		if e == nil { // the rest of an interrupted line
			meant.places = append(meant.places, p.d.owners(p.actor, m[2], p.d.start, row.at)...)
			continue
		}
		if meant.places == nil {
			meant = audience{places: []string{e.Place}, certain: true, name: e.Nick}
		}
		if newest == nil || originalOf(e).After(originalOf(newest)) {
			newest = e
		}
	}
	if newest != nil && newest.Place != meant.places[0] {
		meant.places, meant.certain = append(meant.places, newest.Place), false
	}
	return meant
}

// originalOf returns the ID of the message that an event says or edits.
func originalOf(e *turn.Event) id.Event {
	if e.Kind == turn.Amended {
		return e.Of
	}
	return e.ID
}

// lastOwnMessage returns the place of the pick, or else of the typist's lowest message below the last heading.
func (p *typist) lastOwnMessage() audience {
	here := p.prompted()
	here.certain = false
	if p.screen.prompt().picked {
		return here
	}
	for _, row := range p.screen.visible() {
		if headingPattern.MatchString(row.String()) {
			return here
		}
		e := p.messageIn(row)
		if s := row.String(); e == nil && timedPattern.MatchString(s) && (strings.Contains(s, "[to ") || strings.Contains(s, p.name+"  ")) {
			break // the rest of an interrupted line, without a mark
		}
		if e == nil || e.Identity != p.who {
			continue
		}
		if !slices.Contains(here.places, e.Place) {
			return audience{places: []string{e.Place}}
		}
		// After a refusal, the typist may mean the refused text.
		ambiguous := slices.ContainsFunc(here.places, func(place string) bool { return place != e.Place })
		here.certain = e.Kind == turn.Said && !ambiguous && !p.screen.hasNoticeSince(row.at)
		return here
	}
	return audience{}
}
