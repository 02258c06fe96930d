package typists

import (
	"slices"
	"strings"
	"time"

	"moniker/fsm"
)

// retypeAfterRefusal answers every "Not sent" by typing another text and pressing Enter twice. Before the second
// Enter, the typist checks the place in the prompt, but not the text.
func (p *typist) retypeAfterRefusal() {
	d, looked := p.d, time.Now()
	if d.chance(25) {
		p.typeSwitch(oneOf(d, "/join", "/query"))
		p.press("\r")
		return
	}
	if d.chance(40) {
		p.enterText("text", p.promptAudience())
	} else {
		p.writeBlind()
	}
	d.waitForResponses(p.actor)
	intended := p.promptAudience()
	if !p.screen.hasRowSince(looked, "Not sent") || len(intended.places) == 0 {
		return
	}
	intended.certain = false
	x := p.enterText("text after a refusal", intended)
	d.waitForResponses(p.actor)
	confirmed := p.promptAudience()
	if len(confirmed.places) == 0 {
		return
	}
	for _, m := range x.marks {
		m.intended = confirmed
	}
	p.submitText(x)
}

// answerByAltA gets a direct message in the middle of a line. The typist finishes the line, presses Alt-A until it
// leads to the sender or to no new place, and answers.
func (p *typist) answerByAltA() {
	d, sender := p.d, p.d.roomOperator
	if p.screen.prompt().place == "@"+sender.name {
		p.typeSwitch("/join")
		p.press("\r")
		return
	}
	asked, intended := time.Now(), audience{places: []string{p.conversationPlace(sender.who)}}
	d.spawn(func() {
		d.pause(100, 300)
		d.commit(sender, fsm.Post{To: p.name, Text: "a question"})
	})
	p.enterText("text during a direct message", p.promptAudience())
	p.reviewPendingTexts()
	for p.screen.prompt().place != "@"+sender.name && !p.screen.hasRowSince(asked, "Nothing ") {
		if d.isOver() {
			return
		}
		p.press("\x1ba")
		p.reviewPendingTexts()
	}
	if p.clientKind == monikerChat || p.nodeDiedAt.Before(asked) { // a new login counts only what is unread
		p.enterText("answer after Alt-A", intended)
	}
}

// hasRowSince reports whether a row with the given beginning was drawn at or after t.
func (s *scrollScreen) hasRowSince(t time.Time, prefix string) bool {
	return slices.ContainsFunc(s.scrollback(), func(row scrollRow) bool {
		return !row.at.Before(t) && strings.HasPrefix(row.String(), prefix)
	})
}
