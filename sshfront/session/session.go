package session

import (
	"context"
	"io"
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/profile"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/queue"
	"moniker/sshfront/internal/scheduler"
	"moniker/sshfront/internal/screen"
	"moniker/sshfront/internal/timeline"
	"moniker/sshfront/line"
	"moniker/sshfront/resume"
)

const (
	readSize  = 1 << 10
	maxOutbox = 64 << 10 // bytes that wait for the writer before typed input waits too
)

// Session is one user at a terminal, or one program. The goroutine that calls Run owns all of
// it, or its deputy does. Other goroutines reach it through the inbox.
type Session struct {
	base       base
	drafts     drafts
	idle       idle
	health     health
	login      login
	codes      codes
	suspension suspension
	keeper     keeper
	runner     runner
	keyboard   keyboard
	status     status
	deputy     deputy

	ch     Channel
	in     chan []byte   // what was typed; closed at the end of input
	typing bool          // there may be something in in
	quit   chan struct{} // closed when Run returns
	alarm  alarm
	exit   int // the exit status, after the end

	hostKeysChecked bool // since the last call of CheckHostKeys
}

// Channel is what a session reads, writes and ends with.
type Channel struct {
	Terminal       *Terminal
	Resume         *resume.State // of a terminal that moniker chat brings from its last node; nil for other clients
	Input          io.Reader
	Output, Errors io.Writer
	Context        context.Context // ends with the channel
	ServerContext  context.Context // ends when the server is to stop
	HangUp         func()          // ends Context
	Go             func(func())    // starts a goroutine that the connection waits for

	HostKeys func() chat.HostKeys // of the connection; may be nil
}

// New returns a session of a client on a channel. Run runs it.
func New(h *Host, client *Client, conn Conn, ch Channel) *Session {
	was := ch.Resume
	ch.Resume = nil // it may be large, and the session keeps only what it needs
	s := &Session{ch: ch, in: make(chan []byte, 1), quit: make(chan struct{})}
	b := &s.base
	b.host = h.Host
	b.client = client
	b.conn = conn
	b.ctx = ch.Context
	b.hostKeys = ch.HostKeys
	b.inbox.wake, b.inbox.urgent = host.NewSignal(), s.deputy.call
	s.deputy = deputy{inbox: &b.inbox, wait: s.wait, step: s.step, done: make(chan bool)}

	client.Identify()
	prefs := fsm.Query(h.View, func(st *fsm.State) profile.Row { return st.Profiles().Of(client.Identity()) })
	b.screen = screen.New(h.screens, ch.Terminal, screen.Output{Out: ch.Output, Err: ch.Errors, Drained: b.inbox.poke, Stuck: conn.Stuck}, prefs)
	client.SetLang(b.screen.Prefs.Lang)
	s.deputy.out = b.screen.Out
	way := host.Terminal
	if b.screen.Plain() {
		b.kind, way = pipe, host.Pipe
	}
	b.user = client.Attach(way, func() { b.inbox.notify(ofSeat) }, b.inbox.poke)
	client.Person = b.kind != pipe
	b.queue, b.timeline = queue.New(b.screen, h.Limits.Glance), timeline.New(h.Host, b.user, b.screen)

	b.pick = picker{host: h.Host, client: client, screen: b.screen, timeline: b.timeline}

	s.drafts = drafts{base: b}
	s.idle = idle{base: b}
	s.health = health{b}
	places := places{b, &s.drafts}
	s.login = login{base: b, health: s.health, idle: &s.idle, places: places, keysWait: s.keysWait}
	s.codes = codes{b, &s.login}
	s.suspension = suspension{base: b, login: &s.login, drafts: &s.drafts}
	s.keeper = keeper{b, s.health, &s.idle, places, &s.login}
	s.runner = runner{base: b, places: places, login: &s.login, codes: s.codes, keeper: s.keeper}
	s.keyboard = keyboard{base: b, idle: &s.idle, runner: &s.runner}
	s.status = status{base: b, idle: &s.idle, runner: &s.runner}

	if was != nil {
		r := &resumeState{base: b, drafts: &s.drafts, login: &s.login, runner: &s.runner, keyboard: &s.keyboard}
		b.kind, b.screen.Frame = resumable, r.frames
		r.restore(was)
	}
	return s
}

// Resized reports that the terminal has another size.
func (s *Session) Resized() { s.base.inbox.poke() }

// CheckBan ends the session if its user has been banned. It works while a write is stuck, and before
// the session has a name.
func (s *Session) CheckBan() {
	if b := &s.base; b.client.Banned() != "" {
		b.inbox.post(func() { b.turnAway(b.client.Banned()) })
	}
}

// CheckHostKeys reports that the client has missed a new host key. It does not block.
func (s *Session) CheckHostKeys() { s.base.inbox.post(func() { s.hostKeysChecked = false }) }

// StandStill reports that the client has stopped responding. It does not block.
func (s *Session) StandStill() { s.StandStillSince(time.Now()) }

// StandStillSince reports that the client has stopped responding, and when it was last heard. It does not block.
func (s *Session) StandStillSince(heard time.Time) {
	s.base.inbox.post(func() { s.suspension.silent, s.suspension.heard = true, heard })
}

// GoOn reports that the client responds again. It does not block.
func (s *Session) GoOn() { s.base.inbox.post(func() { s.suspension.silent = false }) }

// Name returns the name that the session has, or "".
func (s *Session) Name() string { return s.base.user.Seat().Holds().Nick.Display }

// Unconfirmed reports whether messages were written since the last call of Written.
func (s *Session) Unconfirmed() bool { return s.base.screen.Out.HasWritten() }

// Written returns a function that records as read what has been written so far. The caller asks
// the client a question after Written, and calls the function when the client has answered.
func (s *Session) Written() (seen func()) {
	seat, marks := s.base.user.Seat(), s.base.screen.Out.TakeWritten()
	return func() { recordRead(seat, marks) }
}

// Run runs the session until it ends, and returns the exit status.
func (s *Session) Run() int {
	b := &s.base
	s.ch.Go(s.readInput)
	s.begin()
	defer context.AfterFunc(s.ch.ServerContext, func() { b.inbox.notify(serverEnds) })()
	defer context.AfterFunc(s.ch.Context, func() { b.inbox.notify(linkEnds) })()
	s.alarm.timer = time.AfterFunc(time.Hour, func() { b.inbox.notify(ofTime) })
	for s.step() {
		if !s.deputy.write(s.typing) {
			break
		}
		s.wait()
	}
	s.ch.HangUp() // ends the wait for the answer to a Take
	close(s.quit)
	b.tasks.Wait()
	return s.exit
}

// begin asks for the name that the terminal had on another node, or that the client logged in with.
func (s *Session) begin() {
	if !s.login.begin() {
		return
	}
	switch code, isCode := s.codes.loggedInWith(); {
	case s.base.life.phase == reattaching:
		s.login.retake()
	case isCode:
		s.codes.useForLogin(code)
	default:
		s.login.tryName(s.base.client.LoginName(s.base.client.User()))
	}
}

// step does one turn, and reports whether the session continues. If not, it has ended it.
func (s *Session) step() bool {
	b := &s.base
	s.suspension.follow()
	if b.life.reached() != suspended {
		s.turn()
	}
	if b.life.closing() && (b.life.linger.IsZero() || b.queue.Idle()) {
		s.alarm.timer.Stop()
		s.exit = farewell{base: b, drafts: &s.drafts, runner: &s.runner, keyboard: &s.keyboard, status: &s.status}.run()
		return false
	}
	s.setAlarm()
	return true
}

// turn does what the last wake-up has made possible, and draws the screen.
func (s *Session) turn() {
	b := &s.base
	s.runner.advance()
	if b.timeline.Drain() {
		b.user.Again() // because no event may follow that wakes the session for the rest
	}
	changes := b.timeline.TakeChanges()
	if changes.Presence {
		s.idle.check(time.Now())
	}
	if changes.EarlierEnded {
		s.drafts.forgetOwn()
	}
	if changes.Writer {
		b.queue.ShowedNews()
	}
	if changes.Opened {
		b.queue.Opened()
	}
	s.keeper.followState()
	if b.life.phase == attached {
		b.queue.TakeMissed() // only a client that is away misses the refusal
	}
	b.queue.AskForReceipts(b.whenReceived)
	s.drafts.follow()
	if !s.hostKeysChecked && b.life.phase == attached && b.kind != pipe {
		s.hostKeysChecked = true
		b.screen.System(chat.HostKeyNotice(b.call()), true)
	}
	if b.mayOffer && b.queue.Idle() {
		b.offer() // only now, because all that came with the last key has been taken in
	}
	if b.life.phase == attached {
		b.pick.follow()
	}
	if b.screen.Editor.Blank() && b.queue.Idle() { // so that /next goes to the place that was listed at its first key
		b.timeline.FollowOwnReads()
	}
	s.status.update()
	b.screen.Flush()
}

// wait waits for the next wake-up, and takes in what has happened. All events end in a
// wake-up, so that the session waits for one channel only: a message to a thousand users wakes
// a thousand sessions, and a select on several channels costs several times as much. Input and
// all else both get their turn, however much there is of either.
func (s *Session) wait() {
	if wake := s.base.inbox.wake; s.mayType() {
		select {
		case <-wake:
		default:
		}
	} else {
		<-wake
	}
	s.awake()
	if !s.mayType() {
		return
	}
	if rest := s.keyboard.rest; rest != nil {
		s.keyboard.typed(rest)
		return
	}
	select {
	case p, more := <-s.in:
		if more {
			s.keyboard.typed(p)
		} else {
			s.keyboard.end()
		}
	default:
		s.typing = false
	}
}

// mayType reports whether there may be input that can be taken in now.
func (s *Session) mayType() bool {
	b := &s.base
	return s.typing && !b.life.closing() && s.keyboard.mayType() && !b.queue.PausesInput() && !b.screen.Out.Over(maxOutbox)
}

func (s *Session) keysWait() bool { return len(s.in) > 0 }

// awake takes in what came with a wake-up.
func (s *Session) awake() {
	b := &s.base
	n := b.inbox.takeNews()
	if n&ofInput != 0 && s.keysWait() { // the end of input does not wait, because a lost link has waited already
		b.host.Scheduler.Wait(scheduler.Input, b.timeline.Place)
	}
	if n&ofCalls != 0 {
		b.inbox.call()
	}
	b.screen.Resize()
	if n&ofSeat != 0 && !b.life.away() {
		s.keeper.followSeat()
		s.health.check(time.Now())
		b.timeline.FollowReads()
	}
	if n&ofTime != 0 {
		s.alarm.at = time.Time{}
		s.tick(time.Now())
	}
	s.typing = s.typing || n&ofInput != 0
	if n&serverEnds != 0 {
		b.life.finish(serverStops)
	}
	if n&linkEnds != 0 {
		b.life.finish(linkLost)
	}
}

// alarm wakes the session up when something is due.
type alarm struct {
	timer *time.Timer
	at    time.Time // when it rings; zero: it is not set
}

// setAlarm sets the alarm to when the next thing has to be done though nothing happens.
func (s *Session) setAlarm() {
	b, at := &s.base, time.Time{}
	if b.life.phase == suspended && !b.life.closing() {
		return
	}
	for _, t := range [...]time.Time{
		s.login.absence.retry, s.keyboard.escAt, s.runner.paused, b.outage.Next, s.idle.next, s.login.deadline, b.life.linger,
		b.queue.Due(), b.timeline.Due(), b.screen.Due(),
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

// tick does what was due before now.
func (s *Session) tick(now time.Time) {
	b := &s.base
	if b.life.phase == suspended && !b.life.closing() {
		return
	}
	if due(s.login.absence.retry, now) {
		s.suspension.reattach()
	}
	if due(s.keyboard.escAt, now) {
		s.keyboard.escAt = time.Time{}
		s.keyboard.partial = 0 // so that moniker chat does not send the Esc again, before the next key
		b.screen.Editor.FeedPause(func(line.Action) { b.pick.escape() })
		s.keyboard.reportKey(now)
	}
	if due(s.runner.paused, now) {
		s.runner.paused = time.Time{}
	}
	if due(b.outage.Next, now) {
		s.health.check(now)
	}
	if due(s.idle.next, now) {
		s.idle.check(now)
	}
	if due(s.login.deadline, now) {
		b.life.finish(noName)
	}
	if due(b.life.linger, now) {
		b.life.linger = time.Time{}
	}
	b.queue.Tick(now)
	b.timeline.Tick(now)
	b.screen.Tick(now)
}

// readInput passes on what the client sends, until the end of input or of the session.
func (s *Session) readInput() {
	b, buf := &s.base, make([]byte, readSize)
	for {
		n, err := s.ch.Input.Read(buf)
		if n > 0 {
			b.conn.Heard()
			select {
			case s.in <- slices.Clone(buf[:n]):
				b.inbox.notify(ofInput)
			case <-s.quit:
				return
			}
		}
		if err != nil {
			close(s.in)
			b.inbox.notify(ofInput)
			return
		}
	}
}
