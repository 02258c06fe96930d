package typists

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/test/support/fronttest"
)

// typist simulates a user at a terminal. It reads the screen before starting a text and after a long pause, and
// otherwise types without looking. In writeBlind, it enters several lines before it reads the screen again.
type typist struct {
	*simTerminal
	pending      []*markedText
	clearedAt    time.Time // when the typist last knew that the place was not in doubt
	deselectedAt time.Time // when the typist last pressed Esc
	hasLeftDraft bool      // a switch may restore a draft, which the next keys would continue
	done         bool
}

// newTypist starts a typist, who calls act at each empty prompt.
func newTypist(d *simulation, a *actor, act func(*typist)) *typist {
	p := &typist{simTerminal: newSimTerminal(d, a, d.nextModel(), scrollWidth, scrollHeight)}
	nodes := oneOf(d, []string{"n1", "n2"}, []string{"n2", "n1"})
	if a.clientKind == monikerChat {
		d.running.Go(func() { p.runChat(d.t.Context(), nodes) })
	} else {
		d.spawn(func() { p.runSSHRepeatedly(nodes) })
	}
	d.spawn(func() {
		d.waitForResponses(a)
		p.clearedAt = time.Now()
		p.press("\x1b" + oneOf(d, "1", "2"))
		p.reviewPendingTexts()
		p.write("")
		p.reviewPendingTexts()
		for !d.isOver() {
			act(p)
			p.reviewPendingTexts()
		}
		p.done = true
	})
	return p
}

// runSSHRepeatedly runs ssh repeatedly, like a shell loop. One second after ssh exits, it logs in at the next node.
func (p *typist) runSSHRepeatedly(nodes []string) {
	for try := 0; !p.done; try++ {
		name, node := p.name, nodes[try%len(nodes)]
		p.appendTrace("ssh %s@%s", name, node)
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

func (p *typist) appendTrace(format string, args ...any) {
	p.d.appendTrace([]*actor{p.actor}, format, args...)
}

// press sends one key, or a part of a paste.
func (p *typist) press(key string) {
	p.appendTrace("presses %q", key)
	p.keys <- []byte(key)
}

// typeText sends text key by key, with a pause after each.
func (p *typist) typeText(text string) {
	if text != "" {
		p.appendTrace("types %q", text)
	}
	for _, key := range []byte(text) {
		p.keys <- []byte{key}
		p.d.pause(30, 200)
	}
}

// paste sends text in one or two chunks.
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

// doRandomAction performs one random user action. The prompt must be empty.
func (p *typist) doRandomAction() {
	d := p.d
	switch n := d.rand.IntN(100); {
	case time.Since(d.start) > warmupDuration && d.chance(20):
		p.writeBlind()
	case n < 20:
		begun := time.Now()
		p.write("")
		if shown := p.screen.prompt(); d.chance(30) && shown.place != "" && shown.draft == "" && !p.screen.hasNoticeSince(begun) {
			p.write("")
		}
	case n < 32:
		p.write("/msg " + p.chooseName() + " ")
	case n < 36:
		p.write("/call " + p.chooseName() + " ")
	case n < 48:
		p.write("/reply ")
	case n < 60:
		p.write("/edit ")
	case n < 68:
		for range 1 + d.rand.IntN(3) {
			p.press(oneOf(d, fronttest.AltUp, fronttest.AltUp, "\x1bp", "\x1bn"))
			d.pause(100, 300)
		}
		d.waitForResponses(p.actor)
		if p.screen.prompt().draft == "" {
			p.write(oneOf(d, "", "", "/edit "))
		}
	case n < 97:
		p.switchPlace()
	default:
		p.typeText("/nick " + d.newName(p.actor) + "\r")
	}
}

// chooseName returns the nickname of another user, or a nickname from a direct message on the screen.
func (p *typist) chooseName() string {
	var names []string
	for _, a := range p.d.actors {
		names = append(names, a.name)
	}
	for _, row := range p.screen.visibleRows() {
		if m := directPattern.FindStringSubmatch(row.String()); m != nil {
			names = append(names, m[2])
		}
	}
	return oneOf(p.d, slices.DeleteFunc(names, func(name string) bool { return name == p.name })...)
}

// switchPlace switches to another place. Sometimes the typist starts writing before the screen confirms the switch.
func (p *typist) switchPlace() {
	d := p.d
	hasty := d.chance(40)
	var intended audience
	key, how := "\r", oneOf(d, "/join", "/join", "/join", "/query", "/query", "Alt-A", "Alt-A", "Alt-digit")
	switch how {
	case "/join", "/query":
		intended.places = p.typeSwitch(how).places
	case "Alt-A":
		key = "\x1ba"
	default:
		if hasty { // the draft stays in the old place, and has no audience until reviewPendingTexts finds it
			x, words := d.newMarkedText(p.actor, "draft", 1, audience{})
			p.leaveDraft(x)
			p.typeText(words[0])
		}
		key, hasty = "\x1b"+oneOf(d, "1", "2", "3"), false
	}
	if hasty && d.chance(50) {
		d.stallOutput(p.actor, 300+d.rand.IntN(1000))
	}
	before, pressed := p.screen.prompt().place, time.Now()
	p.press(key)
	d.pause(50, 250)
	shown := p.screen.prompt()
	switch {
	case !hasty || shown.place == "" || markPattern.MatchString(shown.draft):
	case shown.place != before || how == "Alt-A" || p.screen.hasResponseSince(pressed):
		intended = p.promptAudience()
		intended.certain = false
		if shown.draft == "" {
			p.writeToAudience(intended, "text after "+how, "")
		}
	case !p.hasLeftDraft:
		p.writeToAudience(intended, "text ahead of "+how, "")
	}
}

// typeSwitch types /join or /query with a random place, but does not press Enter. It returns the place's audience.
func (p *typist) typeSwitch(command string) audience {
	if command == "/join" {
		place := oneOf(p.d, simRooms...)
		p.typeText("/join " + place)
		return audience{places: []string{place}, certain: p.rooms[place]}
	}
	name := p.chooseName()
	intended := p.nicknameAudience(name)
	p.typeText("/query " + name)
	intended.places = append(intended.places, p.nicknameAudience(name).places...)
	return intended
}

// leaveDraft records that a text ends after its first word, without Enter.
func (p *typist) leaveDraft(x *markedText) {
	x.marks = x.marks[:1]
	x.marks[0].line = nil
	p.hasLeftDraft = true
}

// write types an optional command prefix followed by a text. It does nothing unless the screen shows who would
// receive the text.
func (p *typist) write(command string) {
	if intended := p.lineAudience(command); len(intended.places) > 0 {
		p.writeToAudience(intended, strings.Fields(command + " text")[0], command)
	}
}

func (p *typist) writeToAudience(intended audience, how, command string) {
	d := p.d
	begun := time.Now()
	p.typeText(command)
	draft := p.screen.prompt().draft
	if words := strings.Fields(draft); command != "" && len(words) == 2 && (words[0] == "/msg" || words[0] == "/call") {
		intended.places = append(intended.places, p.lineAudience(draft).places...) // the prompt shows the recipient's nickname
	}
	style := oneOf(d, "typed", "typed", "typed", "typed", "with a pause", "pasted", "pasted without brackets")
	if command == "/edit " && style == "pasted without brackets" { // each later line would be sent as a separate message
		style = "typed"
	}
	count := 2
	if strings.HasPrefix(style, "pasted") {
		count = 3
	}
	x, words := d.newMarkedText(p.actor, how+" "+style, count, intended)
	x.begun = begun
	p.appendTrace("begins a text for %s", d.formatPlaces(intended.places...))
	p.pending = append(p.pending, x)
	switch style {
	case "pasted":
		p.paste("\x1b[200~" + strings.Join(words, "\r") + "\x1b[201~")
	case "pasted without brackets":
		x.mustPost = x.mustPost && command == ""
		p.paste(strings.Join(words, "\r"))
		x.marks[0].intended.private, x.marks[1].intended.private = false, false // the first two lines have already been submitted
	case "with a pause":
		p.typeText(words[0])
		d.pause(1000, 4000)
		if !strings.Contains(p.screen.prompt().draft, words[0]) {
			p.appendTrace("misses the draft, and stops")
			p.leaveDraft(x)
			return
		}
		p.typeText(" " + words[1])
	default:
		p.typeText(strings.Join(words, " "))
	}
	p.submitText(x)
}

func (p *typist) submitText(x *markedText) {
	for _, m := range x.marks {
		m.entered = time.Now()
	}
	p.typeText("\r")
}

// reviewPendingTexts waits for the server's responses and checks the outcome of the pending texts. It then resends or
// discards any text that was returned to the prompt, and ends any doubt about the place.
func (p *typist) reviewPendingTexts() {
	d := p.d
	for range 30 {
		d.waitForResponses(p.actor)
		shown := p.screen.prompt()
		if shown.place == "" {
			continue
		}
		for _, x := range p.pending {
			gone := slices.ContainsFunc(x.marks, func(m *textMark) bool { return m.posted == nil && !strings.Contains(shown.draft, m.word) })
			d.checkOutcome(x, !gone || p.screen.hasNoticeSince(x.begun))
		}
		p.pending = nil
		intended, marks := p.lineAudience(shown.draft), d.findMarks(shown.draft)
		switch {
		case len(marks) > 0 && len(intended.places) > 0 && d.chance(60):
			d.pause(1000, 2000) // the user reads why the text was returned
			if p.screen.prompt() == shown {
				p.resendDraft(shown.draft)
			}
		case shown.draft != "":
			p.clearPrompt()
		case p.mayHaveSelection():
			p.press(fronttest.KeyEsc)
			p.deselectedAt = time.Now()
		case p.suspectsDoubt():
			p.clearPrompt()
		default:
			return
		}
	}
	d.t.Errorf("seed %d: %s gets no empty prompt:\n%s", d.seed, p.login, p.screen)
}

// mayHaveSelection reports whether the screen shows a selected message. A dumb terminal has no status row, and prints
// the selection once.
func (p *typist) mayHaveSelection() bool {
	if p.screen.model != dumbTerminal {
		return p.screen.prompt().hasSelection
	}
	return slices.ContainsFunc(p.screen.scrollback(), func(row scrollRow) bool {
		return row.at.After(p.deselectedAt) && strings.Contains(row.String(), "(Esc")
	})
}

// clearPrompt presses Ctrl-C, which discards the line and ends any doubt about the place.
func (p *typist) clearPrompt() {
	p.press("\x03")
	p.clearedAt = time.Now()
}

// suspectsDoubt reports whether a disturbance or a notice suggests that the place is in doubt. After a failed switch, a
// kick, a lost place or a held line, the next line would be held however much later it is typed.
func (p *typist) suspectsDoubt() bool {
	const responseTime = 20 * time.Millisecond // skips the response to Ctrl-C
	return !p.disturbedUntil.Before(p.clearedAt) || p.screen.hasNoticeSince(p.clearedAt.Add(responseTime))
}

// resendDraft sends a returned text to the audience that the screen shows now.
func (p *typist) resendDraft(draft string) {
	intended := p.lineAudience(draft)
	if len(intended.places) == 0 {
		return
	}
	x := &markedText{writer: p.actor, how: "returned text", marks: p.d.findMarks(draft), begun: time.Now()}
	x.mustPost = intended.certain && !strings.HasPrefix(draft, "/") && x.marks[0].line != nil // a restored draft can still be held
	for _, m := range x.marks {
		m.text, m.intended = x, intended
	}
	p.appendTrace("finds %q, and sends it to %s", draft, p.d.formatPlaces(intended.places...))
	p.pending = append(p.pending, x)
	p.submitText(x)
}

// lineAudience determines from the screen who would receive a line. The result has no places if the screen does not
// show the recipient.
func (p *typist) lineAudience(line string) audience {
	words := append(strings.Fields(line), "", "")
	switch words[0] {
	case "/msg", "/call":
		return p.nicknameAudience(words[1])
	case "/reply":
		return p.replyAudience()
	case "/edit":
		return p.editAudience()
	}
	return p.promptAudience()
}

// messageInRow returns the message that begins in a row, or nil. Like a real user, it recognizes the message by its
// text.
func (p *typist) messageInRow(row scrollRow) *turn.Event {
	s := row.String()
	if !timedPattern.MatchString(s) || strings.Contains(s, "↳") {
		return nil
	}
	if below := string(row.below); strings.HasPrefix(below, "  ") {
		s += below
	}
	for _, m := range p.d.findMarks(s) {
		return m.posted
	}
	return nil
}

// promptAudience returns the audience of the place shown in the prompt. A direct conversation stays bound to the user
// who had the nickname when its heading was drawn.
func (p *typist) promptAudience() audience {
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
		intended := audience{places: p.d.conversationsWithNickOwners(p.actor, heading[1], row.at.Add(-maxStall), row.at), certain: true, name: name}
		for _, below := range rows[:i] {
			if e := p.messageInRow(below); e != nil && e.To != "" && below.at.Sub(row.at) < 20*time.Millisecond {
				intended.places = append(intended.places, e.Place)
			}
		}
		return intended
	}
	return audience{}
}

// nicknameAudience returns the expected audience of a direct message to a nickname. Normally the recipient is the
// nickname's current owner. If the screen last showed the nickname in a direct message with a different user, that
// user is the recipient. While the screen replays old messages, users who had the nickname in newer messages are also
// acceptable.
func (p *typist) nicknameAudience(name string) audience {
	owner := p.d.conversationsWithNickOwners(p.actor, name, time.Now(), time.Now())
	intended := audience{certain: true, name: name}
	var newest *turn.Event
	for _, row := range p.screen.visibleRows() {
		s := row.String()
		if !strings.Contains(s, name) || promptPattern.MatchString(s) {
			continue
		}
		if m, e := directPattern.FindStringSubmatch(s), p.messageInRow(row); m != nil && m[2] == name && e != nil {
			if newest == nil || originalMessageID(e).After(originalMessageID(newest)) {
				newest = e
				intended.places = append(intended.places, e.Place)
			}
		} else if newest == nil {
			intended.places = owner
		}
	}
	if newest == nil {
		intended.places = owner
	}
	return intended
}

// replyAudience returns the expected audience of /reply, which is the author of the bottommost incoming direct
// message. If the screen replays old messages, the author of the newest message is also acceptable.
func (p *typist) replyAudience() (intended audience) {
	var newest *turn.Event
	for i, row := range p.screen.scrollback() {
		if i >= scrollHeight && intended.places == nil {
			break
		}
		m := directPattern.FindStringSubmatch(row.String())
		if m == nil || m[1] != "" {
			continue
		}
		e := p.messageInRow(row)
		if e == nil { // the message has no mark, because it is the rest of an interrupted line
			intended.places = append(intended.places, p.d.conversationsWithNickOwners(p.actor, m[2], p.d.start, row.at)...)
			continue
		}
		if intended.places == nil {
			intended = audience{places: []string{e.Place}, certain: true, name: e.Nick}
		}
		if newest == nil || originalMessageID(e).After(originalMessageID(newest)) {
			newest = e
		}
	}
	if newest != nil && newest.Place != intended.places[0] {
		intended.places, intended.certain = append(intended.places, newest.Place), false
	}
	return intended
}

// originalMessageID returns the ID of the message that an event posts or edits.
func originalMessageID(e *turn.Event) id.Event {
	if e.Kind == turn.Amended {
		return e.Of
	}
	return e.ID
}

// editAudience returns the expected audience of /edit, which is the place of the message being edited. That message
// is the selected message or, without a selection, the typist's last message below the last heading.
func (p *typist) editAudience() audience {
	here := p.promptAudience()
	here.certain = false
	if p.mayHaveSelection() {
		return here
	}
	for _, row := range p.screen.visibleRows() {
		if headingPattern.MatchString(row.String()) {
			return here
		}
		e := p.messageInRow(row)
		if s := row.String(); e == nil && timedPattern.MatchString(s) && (strings.Contains(s, "[to ") || strings.Contains(s, p.name+"  ")) {
			break // the message has no mark, because it is the rest of an interrupted line
		}
		if e == nil || e.Identity != p.who {
			continue
		}
		if !slices.Contains(here.places, e.Place) {
			return audience{places: []string{e.Place}}
		}
		// After a refusal, the typist may intend to edit the refused text.
		ambiguous := slices.ContainsFunc(here.places, func(place string) bool { return place != e.Place })
		here.certain = e.Kind == turn.Said && !ambiguous && !p.screen.hasNoticeSince(row.at)
		return here
	}
	return audience{}
}
