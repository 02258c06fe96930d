package session

import (
	"context"
	"io"
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/limit/scheduler"
	"moniker/sshfront/slash"
	"moniker/sshfront/terminal/line"
	"moniker/sshfront/terminal/queue"
	"moniker/sshfront/terminal/resume"
	"moniker/sshfront/terminal/screen"
	"moniker/sshfront/terminal/timeline"
	"moniker/sshfront/text/plain"
	"moniker/sshfront/wakeup"
)

const (
	readSize  = 1 << 10
	maxOutbox = 64 << 10 // input is paused while more output bytes than this are pending
)

// Session serves one user at a terminal, or one program. Its state is owned by the goroutine that calls Run or,
// during a blocked write, by a standby goroutine. Other goroutines communicate with it through the inbox.
type Session struct {
	base       base
	drafts     draftManager
	idle       idleTracker
	health     outageNotifier
	login      loginFlow
	codes      pairingCodeRedeemer
	suspension suspender
	reconciler reconciler
	runner     lineRunner
	keyboard   keyboard
	status     statusArea
	standby    standbyLoop

	ch           Channel
	in           chan []byte   // input from the client; closed at EOF
	inputPending bool          // the input channel may have data
	receiptDue   time.Time     // when the pending input stops waiting for a receipt; zero if it has not waited
	quit         chan struct{} // closed when Run returns
	alarm        deadlineTimer
	exit         int // the exit status, set when the session ends

	hostKeysChecked bool // the host key notice has been handled since the last CheckHostKeys
}

// Channel holds the streams and contexts of the SSH channel on which a session runs.
type Channel struct {
	Terminal       *screen.Terminal
	Resume         *resume.State // state that "moniker chat" brings from its previous node; nil for other clients
	Input          io.Reader
	Output, Errors io.Writer
	Context        context.Context // canceled when the channel closes
	ServerContext  context.Context // canceled when the server is stopping
	HangUp         func()          // cancels Context
	Go             func(func())    // starts a goroutine that the connection waits for

	HostKeys func() slash.HostKeys // returns the connection's host keys; may be nil
}

// New returns a session for a client on a channel. Call Run to start it.
func New(h *Host, client *host.Client, conn Conn, ch Channel) *Session {
	saved := ch.Resume
	ch.Resume = nil // The resume state may be large, so the session retains only what it needs.
	s := &Session{ch: ch, in: make(chan []byte, 1), quit: make(chan struct{})}
	b := &s.base
	b.host = h.Host
	b.client = client
	b.conn = conn
	b.kind = ch.Terminal.Kind()
	if saved != nil {
		b.kind = clientkind.Resumable
	}
	b.ctx = ch.Context
	b.hostKeys = ch.HostKeys
	b.inbox.wake, b.inbox.onNotify = wakeup.NewSignal(), s.standby.startIfNoLoopIsRunning
	s.standby = standbyLoop{inbox: &b.inbox, wait: s.waitForWork, step: s.step, done: make(chan bool)}

	client.Identify()
	prefs := fsm.Query(h.View, func(st *fsm.State) profile.Row { return st.Profiles().OfUser(client.Identity()) })
	b.screen = screen.New(h.screens, b.kind, ch.Terminal, screen.Output{Out: ch.Output, Err: ch.Errors, Drained: b.inbox.wakeUp, Stuck: conn.Stuck}, prefs)
	client.SetLang(b.screen.Prefs.Lang)
	s.standby.out = b.screen.Out
	b.user = client.NewAttachment(b.kind, func() { b.inbox.notify(wakeSeatChange) }, b.inbox.wakeUp)
	b.timeline = timeline.New(h.Host, b.user, b.screen)
	b.view = view{screen: b.screen, timeline: b.timeline}
	b.queue = queue.New(b.screen, &b.view, h.Limits.Glance)
	b.selector = messageSelector{host: h.Host, client: client, screen: b.screen, timeline: b.timeline, view: &b.view, prompt: &b.queue.Prompt}

	s.drafts = draftManager{base: b}
	s.idle = idleTracker{base: b}
	s.health = outageNotifier{b}
	places := navigator{b, &s.drafts}
	s.login = loginFlow{base: b, health: s.health, idle: &s.idle, places: places}
	s.codes = pairingCodeRedeemer{b, &s.login}
	s.suspension = suspender{base: b, login: &s.login, drafts: &s.drafts}
	s.reconciler = reconciler{b, s.health, &s.idle, places, &s.login}
	s.runner = lineRunner{base: b, places: places, login: &s.login, codes: s.codes, reconciler: s.reconciler}
	s.keyboard = keyboard{base: b, idle: &s.idle, runner: &s.runner}
	s.status = statusArea{base: b, idle: &s.idle, runner: &s.runner}

	if saved != nil {
		r := &resumeState{base: b, drafts: &s.drafts, login: &s.login, runner: &s.runner, keyboard: &s.keyboard}
		b.screen.Frame = r.encodeFrames
		r.restore(saved)
	}
	return s
}

// Resized notifies the session that the terminal size has changed.
func (s *Session) Resized() { s.base.inbox.wakeUp() }

// CheckBan ends the session if its user has been banned. It works even while a write is blocked, and before the
// session has a nickname.
func (s *Session) CheckBan() {
	if b := &s.base; b.client.Banned() != "" {
		b.inbox.post(func() { b.denyAccess(b.client.Banned()) })
	}
}

// CheckHostKeys notifies the session that the client has missed a new host key. It does not block.
func (s *Session) CheckHostKeys() { s.base.inbox.post(func() { s.hostKeysChecked = false }) }

// StandStillSince notifies the session that the client has not responded since the given time. It does not block.
func (s *Session) StandStillSince(heard time.Time) {
	s.base.inbox.post(func() { s.suspension.silent, s.suspension.lastHeard = true, heard })
}

// GoOn notifies the session that the client is responding again. It does not block.
func (s *Session) GoOn() { s.base.inbox.post(func() { s.suspension.silent = false }) }

// Nick returns the session's nickname, or "" if it has none.
func (s *Session) Nick() string { return s.base.user.Seat().Holds().Nick.Display }

// Unconfirmed reports whether messages have been sent to the client since the last call to the Written method.
func (s *Session) Unconfirmed() bool { return s.base.screen.Out.HasWrittenReadMarks() }

// Written returns a function that marks the messages written so far as read. The caller should ping the client after
// calling Written, and call the function when the client replies.
func (s *Session) Written() (seen func()) {
	seat, marks := s.base.user.Seat(), s.base.screen.Out.TakeWrittenReadMarks()
	return func() { reportReadPositions(seat, marks) }
}

// Run runs the session until it ends, and returns the exit status.
func (s *Session) Run() int {
	b := &s.base
	s.ch.Go(s.readInput)
	s.startLogin()
	defer context.AfterFunc(s.ch.ServerContext, func() { b.inbox.notify(wakeServerStop) })()
	defer context.AfterFunc(s.ch.Context, func() { b.inbox.notify(wakeDisconnect) })()
	s.alarm.timer = time.AfterFunc(time.Hour, func() { b.inbox.notify(wakeTimer) })
	for s.step() {
		if !s.standby.writeOutput(s.inputPending) {
			break
		}
		s.waitForWork()
	}
	s.ch.HangUp() // Cancel the wait for a pending nickname claim.
	close(s.quit)
	b.tasks.Wait()
	return s.exit
}

// startLogin claims the nickname that the terminal had on another node, or else the one in the SSH user name. If the
// user name is a code, it redeems the code instead.
func (s *Session) startLogin() {
	if !s.login.awaitCatchUp(s.ch.ServerContext) || !s.login.start() {
		return
	}
	switch code, isCode := s.codes.codeFromUsername(); {
	case s.base.lifecycle.phase == reattaching:
		s.login.reclaimNick()
	case isCode:
		s.codes.redeemAtLogin(code)
	default:
		s.login.claimLoginNick(lease.Nick{})
	}
}

// step runs one iteration of the session loop and reports whether the session continues. If it returns false, it has
// already shut the session down.
func (s *Session) step() bool {
	b := &s.base
	s.suspension.syncPhase()
	if b.lifecycle.lastActivePhase() != suspended {
		s.updateAndRedraw()
	}
	if b.lifecycle.isClosing() && (b.lifecycle.lingerUntil.IsZero() || b.queue.Idle()) {
		s.alarm.timer.Stop()
		s.exit = shutdown{base: b, drafts: &s.drafts, runner: &s.runner, keyboard: &s.keyboard, status: &s.status}.run()
		return false
	}
	s.armTimer()
	return true
}

// updateAndRedraw runs queued lines, shows new events and redraws the screen.
func (s *Session) updateAndRedraw() {
	b := &s.base
	s.runner.runQueuedLines()
	if b.timeline.ShowPendingEvents() {
		b.user.Events.Again() // Schedule another wake-up for the remaining events, because no new event may arrive.
	}
	changes := b.timeline.TakeChanges()
	if changes.Presence {
		s.idle.check(time.Now())
	}
	if changes.PreviousSessionEnded {
		s.drafts.deleteOwnSavedDrafts()
	}
	if changes.ReplyTarget {
		b.queue.SenderChanged()
	}
	if changes.RoomBecamePublic {
		b.queue.RoomOpened()
	}
	s.reconciler.reconcileAccess()
	s.drafts.moveInaccessibleToHistory()
	if !s.hostKeysChecked && b.lifecycle.phase == attached && b.kind != clientkind.Pipe {
		s.hostKeysChecked = true
		b.screen.ShowSystem(slash.HostKeyNotice(b.commandContext()), true)
	}
	if b.lifecycle.phase == attached {
		if b.queue.NeedsRefill() && !b.lifecycle.isClosing() && !b.mustHoldInput() {
			b.queue.Refill()
		}
		b.selector.refreshSelection()
	}
	if b.queue.NeedsReceipt() && !b.lifecycle.isClientAway() && !s.hasBufferedInput() { // The receipt must not vouch for input that precedes this output.
		b.queue.RequestReceipt(b.afterOutputReceived)
	}
	if b.screen.Editor.Blank() && b.queue.Idle() { // The unread list must not change while the user is typing /next.
		b.timeline.RefreshUnreadAfterLocalReads()
	}
	s.status.update()
	b.screen.Flush()
	b.requestReceipt()
}

// waitForWork waits for the next wake-up and processes its causes. All wake-up sources signal a single channel. A
// select on several channels would cost several times as much, which matters because one message can wake a thousand
// sessions. Input and other work cannot starve each other.
func (s *Session) waitForWork() {
	if wake := s.base.inbox.wake; s.canReadInput() {
		select {
		case <-wake:
		default:
		}
	} else {
		<-wake
	}
	s.handleWakeup()
	if !s.canReadInput() {
		return
	}
	if rest := s.keyboard.rest; rest != nil {
		s.keyboard.handleInput(rest)
		return
	}
	select {
	case p, more := <-s.in:
		if more {
			s.keyboard.handleInput(p)
		} else {
			s.keyboard.handleEOF()
		}
	default:
		s.inputPending = false
		s.receiptDue = time.Time{}
	}
}

// canReadInput reports whether input may be pending and the session is ready to process it.
func (s *Session) canReadInput() bool {
	b := &s.base
	return s.inputPending && !b.lifecycle.isClosing() && s.keyboard.canAcceptInput() && !s.awaitsReceipt() && !b.screen.Out.IsPendingOverLimit(maxOutbox)
}

// awaitsReceipt reports whether the buffered input must wait for a receipt that it may have overtaken. Input that
// arrives together waits only once.
func (s *Session) awaitsReceipt() bool {
	wait := s.base.queue.ReceiptWait()
	if wait == 0 || !s.hasBufferedInput() || s.keyboard.rest != nil {
		return false
	}
	if s.receiptDue.IsZero() {
		s.receiptDue = time.Now().Add(wait)
		time.AfterFunc(wait, func() { s.base.inbox.notify(wakeInput) })
	}
	return time.Now().Before(s.receiptDue)
}

func (s *Session) hasBufferedInput() bool { return len(s.in) > 0 }

// handleWakeup processes the reasons for which the session was woken.
func (s *Session) handleWakeup() {
	b := &s.base
	n := b.inbox.takeReasons()
	// EOF does not wait for the scheduler here, because the teardown of a lost connection has already waited for the
	// scheduler.
	if n&wakeInput != 0 && s.hasBufferedInput() {
		b.host.Scheduler.Wait(scheduler.Input, b.timeline.Place)
	}
	if n&wakeCallback != 0 {
		b.inbox.runCallbacks()
	}
	b.screen.Resize()
	if n&wakeSeatChange != 0 && !b.lifecycle.isClientAway() {
		s.reconciler.reconcileSeat()
		s.health.check(time.Now())
		b.timeline.RefreshUnread()
	}
	if n&wakeTimer != 0 {
		s.alarm.at = time.Time{}
		s.handleDeadlines(time.Now())
	}
	s.inputPending = s.inputPending || n&wakeInput != 0
	if n&wakeServerStop != 0 {
		b.lifecycle.finish(endServerStopping)
	}
	if n&wakeDisconnect != 0 {
		b.lifecycle.finish(endLinkLost)
	}
}

// deadlineTimer wakes the session at its next deadline.
type deadlineTimer struct {
	timer *time.Timer
	at    time.Time // when the timer fires; zero if it is not armed
}

// armTimer sets the session's timer to the earliest deadline of any component.
func (s *Session) armTimer() {
	b, at := &s.base, time.Time{}
	if b.lifecycle.phase == suspended && !b.lifecycle.isClosing() {
		return
	}
	for _, t := range [...]time.Time{
		s.login.absence.retry, s.keyboard.escAt, s.runner.throttledUntil, b.outage.Next, s.idle.next, s.login.deadline, b.lifecycle.lingerUntil,
		b.queue.NextDeadline(), b.timeline.NextDeadline(), b.screen.NextDeadline(),
	} {
		if !t.IsZero() && (at.IsZero() || t.Before(at)) {
			at = t
		}
	}
	if !at.IsZero() && !at.Equal(s.alarm.at) {
		s.alarm.at = at
		s.alarm.timer.Reset(max(time.Until(at), 0))
	}
}

// handleDeadlines runs the work whose deadline has passed.
func (s *Session) handleDeadlines(now time.Time) {
	b := &s.base
	if b.lifecycle.phase == suspended && !b.lifecycle.isClosing() {
		return
	}
	if isDue(s.login.absence.retry, now) {
		s.suspension.reattach()
	}
	if isDue(s.keyboard.escAt, now) {
		s.keyboard.escAt = time.Time{}
		s.keyboard.partial = 0 // Mark the Esc as consumed, so that "moniker chat" does not resend it before the next key.
		b.screen.Editor.FeedPause(func(line.Action) { s.keyboard.handleEsc() })
		s.keyboard.recordKeypress(now)
	}
	if isDue(s.runner.throttledUntil, now) {
		s.runner.throttledUntil = time.Time{}
	}
	if isDue(b.outage.Next, now) {
		s.health.check(now)
	}
	if isDue(s.idle.next, now) {
		s.idle.check(now)
	}
	if isDue(s.login.deadline, now) {
		b.lifecycle.finish(endNoNick)
	}
	if isDue(b.lifecycle.lingerUntil, now) {
		b.lifecycle.lingerUntil = time.Time{}
	}
	b.queue.Tick(now)
	b.timeline.Tick(now)
	b.screen.Tick(now)
}

// readInput forwards the client's input to the session loop until EOF or the end of the session.
func (s *Session) readInput() {
	b, buf, in := &s.base, make([]byte, readSize), s.ch.Input
	if b.kind == clientkind.Pipe {
		in = plain.NewReader(in)
	}
	for {
		n, err := in.Read(buf)
		if n > 0 {
			b.conn.Heard()
			select {
			case s.in <- slices.Clone(buf[:n]):
				b.inbox.notify(wakeInput)
			case <-s.quit:
				return
			}
		}
		if err != nil {
			close(s.in)
			b.inbox.notify(wakeInput)
			return
		}
	}
}
