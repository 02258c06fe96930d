package session

import (
	"errors"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/people"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/lang"
)

// runner sends or runs the lines of the queue, one after the other.
type runner struct {
	*base
	places places
	login  *login
	codes  codes
	keeper keeper

	paused   time.Time // until then the next line waits for the rate limit; zero: it does not
	warned   bool      // a program, of the rate limit
	unknown  bool      // whether a line was applied
	repeats  repeats
	sentHere id.Event // the last message since the last command that moves
}

// advance runs the lines that wait, until one is in flight or has to wait longer.
func (r *runner) advance() {
	for !r.queue.Idle() && !r.queue.Busy() && !r.life.away() && r.life.phase != ending {
		l, named := r.queue.Waiting()[0], r.life.phase == attached
		if named && !r.mayRun(l) {
			return
		}
		r.queue.Pop()
		switch {
		case r.queue.WrongPlace() && l.Plain():
			r.screen.Refuse(r.screen.Text("Not sent: %s", l.Typed))
		case !named:
			r.echo(l.Typed)
			r.codes.answer(l.Typed)
		case l.Command:
			r.command(l)
		default:
			r.say(l)
		}
	}
}

// mayRun reports whether it is the turn of the next line. If so, the line counts for the rate limit.
func (r *runner) mayRun(l chat.Line) bool {
	return !(r.held() && l.Says()) && r.keeper.maySpeak() && r.safeToRepeat(l) && !r.tooFast(l)
}

// tooFast reports whether a line must wait for the rate limit. Otherwise it counts as sent.
func (r *runner) tooFast(l chat.Line) bool {
	now := time.Now()
	r.paused = r.user.Wait(costOf(l), now)
	if r.paused.IsZero() {
		r.life.lingerFrom(now)
		return false
	}
	if r.kind == pipe && !r.warned {
		r.warned = true
		r.screen.Hint(r.screen.Text("You are fast: %s.", r.rateText(l)))
	}
	r.life.lingerFrom(r.paused)
	return true
}

func costOf(l chat.Line) host.Cost {
	if l.Reads() {
		return host.Read
	}
	return host.Line
}

// rateText says how fast lines like l are sent.
func (r *runner) rateText(l chat.Line) string {
	limit, _ := r.host.Rate(costOf(l))
	if limit == 1 {
		return r.screen.Text("one line a second goes out, in order")
	}
	return r.screen.Text("%s a minute, in order", lang.Count(int(limit*60+0.5), "line"))
}

// repeats is what moniker chat may send to another node again, because it has not received the
// newest state.
type repeats struct {
	begun    string // the id of a line that may be done only once, and may have been
	unproven int    // messages sent since the client was last known to have the state
	asking   bool   // the client, whether it has the state
}

// safeToRepeat reports whether it does no harm if moniker chat sends a line to another node again.
// That is so for a message as long as the cluster remembers its id, and for a command that changes
// nothing. Anything else waits until the client knows that it has begun.
func (r *runner) safeToRepeat(l chat.Line) bool {
	p := &r.repeats
	switch {
	case r.kind != resumable:
		return true
	case p.asking:
		return false
	case p.begun != "" && p.begun == l.ID:
		return true
	case r.changes(l):
		p.begun = l.ID
	case !l.Says():
		return true
	case p.unproven < people.FewLines:
		p.unproven++
		return true
	}
	p.asking = true
	r.whenReceived(func() { p.asking, p.unproven = false, 0 })
	return false
}

// changes reports whether a line is a command that changes something and is no message.
func (r *runner) changes(l chat.Line) bool {
	return !l.Posts() && !l.Reads() && l.Run(r.call()).Propose != nil
}

// say sends a message to the place that the user looks at.
func (r *runner) say(l chat.Line) {
	call := r.call()
	call.Form = l.Form
	call.Target = l.Target
	r.doomed = ""
	out := chat.Say(call, l.Text, false)
	if out.Refused {
		r.comesBack(l, out.Answer)
		return
	}
	r.partnerIs(out.With)
	r.propose(proposal{line: l, message: true, Change: out.Change()})
}

// partnerIs records the present name of the other user in a conversation, for the prompt.
func (r *runner) partnerIs(with string) {
	if with != "" && r.timeline.With != "" {
		r.timeline.With = with
	}
}

// comesBack puts a line that was refused back into the prompt. The lines after it come back as
// well, because their author expected it to be sent.
func (r *runner) comesBack(l chat.Line, why string) {
	if r.kind == pipe {
		r.screen.Refuse(r.screen.Text("Not sent: %s", l.Typed) + "\n" + why)
		return
	}
	r.screen.Refuse(r.screen.Text("%s What you typed is back in your prompt.", why))
	r.pick.refused(l, true)
	r.queue.Return(l.Typed)
	r.queue.ReturnWaiting()
	r.offer()
}

// command runs a slash command.
func (r *runner) command(l chat.Line) {
	r.timeline.CatchUp() // so that the user's last message appears above the answer
	if !l.Says() && l.Key == "" {
		r.echo(l.Typed)
	}
	r.run(l)
}

func (r *runner) run(l chat.Line) {
	if l.Moves() {
		r.sentHere = id.Event{}
	}
	if r.kind == pipe { // a program has no screen, and means the place that it has gone to
		l.Target.Own = r.sentHere
	}
	if l.Private() {
		r.timeline.AwaitOwnMessage()
	}
	out := l.Run(r.call())
	r.doomed = out.Warned
	if out.Refused && r.typedAhead() { // only a line that is begun after a question answers it
		r.doomed = ""
	}
	if r.doomed != "" {
		r.queue.ShowedNews()
	}
	r.show(l, out)
	switch {
	case out.Quit && out.GiveUp:
		r.life.finish(nameReleased)
	case out.Quit:
		r.life.finish(userQuits)
	case (out.Take != nil || out.Propose != nil) && (r.held() || r.queue.Busy()):
		r.screen.Refuse(r.screen.Text("Not done: %s cannot reach the others now. Nothing was changed.", r.host.NodeName))
		r.places.refused(l)
	case out.Code != "" && r.queue.Busy():
		r.screen.Refuse(r.screen.Text("Not done: what was typed before it is still under way."))
	case out.Code != "":
		r.codes.use(l, out.Code)
	case out.Take != nil:
		r.login.takeFor(l, *out.Take)
	case out.Propose != nil:
		r.propose(proposal{line: l, message: l.Says(), Change: out.Change(), then: out.Go})
	}
}

// show does the part of a command's outcome that needs no answer of the cluster.
func (r *runner) show(l chat.Line, out chat.Outcome) {
	if out.Go != "" && out.Propose == nil {
		r.places.follow(l, out.Go, out.With)
		r.pick.jump(out.Pick)
	}
	if out.TryDesktop {
		r.screen.TryDesktop()
	}
	r.timeline.Found(out)
	switch {
	case out.Returns && l.Says():
		r.comesBack(l, out.Answer)
	case out.Refused:
		if l.Says() {
			r.echo(l.Typed) // so that the user sees what was refused
		}
		r.screen.Refuse(out.Answer)
		r.places.refused(l)
		r.pick.refused(l, false)
	case out.Raw != nil:
		r.screen.Raw(out.Raw.Nick, out.Raw.Wall, out.Raw.Text)
	case out.Draft != "":
		r.fillPrompt(r.pick.edits(out))
	case l.Moves() && out.Go == "" && out.Propose == nil: // the user is there already
		r.queue.ReachedPlace()
		fallthrough
	default:
		r.screen.Answer(out.Answer)
	}
	if out.Focus != 0 {
		r.timeline.SetFocus(out.Focus == chat.FocusOn)
	}
	if out.Go == "" {
		r.partnerIs(out.With)
	}
}

// fillPrompt puts a text into the prompt, or lets it wait for the end of the line that is there.
func (r *runner) fillPrompt(text string) {
	if r.screen.Editor.Blank() && r.queue.Idle() { // a line that waits may go to another place
		r.screen.Editor.SetDraft(text)
	} else {
		r.queue.Return(text)
	}
}

// proposal is a line that becomes a command of the state machine.
type proposal struct {
	ops.Change
	line    chat.Line
	message bool
	then    string // the room to enter once it is accepted
	again   bool   // it was accepted before
}

// propose sends a command to the cluster.
func (r *runner) propose(p proposal) {
	r.queue.Start(p.line, p.message)
	r.user.Apply(p.line.ID, p.Change, func(a fsm.Answer, err error) {
		r.inbox.post(func() { r.answered(p, a, err) })
	})
}

// answered acts on the answer to propose.
func (r *runner) answered(p proposal, a fsm.Answer, err error) {
	r.requestDone()
	switch reason := host.Declined(err); {
	case reason != nil && p.message:
		r.comesBack(p.line, r.screen.Text("%s", reason))
	case reason != nil:
		r.screen.Refuse(p.Explain(r.screen.Text("%s", reason)))
		r.places.refused(p.line)
	case errors.Is(err, ErrUnsent):
		if p.Undone != "" {
			r.screen.Refuse(p.Undone)
		}
		r.queue.PushFront(p.line)
		r.giveBack()
	case err != nil && r.kind == resumable: // the client has the line, and the next node finds out
		r.queue.PushFront(p.line)
		r.life.finish(unsure)
	case err != nil:
		r.screen.Refuse(r.screen.Text("It is not known whether this was sent: %s", p.line.Typed))
		r.unknown = true
		r.places.refused(p.line)
	case a.Code == fsm.OK && p.Repeat && !r.archived(): // with an archive, one command does it all
		p.again = true
		r.propose(p)
	case a.Code == fsm.OK && p.Then != nil:
		r.nextStep(p)
	case a.Code == fsm.OK, a.Code == fsm.NotThere && p.again:
		r.pick.done(p.line)
		if p.line.Posts() && a.Event.After(r.pick.sent) {
			r.pick.sent, r.sentHere = a.Event, a.Event
		}
		r.accepted(p)
	case a.Code == fsm.InUse && p.line.Parts(): // the user has become the last member meanwhile, and is warned now
		r.run(p.line)
	default:
		r.refused(p, a)
	}
}

// nextStep continues a line of several steps, one of which was accepted.
func (r *runner) nextStep(p proposal) {
	r.showNote(p)
	next, err := r.user.NextStep(p.Change)
	p.Change = next
	switch {
	case err != nil:
		r.screen.Refuse(r.screen.Prefs.Lang.Error(err))
		r.places.refused(p.line)
	case next.Command == nil:
		r.accepted(p)
	default:
		r.propose(p)
	}
}

func (r *runner) archived() bool {
	return fsm.Query(r.host.View, (*fsm.State).HasArchive)
}

func (r *runner) accepted(p proposal) {
	if p.then != "" {
		r.places.follow(p.line, p.then, "")
	}
	r.showNote(p)
}

func (r *runner) showNote(p proposal) {
	if p.Note == nil {
		return
	}
	if text := p.Note(); text != "" || !p.message {
		r.timeline.CatchUp() // so that the events appear above the answer
		r.screen.Answer(text)
	}
}

// mayNotWrite reports whether a refusal means that the user may not write in the place now.
func mayNotWrite(c fsm.Code) bool {
	return c == fsm.Silenced || c == fsm.TooSoon || c == fsm.Unregistered || c == fsm.ReadOnly || c == fsm.Unwelcome
}

func (r *runner) refused(p proposal, a fsm.Answer) {
	plain := p.message && p.line.Plain()
	if a.Code == fsm.NoSession || (a.Code == fsm.NotInRoom && plain) {
		r.queue.PushFront(p.line) // its author has lost the session or the room meanwhile, and the keeper deals with it
		if a.Code == fsm.NotInRoom || r.keeper.endedMeanwhile() {
			return
		}
		r.queue.Pop()
	}
	u := r.texts()
	partnerGone := r.timeline.With != "" && (a.Code == fsm.NotTheirs || a.Code == fsm.NoSuchName)
	switch {
	case plain && (partnerGone || mayNotWrite(a.Code) || u.Renamed(a)):
		r.comesBack(p.line, u.Refused(a))
	case plain && a.Code == fsm.NeedsLevel:
		r.comesBack(p.line, r.screen.Text("Replies work once an operator has finished the upgrade of this server. Esc drops the pick."))
	case plain && a.Code == fsm.NotThere:
		r.comesBack(p.line, r.screen.Text("The message that you reply to is not here any more."))
	case p.message:
		r.screen.Refuse(r.screen.Text("Not sent: %s", p.line.Typed) + "\n" + u.Refused(a))
	default:
		r.screen.Refuse(p.Explain(u.Refused(a)))
		r.places.refused(p.line)
	}
	if a.Code == fsm.NoSession && !r.life.away() {
		r.life.finish(sessionEnded)
	}
}
