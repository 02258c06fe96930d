package typists

import (
	"strings"
	"time"
)

// writeBlind enters two to four lines without looking at the screen, often after a switch that names its place. All
// lines are meant for the place that the typist asked for or last saw.
func (p *typist) writeBlind() {
	d := p.d
	looked := time.Now()
	how, intended := "blind text", p.promptAudience()
	switch n := d.rand.IntN(100); {
	case len(intended.places) == 0:
		return
	case n < 40:
		typo := p.chooseName() + "q"
		how, intended = "blind text after a failed switch", audience{}
		p.typeText(oneOf(d, "/query "+typo, "/q "+typo, "/join #a!b", "/join "+closedRoom, "/win 2") + "\r")
		p.pauseBlind(2000)
	case n < 70 && !p.hasLeftDraft:
		command := oneOf(d, "/join", "/query")
		how, intended = "blind text after "+command, p.typeSwitch(command)
		p.typeText("\r")
		p.pauseBlind(2000)
	}
	for range 2 + d.rand.IntN(3) {
		intended.certain = intended.certain && p.isUndisturbedSince(looked) // a doubt lasts until the typist looks
		intended.private = intended.private && d.opened.IsZero()            // opening a room starts no doubt
		p.enterText(how, intended)
		if d.chance(30) {
			p.repeatEnter()
		}
		p.pauseBlind(800)
	}
}

// repeatEnter presses Enter again without looking, as a habit or a key that is held down does. It follows submitText,
// whose pause is also shorter than glanceMillis.
func (p *typist) repeatEnter() {
	for range oneOf(p.d, 1, 1, 2, 8) {
		if p.isBetweenLogins() {
			p.press("\r")
		} else {
			p.typeText("\r")
		}
	}
}

// enterText types a new text and presses Enter, without looking at the screen.
func (p *typist) enterText(how string, intended audience) *markedText {
	x, words := p.d.newMarkedText(p.actor, how, 2, intended)
	p.appendTrace("begins a %s for %s", how, p.d.formatPlaces(intended.places...))
	p.pending = append(p.pending, x)
	p.typeText(strings.Join(words, " "))
	p.submitText(x)
	return x
}

// pauseBlind pauses for less than maxMS milliseconds. The pause ends early between logins.
func (p *typist) pauseBlind(maxMS int) {
	const stepMS = 100
	for range p.d.rand.IntN(maxMS / stepMS) {
		if p.isBetweenLogins() {
			return
		}
		p.d.pause(stepMS, stepMS)
	}
}

// isBetweenLogins reports whether plain ssh has lost its node and has not connected again. A blind typist does not pause
// then, so that the next line is typed ahead of the login and must be held. A new session cannot know that a line begun
// at its own prompt is meant for another place.
func (p *typist) isBetweenLogins() bool {
	return p.clientKind == plainSSH && p.d.currentConn(p.actor).conn == nil
}
