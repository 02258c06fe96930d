package queue

import (
	"slices"
	"strings"

	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/slash"
)

// loginSwitch is the number of the login, which is the switch to the first place.
const loginSwitch = 1

// destination returns where the user will be when the waiting lines have run.
func (q *Queue) destination() Audience {
	if q.pendingSwitch != 0 {
		return Audience{Place: UnknownPlace, behind: q.pendingSwitch}
	}
	return Audience{Place: q.here}
}

// forEachBehind calls f for the lines that wait for a switch, or for no switch if number is zero.
func (q *Queue) forEachBehind(number int, f func(*Audience, *chat.Target)) {
	visit := func(a *Audience, t *chat.Target) {
		if a.behind == number {
			f(a, t)
		}
	}
	for i := range q.kept {
		if u := &q.kept[i]; q.isNear(*u) {
			visit(&u.Audience, &u.Target)
		}
	}
	for i := range q.waiting {
		visit(&q.waiting[i].Audience, &q.waiting[i].Target)
	}
	visit(&q.Prompt.line.Audience, &q.Prompt.line.Target)
}

// follow gives the lines behind a switch the audience that the switch has led to.
func (q *Queue) follow(number int, to Audience) {
	if number == 0 {
		return
	}
	privateRoom := q.view.Target().PrivateRoom
	q.forEachBehind(number, func(a *Audience, t *chat.Target) {
		*a = Audience{Place: to.Place, behind: to.behind, Astray: a.Astray, unseen: a.unseen | to.unseen&ofPlace}
		if to.Place == q.here && !privateRoom.IsZero() && q.screen.Kind.HasPrompt() {
			t.PrivateRoom = privateRoom
		}
	})
	if q.pendingSwitch == number {
		q.pendingSwitch = to.behind
	}
}

// arrive records that a switch has led to the current place. named is false if the user could not predict the place.
func (q *Queue) arrive(number int, named bool) {
	to := Audience{Place: q.here}
	if !named && q.screen.Kind.HasPrompt() {
		to.unseen = moved
	}
	q.record(to.unseen)
	q.follow(number, to)
}

// LoggedIn records that the login has led to the current place. expected is false if lines that were typed ahead may
// be for another place.
func (q *Queue) LoggedIn(expected bool) {
	if !expected {
		q.sight.ofLogin = q.sight.requests + 1
	}
	q.arrive(loginSwitch, expected)
}

// Switched records that the running line has led to the current place. named is false if the user could not predict
// the place.
func (q *Queue) Switched(named bool) {
	if q.pendingSwitch != 0 { // Otherwise a later switch was refused.
		q.sight.settlePlace()
	}
	q.arrive(q.running.number, named)
}

// SwitchPostponed records that the running line has asked a question instead of switching.
func (q *Queue) SwitchPostponed() {
	q.record(stayed)
	q.follow(q.running.number, Audience{Place: UnknownPlace, unseen: stayed})
}

// SwitchFailed records that the running line has failed to switch.
func (q *Queue) SwitchFailed() { q.failSwitch(q.running) }

func (q *Queue) failSwitch(l Line) {
	q.doubtPlace(stayed)
	q.follow(l.number, Audience{Place: UnknownPlace, unseen: stayed})
}

// RefuseSwitch records that a switch could not be queued.
func (q *Queue) RefuseSwitch() {
	q.doubtPlace(stayed)
	q.pendingSwitch = 0
	q.Prompt.line.Audience.unseen |= stayed
}

// PushShortcut queues a key that switches places. The line in the prompt stays behind as a draft.
func (q *Queue) PushShortcut(key string) {
	if p := &q.Prompt; strings.TrimSpace(p.editor.Typed()) != "" {
		if p.editor.ShowsHistory() {
			p.untouched = false
		}
		q.kept = slices.Insert(q.kept, 0, p.take())
	} else {
		p.Rewrite("")
	}
	l, _ := slash.ParseKey(key, "")
	l.Target = q.view.Target()
	q.Push(Line{Line: l, Audience: q.newLine().Audience})
}

// Leave turns the kept lines of the current place into its draft. joined is the event at which the user joined the
// room. The caller must call SetPlace next. Leave returns the drafts that no longer fit.
func (q *Queue) Leave(joined id.Event) (evicted []Draft) {
	q.withdrawReturnedLine()
	q.moveKeptToHistory(func(u Unsent) bool { return q.isHere(u) && u.Audience.Astray })
	mayMissItsMessage := func(u Unsent) bool { return q.isHere(u) && isMessageCommand(u.Text) && !u.Target.Picked() }
	q.SaveToHistory(q.view.Title(), q.takeKept(mayMissItsMessage)...)
	d := Draft{Place: q.here, Joined: joined, Lines: q.takeKept(q.isHere)}
	q.here = ""
	return q.Stash(d)
}

// SetPlace records the place that the prompt shows.
func (q *Queue) SetPlace(place string) {
	q.here = place
	q.mayRefill = true
}

// LosePlace records that the user is about to be put out of the current place. A line that is being typed stays in
// the prompt, so that its rest does not become a line of its own.
func (q *Queue) LosePlace() {
	q.Abandon()
	q.doubtPlace(lost)
}

// Abandon records that the lines for the current place can no longer be sent as they were meant. The kept lines move
// to the history, and the others will be held.
func (q *Queue) Abandon() {
	q.withdrawReturnedLine()
	q.forEachBehind(0, func(a *Audience, _ *chat.Target) { a.unseen |= lost })
	q.SaveToHistory(q.view.Title(), q.takeKept(q.isHere)...)
}
