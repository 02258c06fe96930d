package session

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/propose"
	"moniker/sshfront/slash"
	"moniker/sshfront/terminal/timeline"
	"moniker/sshfront/text/lang"
)

// reattachRetryDelay is how long a reattaching session waits before it retries its nickname claim.
const reattachRetryDelay = time.Second

// inputDelay is how long input that has arrived at the node may take to reach its session.
const inputDelay = 10 * time.Millisecond

// typeAheadTimeout is how long a login waits for the input that was typed ahead.
const typeAheadTimeout = 500 * time.Millisecond

var keptForLater = lang.New("What you typed before the question was not taken as a nickname. It will be in your prompt.")

// loginFlow claims a nickname for the session, at login and on /nick. A login runs through start, claimLoginNick,
// claimNick and handleClaimResult. If the claim is refused, the user is prompted for another nickname.
type loginFlow struct {
	*base
	health outageNotifier
	idle   *idleTracker
	places navigator

	deadline       time.Time              // the session ends at this time unless the user has chosen a nickname
	previousLogin  timeline.PreviousLogin // what was known about the user before the claim
	placeAmbiguous bool                   // input typed during the login may be intended for a different place
	absence        reattachState          // the state needed to reattach; valid in the suspended and reattaching phases
	claimsInFlight int                    // how many claims await their result; at most one is for the current seat
}

// reattachState holds what a session needs to reattach after its client was suspended or disconnected.
type reattachState struct {
	name                lease.Nick // the nickname to reclaim; zero if the user was still choosing one
	since               time.Time
	retry               time.Time // when to retry the claim; zero if no retry is scheduled
	resumed             bool      // the terminal was on another node
	unconfirmedCommands []string  // commands that the previous node may or may not have run
}

// awaitCatchUp blocks until the node can admit or refuse the client. If the node does not catch up, it ends the
// session and returns false.
func (l *loginFlow) awaitCatchUp(server context.Context) bool {
	if err := l.client.AwaitCatchUp(l.ctx, server); err != nil {
		l.screen.ShowRefusal(err.Error())
		l.lifecycle.finish(endClusterUnreachable)
		return false
	}
	was := l.client.Identity()
	l.client.Identify()
	if l.client.Identity() != was {
		l.user.Reopen()
	}
	return true
}

// start checks admission and node health, and reports whether the client may claim a nickname. If it may not, the
// session ends or prompts for a code.
func (l *loginFlow) start() bool {
	admitted := l.checkAdmission()
	l.health.check(time.Now())
	if !admitted || l.lifecycle.isClosing() {
		return false
	}
	l.screen.ProbeCharWidths()
	return true
}

// checkAdmission reports whether the client may log in. If not, the session ends or asks for a code.
func (l *loginFlow) checkAdmission() bool {
	switch explanation := l.client.NotAdmitted(); {
	case explanation == "":
		return true
	case l.client.Banned() == "" && !l.client.Identify():
		l.client.LogTurnedAway()
		l.promptForCode()
	default:
		l.denyAccess(explanation)
	}
	return false
}

// claimTypedNick validates a nickname supplied by the user and claims it. If the nickname is invalid or needs
// confirmation, it prompts again.
func (l *loginFlow) claimTypedNick(typed string) {
	actor := l.user.Actor()
	actor.PendingConfirmation, l.pendingConfirmation = l.pendingConfirmation, ""
	n, err := actor.ParseNickToClaim(typed)
	if err == nil {
		err = actor.ConfirmNickIsNotKeyCode(n)
	}
	if err != nil {
		l.pendingConfirmation = chat.AsRefusal(err).ConfirmationKey
		l.screen.ShowRefusal(l.screen.Prefs.Lang.Error(err))
		l.promptForNick(lease.Nick{})
		return
	}
	l.claimNick(n)
}

// reclaimNick claims the nickname that the session held before its absence. If the user's team nickname has changed
// in the meantime, it claims the new one.
func (l *loginFlow) reclaimNick() { l.claimLoginNick(l.absence.name) }

// claimLoginNick claims the nickname that the host chooses for this login, or ends the session if the host refuses it.
// held is the nickname that the session had before, or zero.
func (l *loginFlow) claimLoginNick(held lease.Nick) {
	switch name, err := l.client.LoginNick(l.kind, held.Display); {
	case errors.Is(err, propose.ErrUnsent):
		l.screen.ShowRefusal(err.Error())
		l.lifecycle.finish(endClusterUnreachable)
	case err != nil:
		l.screen.ShowRefusal(err.Error())
		l.lifecycle.finish(endByCluster)
	case held.Key != "" && name == held.Display:
		l.claimNick(held)
	default:
		l.claimTypedNick(name)
	}
}

// claimNick proposes a claim of nickname n. No other command is sent until the result arrives.
func (l *loginFlow) claimNick(n lease.Nick) { l.startClaim(slash.Line{}, n) }

// startClaim proposes a claim of nickname n and records line as the command in flight. line is the user's
// /nick command, or zero at login.
func (l *loginFlow) startClaim(line slash.Line, n lease.Nick) {
	if l.lifecycle.lastActivePhase() == reattaching {
		if end := l.user.ErasedSince(l.timeline.LastShownEvent()); end != nil {
			l.screen.ShowSystem(end.Text, true)
			l.lifecycle.finish(endByCluster)
			return
		}
	}
	if !l.user.HasNick() {
		l.host.View(func(st *fsm.State) {
			l.previousLogin = lookupPreviousLogin(st, l.client.Identity(), n.Key)
			l.placeAmbiguous = l.kind.IsTerminal() && isLoginPlaceAmbiguous(st, l.client.Identity(), n.Key)
		})
	}
	l.requestedNick = n.Display
	l.queue.StartRequest(line, false)
	seat, request := l.user.Seat(), l.user.PrepareClaim(n)
	awaitKeys := l.lifecycle.phase == connecting && l.placeAmbiguous
	l.claimsInFlight++
	l.callAsync(func(ctx context.Context) func() {
		if awaitKeys {
			l.waitForTypeAhead(ctx)
		}
		a, err := request(ctx)
		return func() {
			l.claimsInFlight--
			// Ignore the result if the seat has changed. In that case a /key add code has switched the session to another
			// identity, which makes its own claim.
			if seat == l.user.Seat() {
				l.handleClaimResult(n, a, err)
			}
		}
	})
}

// waitForTypeAhead waits until the input typed so far has arrived, so that it cannot pass for an answer to the prompt.
func (l *loginFlow) waitForTypeAhead(ctx context.Context) {
	l.conn.Answers(typeAheadTimeout) // Earlier input arrives before the reply to the ping.
	select {
	case <-time.After(inputDelay):
	case <-ctx.Done():
	}
}

// handleClaimResult handles the cluster's response to a nickname claim.
func (l *loginFlow) handleClaimResult(n lease.Nick, a fsm.Answer, err error) {
	l.finishRequest()
	if err != nil {
		l.handleClaimError(n, err)
		return
	}
	first := !l.user.HasNick()
	l.user.RecordClaim(n, a)
	switch {
	case a.Code != fsm.OK:
		l.handleClaimRefusal(n, a)
	case first:
		l.completeLogin()
	}
}

// handleClaimError handles a nickname claim that the cluster did not answer.
func (l *loginFlow) handleClaimError(n lease.Nick, err error) {
	switch p := l.lifecycle.lastActivePhase(); {
	case p == attached && l.kind == clientkind.Resumable && !errors.Is(err, propose.ErrUnsent):
		l.queue.Requeue() // The client keeps the line, so that the next node ends this session, which may still claim.
		l.lifecycle.finish(endOutcomeUnknown)
	case p == attached:
		l.reportRequestError(n.Display, err)
	case p != reattaching:
		l.lifecycle.finish(l.reportLoginUnanswered(!errors.Is(err, propose.ErrUnsent)))
	case l.absence.resumed: // The client will fail over to another node.
		l.lifecycle.finish(endOutcomeUnknown)
	default:
		l.absence.retry = time.Now().Add(reattachRetryDelay)
	}
}

// completeLogin starts the chat after the state machine has granted the claim of a session that had no nickname.
func (l *loginFlow) completeLogin() {
	was, away := l.lifecycle.lastActivePhase(), l.absence
	l.lifecycle.enterPhase(attached)
	l.id = l.user.Seat().Holds().Session
	l.deadline = time.Time{}
	l.absence = reattachState{}
	if explanation := l.client.Banned(); explanation != "" { // the node has applied a ban together with the login
		l.denyAccess(explanation)
		return
	}
	l.registerCertificateKey()
	l.removeBotMark()
	if was == reattaching {
		l.places.resumePlace(time.Since(away.since), away.resumed)
	} else {
		l.places.enterInitialPlace(l.previousLogin)
		l.queue.LoggedIn(!l.placeAmbiguous)
	}
	for _, text := range away.unconfirmedCommands {
		l.screen.ShowRefusal(l.screen.Text("It is not known whether this was done: %s", text))
	}
	l.idle.clearStaleAway(l.previousLogin.Left)
	l.idle.start(time.Now())
	l.resumeCallWatches()
}

// handleClaimRefusal shows why a nickname claim was refused. A session without a nickname then prompts for another
// one, or ends if the user may not log in at all.
func (l *loginFlow) handleClaimRefusal(wanted lease.Nick, a fsm.Answer) {
	if l.lifecycle.lastActivePhase() == reattaching { // Continue as a new login.
		l.lifecycle.enterPhase(connecting)
	}
	explanation := l.texts().NickRefused(wanted, a)
	owns := fsm.Query(l.host.View, func(st *fsm.State) bool { return len(st.Lease().Owned(l.client.Identity())) > 0 })
	switch c := a.Code; {
	case c == fsm.NotByKey: // This node has only just learned that the key belongs to another user.
		l.switchIdentity()
	case c == fsm.KeyDenied:
		l.promptForCode()
	case l.user.HasNick():
		l.screen.ShowRefusal(explanation)
	case c == fsm.Banned, c == fsm.NotAllowed, c == fsm.Unregistered, c == fsm.NoGuests, (c == fsm.Full || c == fsm.TooMany) && !owns:
		l.denyAccess(explanation) // The cluster would refuse any other nickname too.
	case c == fsm.Unwanted: // The nickname is blocked, so do not suggest a variant of it.
		l.suggestedNick = ""
		l.screen.ShowRefusal(explanation)
		l.promptForNick(lease.Nick{})
	case c == fsm.NoSession: // The state no longer records why the session ended, and the user may still own the nickname.
		l.screen.ShowRefusal(l.screen.Text("Your session has ended while %s was behind the other nodes.", l.host.NodeName))
		l.promptForNick(wanted)
	default:
		l.screen.ShowRefusal(explanation)
		l.promptForNick(wanted)
	}
}

// promptForNick asks the user for another nickname and suggests a variant of the one that they wanted. If the wanted
// nickname is zero, the previous suggestion is reused.
func (l *loginFlow) promptForNick(wanted lease.Nick) {
	if l.lifecycle.lastActivePhase() == needsCode {
		l.startPrompt(needsCode)
		return
	}
	l.host.View(func(st *fsm.State) {
		if name, ok := suggestNick(st, l.client.Identity(), wanted); ok {
			l.suggestedNick = name
		} else if wanted.Key != "" {
			l.suggestedNick = ""
		}
	})
	l.startPrompt(choosingNick)
}

// promptForCode notifies the user that their key was removed. On a terminal it then prompts for a code that adds the
// key again, unless the allowlist is enabled.
func (l *loginFlow) promptForCode() {
	l.handleNickLost("the key was removed")
	l.screen.ShowRefusal(l.texts().Refused(fsm.Answer{Code: fsm.KeyDenied}) + "\n" + l.screen.Text("  your key   %s", l.client.Key()))
	l.suggestedNick = ""
	if l.client.Actor().CheckMayRedeemKeyCode() != nil {
		l.denyAccess(l.texts().NotListed())
		return
	}
	if fault := l.texts().CertificateFault; fault != nil {
		l.screen.ShowRefusal(fault.Cause.In(l.screen.Prefs.Lang))
	}
	if l.kind != clientkind.Pipe {
		l.screen.ShowResponse(l.screen.Text("If you are its owner, connect with another key, or type /key add there, and its code here."))
	}
	l.startPrompt(needsCode)
}

// startPrompt enters phase p, in which the next line is read as a nickname or a code. A session without a terminal
// ends instead.
func (l *loginFlow) startPrompt(p phase) {
	l.lifecycle.enterPhase(p)
	if l.kind == clientkind.Pipe {
		l.lifecycle.finish(endNoNick)
		return
	}
	if l.queue.AskForNick() {
		l.screen.ShowResponse(keptForLater.In(l.screen.Prefs.Lang))
	}
	if !l.screen.Editor.Blank() {
		l.screen.ShowResponse(l.screen.Text("First finish your line with Enter. It is kept, and not taken as your answer."))
	}
	if l.deadline.IsZero() {
		l.deadline = time.Now().Add(l.host.Limits.Login)
	}
}

// handleNickLost returns the session to the connecting phase and moves entered lines into the prompt history. It does
// nothing if the session had no nickname.
func (l *loginFlow) handleNickLost(cause string) {
	if l.user.HasNick() {
		l.queue.HoldWaiting()
		l.queue.Abandon()
		l.clearNick(cause)
		l.lifecycle.enterPhase(connecting)
	}
}

// switchIdentity continues the session as the user whom the key belongs to now.
func (l *loginFlow) switchIdentity() {
	was := l.client.Identity()
	if !l.client.Identify() {
		l.promptForCode()
		return
	}
	if l.client.Identity() == was && l.lifecycle.lastActivePhase() != needsCode {
		return
	}
	if !l.user.HasNick() {
		l.returnQueuedLinesToPrompt() // Lines typed before the user had a nickname are not sent automatically.
	}
	l.handleNickLost("the key belongs to another user")
	if l.lifecycle.lastActivePhase() == needsCode {
		l.lifecycle.enterPhase(choosingNick)
	}
	l.timeline.ResetReadPositions()
	l.user.Reopen()
	l.timeline.LoadPrefs()
	name := l.client.DefaultNick()
	l.screen.ShowResponse(l.screen.Text("This key now logs in as %s. /key lists your keys.", name.Display))
	l.claimNick(name)
}

// removeBotMark removes the mark that a program has set with the key of a person, who would otherwise stay out of
// rolls. A program that offers commands keeps the mark, because they would go with it. So does a running program,
// because its calls would block those of people. If this fails, the next session tries again.
func (l *loginFlow) removeBotMark() {
	isRemovable := func(st *fsm.State) bool {
		b, isBot := st.Bots().Get(l.client.Identity())
		return isBot && !b.Marked && len(b.Commands) == 0 && !slices.ContainsFunc(st.Lease().SessionsOf(l.client.Identity()), func(s id.Session) bool {
			session, _ := st.Lease().Session(s)
			return session.For == lease.ForBot
		})
	}
	if !l.kind.IsTerminal() || !fsm.Query(l.host.View, isRemovable) {
		return
	}
	l.user.Propose("", fsm.SetBot{}.By, func(a fsm.Answer, err error) {
		if err == nil && a.Code == fsm.OK {
			l.inbox.post(func() {
				l.screen.ShowResponse(l.screen.Text("You no longer count as a bot, because you have logged in at a terminal."))
			})
		}
	})
}

// registerCertificateKey adds the public key in the client's certificate to the user's keys, so that every
// certificate for that key identifies the same user. If this fails, the next session tries again.
func (l *loginFlow) registerCertificateKey() {
	if l.client.Bare == "" {
		return
	}
	var proof keyring.Proof
	_, _ = rand.Read(proof[:]) // rand.Read never fails.
	opened := make(chan bool, 1)
	l.user.Propose("", fsm.OpenCode{Proof: proof}.By, func(a fsm.Answer, err error) { opened <- err == nil && a.Code == fsm.OK })
	l.callAsync(func(ctx context.Context) func() {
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
