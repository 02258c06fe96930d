package session

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"moniker/fsm"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/timeline"
)

// reattachPause is how long a session waits for the cluster before it asks for its name again.
const reattachPause = time.Second

// inputDelay is how long input that has arrived at the node may take to reach its session.
const inputDelay = 10 * time.Millisecond

// slowRoundTrip is from when a login expects keys that were typed before its prompt to arrive after it. On a faster
// link a line is accepted as soon as the prompt is sent, because scripts answer a prompt at once.
const slowRoundTrip = 500 * time.Millisecond

// login gets the session a name. It reads from top to bottom: begin, tryName, take, and then the
// answer, which is granted, or refused and followed by a question.
type login struct {
	*base
	health health
	idle   *idle
	places places

	deadline    time.Time      // when the session ends unless the user has chosen a name
	before      timeline.Visit // of the user, before the session asked for its name
	unsurePlace bool           // see mayMeanOtherPlace
	keysWait    func() bool    // reports whether input has arrived that the session has not taken in
	stalled     bool           // keys that were typed during the login may still be on their way
	absence     absence        // while the phase is suspended or reattaching
}

// absence is what a session keeps while its client is away.
type absence struct {
	name    lease.Nick // of before; zero if the user was being asked for one
	since   time.Time
	retry   time.Time // when to ask for the name again; zero: not at all
	resumed bool      // the terminal was on another node
	unsure  []string  // commands that the other node may have done
}

// begin reports whether the client may ask for a name. If not, the session ends or asks for a code.
func (l *login) begin() bool {
	admitted := l.admitted()
	l.health.check(time.Now())
	if !admitted || l.life.closing() {
		return false
	}
	l.screen.Measure()
	return true
}

// admitted reports whether the client may log in. If not, the session ends or asks for a code.
func (l *login) admitted() bool {
	switch why := l.client.NotAdmitted(); {
	case why == "":
		return true
	case l.client.Banned() == "" && !l.client.Identify():
		l.client.LogTurnedAway()
		l.askForCode()
	default:
		l.turnAway(why)
	}
	return false
}

// tryName asks the cluster for a name that was typed.
func (l *login) tryName(typed string) {
	var n lease.Nick
	var err error
	l.host.View(func(st *fsm.State) { n, err = ops.NameFor(st, l.client.Identity(), typed) })
	if err != nil {
		l.screen.Refuse(chat.WhyNot(l.screen.Prefs.Lang, err))
		l.askForName(lease.Nick{})
		return
	}
	l.take(n)
}

// retake asks for the name that the session had before its absence. The user's name in the team may have changed since.
func (l *login) retake() {
	had := l.absence.name
	if name := l.client.LoginName(had.Display); name != had.Display {
		l.tryName(name)
		return
	}
	l.take(had)
}

// take asks the cluster for a name. No other command is sent until the answer has come.
func (l *login) take(n lease.Nick) { l.takeFor(chat.Line{}, n) }

// takeFor is take for a line that the user has entered.
func (l *login) takeFor(line chat.Line, n lease.Nick) {
	if l.life.reached() == reattaching {
		if end := l.user.ErasedSince(l.timeline.Past()); end != nil {
			l.screen.System(end.Text, true)
			l.life.finish(sessionEnded)
			return
		}
	}
	if !l.user.Named() {
		l.host.View(func(st *fsm.State) {
			l.before = lastVisit(st, l.client.Identity(), n.Key)
			l.unsurePlace = l.kind != pipe && mayMeanOtherPlace(st, l.client.Identity(), n.Key)
		})
	}
	l.asked = n.Display
	l.queue.Start(line, false)
	seat, request := l.user.Seat(), l.user.NameRequest(n)
	awaitKeys := l.life.phase == connecting && l.unsurePlace
	l.ask(func(ctx context.Context) func() {
		stalled := awaitKeys && !l.keysHaveArrived(ctx)
		a, err := request(ctx)
		return func() {
			if seat == l.user.Seat() { // else a code has given the session another identity, which asks anew
				l.stalled = stalled
				l.answered(n, a, err)
			}
		}
	})
}

// keysHaveArrived waits for the keys that were typed so far, and reports false if the link is too slow for that.
func (l *login) keysHaveArrived(ctx context.Context) bool {
	answers := l.conn.Answers(slowRoundTrip) // the keys arrive before the answer
	select {
	case <-time.After(inputDelay):
	case <-ctx.Done():
	}
	return answers
}

// answered acts on the answer to take.
func (l *login) answered(n lease.Nick, a fsm.Answer, err error) {
	l.requestDone()
	if err != nil {
		l.unanswered(n, err)
		return
	}
	first := !l.user.Named()
	l.user.NameAnswered(n, a)
	switch {
	case a.Code != fsm.OK:
		l.refused(n, a)
	case first:
		l.granted()
	}
}

func (l *login) unanswered(n lease.Nick, err error) {
	switch p := l.life.reached(); {
	case p == attached:
		l.notDone(n.Display, err)
	case p != reattaching:
		l.life.finish(l.nameless(!errors.Is(err, ErrUnsent)))
	case l.absence.resumed: // its client tries another node
		l.life.finish(unsure)
	default:
		l.absence.retry = time.Now().Add(reattachPause)
	}
}

// granted begins the chat for a session that has got its first name.
func (l *login) granted() {
	was, away := l.life.reached(), l.absence
	l.life.enter(attached)
	l.id = l.user.Seat().Holds().Session
	l.deadline = time.Time{}
	l.absence = absence{}
	if why := l.client.Banned(); why != "" { // the node has applied a ban together with the login
		l.turnAway(why)
		return
	}
	l.adoptBareKey()
	if was == reattaching {
		l.places.comeBack(time.Since(away.since), away.resumed)
	} else {
		l.places.welcome(l.before)
		l.returnEarlyLines()
	}
	for _, text := range away.unsure {
		l.screen.Refuse(l.screen.Text("It is not known whether this was done: %s", text))
	}
	l.idle.endOldAway(l.before.Left)
	l.idle.begin(time.Now())
	l.offer()
}

// returnEarlyLines gives back the lines that were begun during the login, if they may be meant for another place.
func (l *login) returnEarlyLines() {
	if !l.unsurePlace {
		return
	}
	movesOn := l.queue.ReturnUnseen(l.timeline.Title())
	if (l.stalled || l.keysWait()) && !movesOn { // keys wait if the login has waited for the scheduler
		l.queue.Surprised()
	}
}

// refused says why the user did not get a name. If the session has none, it asks for another one, or
// ends if the user may not log in at all.
func (l *login) refused(wanted lease.Nick, a fsm.Answer) {
	if l.life.reached() == reattaching { // the session continues as after a login
		l.life.enter(connecting)
	}
	why := l.texts().NameRefused(wanted, a)
	owns := fsm.Query(l.host.View, func(st *fsm.State) bool { return len(st.Lease().Owned(l.client.Identity())) > 0 })
	switch c := a.Code; {
	case c == fsm.NotByKey: // the key has another owner, and this node has learned it only now
		l.switchIdentity()
	case c == fsm.KeyDenied:
		l.askForCode()
	case l.user.Named():
		l.screen.Refuse(why)
	case c == fsm.Barred, c == fsm.NotAllowed, c == fsm.Unregistered, c == fsm.NoGuests, (c == fsm.Full || c == fsm.TooMany) && !owns:
		l.turnAway(why) // the cluster would refuse any other name, too
	case c == fsm.Unwanted: // nor should the suggestion contain the name
		l.suggested = ""
		l.screen.Refuse(why)
		l.askForName(lease.Nick{})
	case c == fsm.NoSession: // it is not known any more what ended it, and the name may still be theirs
		l.screen.Refuse(l.screen.Text("Your session has ended while %s was behind the other nodes.", l.host.NodeName))
		l.askForName(wanted)
	default:
		l.screen.Refuse(why)
		l.askForName(wanted)
	}
}

// askForName asks the user for another name than wanted. If that is zero, the last suggestion stays.
func (l *login) askForName(wanted lease.Nick) {
	if l.life.reached() == needsCode {
		l.question(needsCode)
		return
	}
	l.host.View(func(st *fsm.State) {
		if name, ok := suggestion(st, l.client.Identity(), wanted); ok {
			l.suggested = name
		} else if wanted.Key != "" {
			l.suggested = ""
		}
	})
	l.question(naming)
}

// askForCode says that the client's key was removed. At a terminal the user may type a code for it, unless the
// allowlist is on.
func (l *login) askForCode() {
	l.loseName("the key was removed")
	l.screen.Refuse(l.texts().Refused(fsm.Answer{Code: fsm.KeyDenied}) + "\n" + l.screen.Text("  your key   %s", l.client.Key()))
	l.suggested = ""
	if l.client.Actor().CheckMayUseCode() != nil {
		l.turnAway(l.texts().NotListed())
		return
	}
	if l.kind != pipe {
		l.screen.Answer(l.screen.Text("If you are its owner, connect with another key, or type /key add there, and its code here."))
	}
	l.question(needsCode)
}

// question makes the next line an answer. A session without a terminal ends instead.
func (l *login) question(p phase) {
	l.life.enter(p)
	if l.kind == pipe {
		l.life.finish(noName)
		return
	}
	l.queue.ClearForQuestion()
	if l.deadline.IsZero() {
		l.deadline = time.Now().Add(l.host.Limits.Login)
	}
}

// loseName records that the session has lost its name, if it had one.
func (l *login) loseName(because string) {
	if l.user.Named() {
		l.queue.SetAside(l.timeline.Title())
		l.dropName(because)
		l.life.enter(connecting)
	}
}

// switchIdentity continues the session as the user whom the key belongs to now.
func (l *login) switchIdentity() {
	was := l.client.Identity()
	if !l.client.Identify() {
		l.askForCode()
		return
	}
	if l.client.Identity() == was && l.life.reached() != needsCode {
		return
	}
	old := l.user.Seat()
	l.ask(func(ctx context.Context) func() {
		_, _ = old.Leave(ctx, fsm.LinkLost) // it has ended in the log, and the node has to know
		return nil
	})
	if !l.user.Named() {
		l.giveBack() // lines that were typed before the user had a name are not sent by themselves
	}
	l.loseName("the key belongs to another user")
	if l.life.reached() == needsCode {
		l.life.enter(naming)
	}
	l.timeline.ForgetReads()
	l.user.Reopen()
	l.timeline.LoadPrefs()
	name := l.client.DefaultName()
	l.screen.Answer(l.screen.Text("This key is one of %s's now, so you are %s. /key lists them.", name.Display, name.Display))
	l.take(name)
}

// adoptBareKey makes the key in the client's certificate one of the user's, so that the user is
// known with every certificate of that key. If it fails, the next session tries again.
func (l *login) adoptBareKey() {
	if l.client.Bare == "" {
		return
	}
	var proof keyring.Proof
	_, _ = rand.Read(proof[:]) // it never fails
	opened := make(chan bool, 1)
	l.user.Propose("", fsm.OpenCode{Proof: proof}.By, func(a fsm.Answer, err error) { opened <- err == nil && a.Code == fsm.OK })
	l.ask(func(ctx context.Context) func() {
		select {
		case ok := <-opened:
			if ok {
				_, _ = l.host.Cluster.Propose(ctx, fsm.AddKey{Key: l.client.Bare, Proof: proof})
			}
		case <-ctx.Done():
		}
		return nil
	})
}
