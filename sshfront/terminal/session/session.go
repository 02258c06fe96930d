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
)

const (
	readSize  = 1 << 10
	maxOutbox = 64 << 10 // input is paused while more output bytes than this are pending

	firstWakeUp = 1 // a new session counts as woken once, and its first iteration acknowledges that
)

// Session serves one user at a terminal, or one program. Its state is owned by the worker that runs the current
// iteration of its loop. Other goroutines communicate with it through the inbox.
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

	ch           Channel
	in           chan []byte   // input from the client; closed at EOF
	inputPending bool          // the input channel may have data
	receiptDue   time.Time     // when the pending input stops waiting for a receipt; zero if it has not waited
	quit         chan struct{} // closed when the session ends
	alarm        deadlineTimer

	exit          func(status int) // see Start
	unwatchServer func() bool      // removes the session's callback from Channel.ServerContext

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

// New returns a session for a client on a channel. Call Start to start it.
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
	b.inbox.workers = &h.workers
	b.inbox.iterate = s.iterate
	b.inbox.wakeUps.Store(firstWakeUp) // No wake-up may start an iteration before Start has queued the first.

	client.Identify()
	prefs := fsm.Query(h.View, func(st *fsm.State) profile.Row { return st.Profiles().OfUser(client.Identity()) })
	b.screen = screen.New(h.screens, b.kind, ch.Terminal, screen.Output{Out: ch.Output, Err: ch.Errors, Drained: b.inbox.wakeUp, Stuck: conn.Stuck}, prefs)
	client.SetLang(b.screen.Prefs.Lang)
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

// Start starts the session on the host's workers, and returns at once. The session calls exit with its exit status when
// it has ended. The exit function may block.
func (s *Session) Start(exit func(status int)) {
	b := &s.base
	s.exit = exit
	s.ch.Go(s.readInput)
	s.unwatchServer = context.AfterFunc(s.ch.ServerContext, func() { b.inbox.notify(wakeServerStop) })
	context.AfterFunc(s.ch.Context, func() { b.inbox.notify(wakeDisconnect) })
	s.alarm.timer = time.AfterFunc(time.Hour, func() { b.inbox.notify(wakeTimer) })
	b.inbox.workers.submit(func() {
		s.startLogin()
		s.finishIteration(firstWakeUp)
	})
}

// end shuts the session down, and reports its exit status.
func (s *Session) end() {
	b := &s.base
	s.alarm.timer.Stop()
	s.unwatchServer()
	status := shutdown{base: b, drafts: &s.drafts, runner: &s.runner, keyboard: &s.keyboard, status: &s.status}.run()
	s.ch.HangUp() // Cancel the wait for a pending nickname claim.
	close(s.quit)
	b.tasks.Wait()
	s.exit(status)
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

// iterate runs one iteration of the session loop. Input and other work cannot starve each other.
func (s *Session) iterate() {
	wakeUps := s.base.inbox.wakeUps.Load()
	s.handleWakeup()
	if s.canReadInput() {
		s.handleNextInput()
	}
	s.finishIteration(wakeUps)
}

// finishIteration redraws the screen, and then ends the session or acknowledges the given number of wake-ups. It writes
// the output last, so that a blocked write does not keep the next iteration from handling input, a ban or a shutdown.
func (s *Session) finishIteration(wakeUps int64) {
	b := &s.base
	s.suspension.syncPhase()
	if b.lifecycle.lastActivePhase() != suspended {
		s.updateAndRedraw()
	}
	if b.lifecycle.isClosing() && (b.lifecycle.lingerUntil.IsZero() || b.queue.Idle()) {
		s.end()
		return // The wake-ups stay unacknowledged, so no further iteration starts.
	}
	s.armTimer()
	if s.canReadInput() {
		b.inbox.wakeUp() // Input that has already arrived causes no further wake-up.
	}
	out := b.screen.Out
	b.inbox.acknowledge(wakeUps)
	out.WritePending()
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

// handleNextInput processes one chunk of the pending input.
func (s *Session) handleNextInput() {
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
