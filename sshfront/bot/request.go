package bot

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/record"
)

// step holds the work that a request causes. If nothing is to be proposed or taken, the answer is done at once.
type step struct {
	change ops.Change
	take   *lease.Nick   // the name that the session asks for
	note   func() string // returns the text of done; may be nil
	found  listing

	already fsm.Code // the refusal which, after an unknown result, means that it was done
	once    bool     // it may not be proposed again if its result is unknown
	leaves  bool     // the change is a result of Actor.Leave
	missing string   // the text for fsm.NotThere, if that is about a user and not about a message
	sync    bool     // the answer waits for the events that the node has now
	quit    bool
	giveUp  bool // the name, too
}

// proposing returns the step for the results of an operation.
func proposing(change ops.Change, err error) (step, error) { return step{change: change}, err }

// phase is how far a request has come.
type phase byte

const (
	unpaid  phase = iota // it waits for the rate limit
	paid                 // it waits for a node that serves
	asking               // it waits for the cluster
	syncing              // it waits for the events before job.head
)

// advance continues with the request that is being done, as far as it can now.
func (b *link) advance(ctx context.Context, now time.Time) error {
	if now.Before(b.next) {
		return nil
	}
	b.next = time.Time{}
	j := b.now
	switch {
	case j == nil || j.phase == asking:
		return nil
	case j.phase == syncing && b.events.reached(j.head):
		return b.finish(fsm.Answer{})
	case j.phase == syncing:
		return nil
	case j.phase == unpaid:
		b.next = b.user.Wait(j.cost(), now)
		if !b.next.IsZero() {
			return nil
		}
		j.phase = paid
		if b.client.Person && j.cost() == host.Line { // a client's automatic reads must not cancel a question
			j.asked = b.memory.question.take(now)
		}
	}
	switch {
	case j.blank:
		b.now = nil
		return nil
	case j.err != nil:
		return b.refuse(badRequest, j.err.Error(), 0)
	case !b.user.Seat().Holds().Attached || b.outage.Level > 0:
		return nil // until the seat or the health of the node changes
	}
	return b.run(ctx, j)
}

// run does a request, or asks the cluster for it.
func (b *link) run(ctx context.Context, j *job) (err error) {
	j.step, err = kindOf(j.Do).run(j)
	switch {
	case err != nil:
		why := j.refusalOf(err)
		return b.refuse(why.err, why.text, 0)
	case j.step.change.Command != nil:
		b.propose(j)
	case j.step.take != nil:
		j.phase = asking
		ask := b.user.NameRequest(*j.step.take)
		b.ch.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, b.host.Limits.Commit)
			defer cancel()
			a, err := ask(ctx)
			b.answers <- result{a, err}
		})
	case j.step.sync:
		j.phase, j.head = syncing, b.events.reader.Head()
		b.user.Again()
	default:
		if j.step.quit {
			b.in, b.parting = nil, fsm.SaidBye
		}
		if j.step.giveUp {
			b.parting = fsm.GaveUp
		}
		if err := b.finish(fsm.Answer{}); err != nil || !j.step.quit || j.Do != doCommand {
			return err
		}
		return ending{sessionEnded, "You have left.", 0} // or a client that has only passed the line on would come back
	}
	return nil
}

func (b *link) propose(j *job) {
	j.phase = asking
	b.user.Apply(j.line, j.step.change, func(a fsm.Answer, err error) { b.answers <- result{a, err} })
}

// declinedWait is how long a bot should wait before it repeats a request that the node has declined.
const declinedWait = 10 * time.Second

// answered reports what became of the request. If that is not known, or if the node has lost the bot's
// session meanwhile, the request is sent again: doing it twice has the same effect.
func (b *link) answered(r result) error {
	j, a := b.now, r.answer
	j.phase = paid
	unsure := r.err != nil && !errors.Is(r.err, host.ErrUnsent)
	switch reason := host.Declined(r.err); {
	case reason == host.ErrDiskFull, reason != nil && b.client.Person: // a bot relies on the node to wait while the cluster is busy
		return b.refuse(unreachable, j.step.change.Explain(b.client.Lang().Error(reason)), declinedWait.Milliseconds())
	case unsure && j.step.once:
		return b.refuse(unknown, "It is not known whether the command was done.", 0)
	case host.Repeats(a, r.err):
		j.again, b.next = j.again || unsure, time.Now().Add(host.RetryPause)
		return nil
	case j.step.take != nil:
		b.user.NameAnswered(*j.step.take, a)
		if a.Code != fsm.OK {
			return b.refuse(errorOf(a.Code), b.user.Texts().NameRefused(*j.step.take, a), 0)
		}
	case a.Code == fsm.OK && j.message != nil && j.message.lostTo(b.client.Past(), j.line, a.Event):
		j.line = j.message.hash()
		return nil
	case a.Code == fsm.OK && j.step.change.Repeat:
		j.again = true
		b.propose(j)
		return nil
	case a.Code == fsm.OK && j.step.change.Then != nil:
		return b.nextStep(a)
	case a.Code == fsm.InUse && j.step.leaves: // the person has become the last member, and the next run asks them
		return nil
	case a.Code == fsm.OK, a.Code == fsm.NotInRoom && j.Do == doLeave:
	case j.again && a.Code == j.step.already:
	default:
		return b.refusedBy(a)
	}
	return b.finish(a)
}

// nextStep continues a slash command of several steps, one of which was accepted. The text of done has the notes of all.
func (b *link) nextStep(a fsm.Answer) error {
	s := &b.now.step
	next, err := b.user.NextStep(s.change)
	if err != nil {
		return b.refuse(refused, err.Error(), 0)
	}
	s.change, s.note = next, noteAfter(s.note(), next.Note)
	if next.Command == nil {
		return b.finish(a)
	}
	b.propose(b.now)
	return nil
}

// noteAfter returns a function that returns a text, and below it a note, which may be nil.
func noteAfter(text string, note func() string) func() string {
	return func() string {
		if note == nil {
			return text
		}
		return strings.TrimSpace(text + "\n" + note())
	}
}

// refusedBy reports a refusal of the state machine.
func (b *link) refusedBy(a fsm.Answer) error {
	j := b.now
	var about fsm.Refusal
	if a.Refusal != nil {
		about = *a.Refusal
	}
	switch {
	case a.Code == fsm.NotInRoom && j.Room != "" && j.Do != doCommand:
		why := notIn(j.place)
		return b.refuse(why.err, why.text, 0)
	case a.Code == fsm.NotThere && j.step.missing != "":
		return b.refuse(notThere, j.step.missing, 0)
	case a.Code == fsm.NotThere && j.isArchived():
		return b.refuse(errorOf(fsm.TooOld), "Only recent messages can be edited, answered or reacted to.", 0)
	case a.Code == fsm.NoKey && j.Do == "ban":
		return b.refuse(notAllowed, "That user is a guest, and a ban would not keep them out. Kick or mute them.", 0)
	case a.Code == fsm.TooLong && j.Do != doSay:
		return b.refuse(tooLong, fmt.Sprintf("The text can have at most %d characters.", about.Limit), 0)
	}
	return b.refuse(errorOf(a.Code), j.step.change.Explain(b.user.Texts().Refused(a)), about.Wait.Milliseconds())
}

// finish reports that the request was done.
func (b *link) finish(a fsm.Answer) error {
	j := b.now
	b.now = nil
	reply := answer{Event: done, Request: j.ID, ID: record.ID(a.Event), Ignored: j.ignored, listing: j.step.found}
	if j.step.note != nil {
		reply.Text = j.step.note()
	}
	return b.write(append(b.renamed(), reply)...)
}

// refuse reports that the request was not done.
func (b *link) refuse(err, text string, wait int64) error {
	j := b.now
	b.now = nil
	if err == badRequest {
		text = j.explain(text)
	}
	if e := b.write(answer{Event: refused, Request: j.ID, Error: err, Text: text, Wait: wait, Ignored: j.ignored}); e != nil || !j.last {
		return e
	}
	return ending{badRequest, text, 2}
}
