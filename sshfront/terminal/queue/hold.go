package queue

import (
	"slices"

	"moniker/sshfront/chat"
	"moniker/sshfront/slash"
)

// actsOnPlace reports whether a line writes or changes something in the place where it runs.
func actsOnPlace(l slash.Line) bool { return l.NeedsPlace() && !l.Reads() }

// placeDoubt returns why a line may not be meant for the current place, or zero.
func (q *Queue) placeDoubt(a Audience) change {
	if a.unseen&ofPlace == 0 && a.behind == 0 && a.Place != q.here {
		return moved
	}
	return a.unseen & ofPlace
}

// IsDraftInDoubt reports whether the line in the prompt may not be meant for the place in which it would run.
func (q *Queue) IsDraftInDoubt() bool {
	p := &q.Prompt
	return p.untouched || q.placeDoubt(p.line.Audience) != 0 || q.DraftPrecedesQuestion()
}

// DraftPrecedesQuestion reports whether the last line in the prompt was begun before the user saw the last question.
func (q *Queue) DraftPrecedesQuestion() bool { return q.Prompt.line.Audience.unseen&question != 0 }

// holdReason returns why a line must not run, or zero.
func (q *Queue) holdReason(l Line) change {
	why := q.placeDoubt(l.Audience)
	if why == stayed && !q.screen.Kind.HasPrompt() && !l.Plain() { // A pipe may continue with commands after a failed switch.
		return 0
	}
	if why != 0 && actsOnPlace(l.Line) {
		return why
	}
	if _, isReply := slash.CutReply(l.Typed); isReply {
		return l.Audience.unseen & newSender
	}
	if l.Private() {
		return l.Audience.unseen & recipient
	}
	return 0
}

// ReplyExpanded records that /reply has become /msg NAME in the line that is being typed or entered.
func (q *Queue) ReplyExpanded() {
	if a := &q.Prompt.line.Audience; a.unseen&newSender != 0 {
		a.unseen |= recipient
	}
}

// HoldIfUncertain holds an entered line that may be meant for another audience, and reports whether it did so.
func (q *Queue) HoldIfUncertain(l Line) bool {
	if q.holdPastedLine(l) {
		return true
	}
	why := q.holdReason(l)
	if why != 0 {
		q.hold(l, why, true)
	}
	return why != 0
}

// HoldUncertainLines holds the waiting lines whose audience has become uncertain. It shows the reason once.
func (q *Queue) HoldUncertainLines() {
	for explain := true; ; explain = false {
		i := slices.IndexFunc(q.waiting, func(l Line) bool { return q.holdReason(l) != 0 })
		if i < 0 {
			return
		}
		l := q.waiting[i]
		q.waiting = slices.Delete(q.waiting, i, i+1)
		q.hold(l, q.holdReason(l), explain)
		q.follow(l.number, l.Audience)
		if i < len(q.waiting) { // The user has entered another line since.
			q.moveKeptToHistory(q.isAstray)
		}
	}
}

// hold offers a line to the user again, for the audience that the screen now shows.
func (q *Queue) hold(l Line, why change, explain bool) {
	isEarlyAnswer := l.Parts() && l.PrecedesQuestion() // The question of /part starts no doubt.
	if why&ofPlace != 0 && !isEarlyAnswer {
		q.doubtPlace(why)
	}
	l.Audience.Astray = true
	if q.HoldIfRoom(q.readdress(l)) && explain {
		q.screen.ShowUnsent(q.explain(why))
	}
}

// isAstray reports whether a person's line is held for its audience. A script may confirm all its lines in turn.
func (q *Queue) isAstray(u Unsent) bool {
	return u.Audience.Astray && q.isNear(u) && q.screen.Kind.IsTerminal()
}

// moveKeptToHistory moves the matching kept lines to the prompt's history and reports that to the user, so that the
// Enter for a later line sends none of them.
func (q *Queue) moveKeptToHistory(match func(Unsent) bool) {
	for _, u := range q.takeKept(match) {
		q.Prompt.remember(u)
		q.screen.ShowResponse(q.screen.Text("Set aside (Up brings it back): %s", u.Text))
	}
}

// readdress returns a line as if it had been begun now, in full view. The user is told why the line came back, so the
// same reason must not stop it again.
func (q *Queue) readdress(l Line) Line {
	if l.Audience.behind == 0 {
		l.Audience.Place = q.here
	}
	l.Audience.unseen = 0
	l.Target = withSelection(q.view.Target(), l.Target)
	return l
}

// explain says why a line is held.
func (q *Queue) explain(why change) string {
	s, title := q.screen, q.view.Title()
	advice := s.Text("Enter sends it here, Ctrl-C drops it.")
	if why&ofPlace == 0 {
		advice = s.Text("Check the nickname. Enter sends it, Ctrl-C drops it.")
	}
	if !q.Prompt.editor.Blank() {
		advice = s.Text("It waits above the prompt, which has another line.")
	}
	switch {
	case why&lost != 0:
		return s.Text("Not sent, because you were moved to %s. %s", title, advice)
	case why&stayed != 0:
		return s.Text("Not sent, because you are still in %s. %s", title, advice)
	case why&moved != 0:
		return s.Text("Not sent, because you typed it before you saw that you are in %s. %s", title, advice)
	case why&opened != 0:
		return s.Text("Not sent, because %s was opened to everybody while you typed. %s", title, advice)
	}
	return s.Text("Not sent, because you may not have seen who wrote to you last. %s", advice)
}

// HoldIfRoom keeps an entered line for the user's decision, and reports whether it fit. One slot stays free, so that
// the user can still enter a command. A line that does not fit is printed, and so is that of a program, which
// decides nothing.
func (q *Queue) HoldIfRoom(l Line) bool {
	if !q.screen.Kind.IsTerminal() || len(q.Returned()) >= MaxLines-1 {
		q.showNotSent(l.Typed)
		return false
	}
	q.keep(l.held())
	q.closeDrafts()
	return true
}

func (q *Queue) showNotSent(text string) {
	q.screen.ShowUnsent(q.screen.Text("Not sent: %s", text))
	q.HasDropped = true
}

// HoldRefused holds the running line, which was refused, and the lines that were typed on the assumption that it was
// sent. deselect is true if its selected message is gone, and astray if it was refused for its audience.
func (q *Queue) HoldRefused(deselect, astray bool) {
	l := q.readdress(q.running)
	l.Audience.Astray = astray
	if deselect && l.Plain() {
		l.Target = withSelection(l.Target, chat.Target{})
	}
	turn := len(q.kept)
	if l.WasHeld || astray { // The line stays ahead of those that were entered later.
		turn = 0
	}
	q.kept = slices.Insert(q.kept, turn, l.held())
	for i := range q.waiting {
		q.waiting[i].Audience.Astray = astray
	}
	q.HoldWaiting()
}

// HoldWaiting holds all waiting messages, and drops the waiting commands, which may be out of date. It reports whether
// there was a message for the current place.
func (q *Queue) HoldWaiting() (held bool) {
	for len(q.waiting) > 0 {
		l := q.shift()
		if l.number != 0 {
			q.failSwitch(l)
		}
		switch {
		case !q.screen.Kind.HasPrompt():
			q.showNotSent(l.Typed)
		case l.PostsOrEdits():
			q.keep(l.held())
			held = held || q.isNear(l.held())
		default:
			q.moveKeptToHistory(q.isAstray)
			q.screen.ShowRefusal(q.screen.Text("Not done: %s", l.Typed))
		}
	}
	return held
}

// AskForNick records that the user is asked for a nickname, which the line in the prompt does not answer. It reports
// whether messages were waiting, which return once the user has a nickname.
func (q *Queue) AskForNick() bool {
	q.withdrawReturnedLine()
	q.Prompt.line.Audience.unseen |= question
	if q.here != "" { // The user was chatting, and expects no question.
		q.record(question)
	}
	return q.HoldWaiting()
}
