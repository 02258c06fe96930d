package session

import (
	"context"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/line"
	"moniker/sshfront/render"
	"moniker/sshfront/resume"
)

const (
	readSize   = 1 << 10
	outMost    = 64 << 10 // bytes that wait for the writer before typed input waits too
	escPause   = 50 * time.Millisecond
	lingerMost = 5 * time.Second // for the answer to each line that was typed before the end
)

// Session is one user at a terminal, or one program. The goroutine that calls Run owns all of
// it, or its deputy does. Other goroutines reach it through the inbox.
type Session struct {
	host   *Host
	client *Client
	conn   Conn
	ch     Channel
	term   *Terminal            // of ch
	seat   Seat                 // for the loop; other goroutines call currentSeat
	taken  atomic.Pointer[Seat] // the same seat
	me     lease.Nick           // the name that the session has; zero while it has none
	sid    id.Session           // the ID of the session in the cluster, as the user knows it
	pace   *pace                // for what the user says and changes
	reads  *pace                // for what the user only looks at
	inbox  inbox
	alarm  alarm
	deputy deputy

	in     chan []byte   // what was typed; closed at the end of input; nil once that was seen
	typing bool          // there may be something in in
	quit   chan struct{} // closed when Run returns
	over   *ending       // nil until the end begins
	exit   int           // the exit status, after the end

	ed     *line.Editor
	out    *outbox
	screen screen
	input  input

	login      login
	view       view
	access     access
	prefs      prefs
	unread     unread
	idle       idle
	cutoff     cutoff
	terminals  terminals
	still      standstill
	moderation moderation
	carried    *carried // nil unless the client is moniker chat
}

// Conn is the connection under a session.
type Conn interface {
	Heard()                           // notes a sign of life
	Answers(limit time.Duration) bool // asks the client for one, and waits for it
	Stuck()                           // closes the connection, because a write does not end
}

// Channel is what a session reads, writes and ends with.
type Channel struct {
	Terminal       *Terminal
	Resume         *resume.State // of a terminal that moniker chat carries, from its last node; nil for other clients
	Input          io.Reader
	Output, Errors io.Writer
	Context        context.Context // ends with the channel
	ServerContext  context.Context // ends when the server is to stop
	HangUp         func()          // ends Context
	Go             func(func())    // starts a goroutine that the connection waits for
}

// Resized tells the session that the terminal has another size.
func (s *Session) Resized() { s.inbox.poke() }

// CheckBan ends the session if its user has been banned.
func (s *Session) CheckBan() {
	if s.client.Banned() != "" {
		s.inbox.post(func() { s.putOut(s.client.Banned()) })
	}
}

// Name returns the name that the session has, or "".
func (s *Session) Name() string { return s.currentSeat().Holds().Nick.Display }

// Written returns a function that notes as read what has been written so far. The caller asks
// the client a question after Written, and calls the function when the client has answered.
func (s *Session) Written() (seen func()) {
	seat, marks := s.currentSeat(), s.out.takeWritten()
	return func() { noteRead(seat, marks) }
}

// New returns a session of a client on a channel. Run runs it.
func New(host *Host, client *Client, conn Conn, ch Channel) *Session {
	term := ch.Terminal
	s := &Session{
		host: host, client: client, conn: conn, ch: ch, term: term, in: make(chan []byte, 1), quit: make(chan struct{}),
		inbox: inbox{wake: make(chan struct{}, 1)}, unread: unread{client: client}, idle: idle{client: client},
		terminals: terminals{client: client}, moderation: moderation{client: client, barred: map[string]bool{}},
	}
	s.inbox.urgent, s.deputy.done = s.callDeputy, make(chan bool)
	width, height := term.Cells()
	switch {
	case !term.PTY:
		s.ed, width = line.NewPlain(), 0
	case term.Dumb():
		s.ed = line.NewDumb()
		s.ed.Resize(width, height)
		width = 0 // the terminal wraps by itself
	default:
		s.ed = line.New(width, height)
	}
	s.view = view{
		where: inRoom(room.Lobby), feed: host.Cluster.Feed(), listener: listener{wake: s.inbox.poke},
	}
	s.out = newOutbox(host, ch.Output, ch.Errors, s.inbox.poke, conn.Stuck)
	s.screen = screen{host: host, term: term, ed: s.ed, out: s.out, style: render.Style{
		Width: width, Few: term.few(), Wide: term.wide(), Ground: term.ground(), CRLF: term.PTY, Reader: host.reader,
	}}
	s.input.ed, s.input.screen = s.ed, &s.screen
	s.prefs.load(s.client, &s.screen)
	s.screen.today()
	s.login.barred = !client.Identify()
	if ch.Resume != nil {
		s.carry(*ch.Resume)
	}
	s.openSeat()
	return s
}

// Run runs the session until it ends, and returns the exit status.
func (s *Session) Run() int {
	in := s.in
	s.ch.Go(func() { s.readInput(in) })
	var tasks sync.WaitGroup
	s.input.tasks = &tasks
	s.begin()
	defer context.AfterFunc(s.ch.ServerContext, func() { s.inbox.tell(serverEnds) })()
	defer context.AfterFunc(s.ch.Context, func() { s.inbox.tell(linkEnds) })()
	s.alarm.timer = time.AfterFunc(time.Hour, func() { s.inbox.tell(ofTime) })
	for s.step() && s.write() {
		s.wait()
	}
	s.givePaces()
	s.ch.HangUp() // ends the wait for the answer to a Take
	close(s.quit)
	tasks.Wait()
	return s.exit
}

// step does one turn, and reports whether the session goes on. If not, it has ended it.
func (s *Session) step() bool {
	if s.still.phase != standing {
		s.turn()
	}
	if s.over != nil && !s.over.waits(s) {
		s.alarm.timer.Stop()
		s.exit = s.end()
		return false
	}
	if at, ok := s.due(); ok {
		s.alarm.set(at)
	}
	return true
}

// turn does what the last wake-up has made possible, and draws the screen.
func (s *Session) turn() {
	s.advance()
	s.drain()
	s.followState()
	if s.input.mayOffer && s.input.idle() {
		s.offer() // only now, because all that came with the last key has been taken in
	}
	s.status()
	s.screen.flush()
}

// wait waits for the next wake-up, and takes in what has happened. All events end in a
// wake-up, so that the session waits for one channel only: a message to a thousand users wakes
// a thousand sessions, and a select on several channels costs several times as much. Input and
// all else both get their turn, however much there is of either.
func (s *Session) wait() {
	if s.mayType() {
		select {
		case <-s.inbox.wake:
		default:
		}
	} else {
		<-s.inbox.wake
	}
	s.awake()
	if s.mayType() {
		if rest := s.carried.takeRest(); rest != nil {
			s.typed(rest, true)
			return
		}
		select {
		case p, ok := <-s.in:
			s.typed(p, ok)
		default:
			s.typing = false
		}
	}
}

// mayType reports whether there may be input that can be taken in now.
func (s *Session) mayType() bool {
	return s.typing && s.in != nil && s.over == nil && !(s.input.full() && s.screen.plain()) && !s.out.over(outMost) && !s.fullOfLines()
}

// awake takes in what came with a wake-up.
func (s *Session) awake() {
	n := s.inbox.takeNews()
	has := func(what news) bool { return n&what != 0 }
	if has(ofCalls) {
		s.inbox.call()
	}
	if s.screen.resize() {
		s.prompt()
	}
	if has(ofSeat) && s.still.phase == 0 {
		s.checkSeat()
		s.checkHealth(time.Now())
	}
	if has(ofTime) {
		s.alarm.at = time.Time{}
		s.overdue(time.Now())
	}
	s.typing = s.typing || has(ofInput)
	if has(serverEnds) {
		s.finish(serverStops)
	}
	if has(linkEnds) {
		s.finish(linkLost)
	}
}

// alarm wakes the session up when something is due.
type alarm struct {
	timer *time.Timer
	at    time.Time // when it rings; zero: it is not set
}

// set sets the alarm to a time.
func (a *alarm) set(at time.Time) {
	if !at.Equal(a.at) {
		a.at = at
		a.timer.Reset(max(time.Until(at), 0))
	}
}

// due returns when the next thing has to be done though nothing happens.
func (s *Session) due() (time.Time, bool) {
	var at time.Time
	if s.still.phase == standing && s.over == nil {
		return at, false
	}
	for _, t := range [...]time.Time{s.input.escAt, s.input.slowAt(), s.input.paused, s.cutoff.next, s.terminals.back, s.login.until, s.screen.presence.until, s.idle.at, s.still.retry, s.over.until()} {
		if !t.IsZero() && (at.IsZero() || t.Before(at)) {
			at = t
		}
	}
	return at, !at.IsZero()
}

// overdue does what was due before now.
func (s *Session) overdue(now time.Time) {
	past := func(t time.Time) bool { return !t.IsZero() && !now.Before(t) }
	if s.still.phase == standing && s.over == nil {
		return
	}
	if past(s.still.retry) {
		s.comeBack()
	}
	if past(s.input.escAt) {
		s.input.escAt = time.Time{}
		s.ed.FlushEsc()
	}
	if past(s.input.slowAt()) {
		s.input.slow = true
	}
	if past(s.input.paused) {
		s.input.paused = time.Time{}
	}
	if past(s.cutoff.next) {
		s.checkHealth(now)
	}
	if past(s.terminals.back) {
		s.terminals.back = time.Time{}
	}
	if past(s.screen.presence.until) {
		s.screen.finishPresenceLine()
	}
	if past(s.idle.at) {
		s.checkIdle(now)
	}
	if past(s.login.until) {
		s.login.until = time.Time{}
		s.finish(noName)
	}
	if s.over != nil && past(s.over.until()) {
		s.over.linger = time.Time{}
	}
}

// readInput passes on what the client sends, until the end of input or of the session.
func (s *Session) readInput(in chan<- []byte) {
	buf := make([]byte, readSize)
	for {
		n, err := s.ch.Input.Read(buf)
		if n > 0 {
			s.conn.Heard()
			select {
			case in <- slices.Clone(buf[:n]):
				s.inbox.tell(ofInput)
			case <-s.quit:
				return
			}
		}
		if err != nil {
			close(in)
			s.inbox.tell(ofInput)
			return
		}
	}
}

// currentSeat returns the seat, for any goroutine. A code can give the session another one.
func (s *Session) currentSeat() Seat { return *s.taken.Load() }

// noteRead tells the node what the user of a seat has surely been shown.
func noteRead(seat Seat, marks []mark) {
	for _, m := range marks {
		seat.Read(m.place, m.at)
	}
}

// log logs what the user did, or what happened to their session.
func (s *Session) log(what string, more ...any) {
	cfg := s.host
	args := append([]any{"name", s.me.Display, "key", short(s.client.who), "session", s.seat.Holds().Session.Short()}, more...)
	cfg.Logger.Info(what, args...)
}

// commitContext returns a context that limits the wait for an answer of the cluster.
func (h *Host) commitContext(parent context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(parent, h.Limits.Commit)
}
