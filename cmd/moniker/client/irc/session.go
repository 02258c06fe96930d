package irc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/ergochat/irc-go/ircmsg"

	"moniker/fsm/id"
	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat/record"
)

const (
	drainTimeout = 30 * time.Second // time allowed per queued line after the client has disconnected
	closeTimeout = 2 * time.Second
	noticeSize   = 300 // max bytes of text per notice, which leaves room for the longest nick or channel name
)

// errQuit is the cancellation cause of a session whose client has quit or disconnected.
var errQuit = errors.New("Quit")

// session holds the state of one IRC connection and, after the login, of its cluster session. It is owned by the
// goroutine that runs Server.serve.
type session struct {
	server  *Server
	ctx     context.Context
	end     context.CancelCauseFunc
	running sync.WaitGroup
	wire    *lineConn
	outage  outageNotifier
	out     response
	handled atomic.Int64 // number of lines handled
	hungUp  atomic.Bool  // the input has ended, so the client may not see further replies

	caps         map[string]bool
	registration registration

	cluster                 *client.Client // nil before the login
	ended                   <-chan error   // receives the result of cluster.Run
	name, owner, node, motd string
	roster                  roster
	bot                     bool     // the user is marked as a bot
	lastEvent               id.Event // ID of the last handled event; starts as the ID of the login event
	shown                   deliveries
	receipts                receiptTracker
	positions               map[place]*readPosition
	markers                 readMarkers
	consent                 consentState
	recentBans              []recentBan
	unsent                  int             // number of lines that were dropped at the end of the session or refused after the client disconnected
	draft                   *multilineDraft // the multi-line message that the client is sending
	edits                   []string        // the msgids of recent edits
	locallyEchoed           []id.Event      // messages that the client has echoed locally and whose events have not arrived yet
	partReasons             []string        // PART reasons that were already reported as dropped
}

// command is an entry in the table of commands.
type command struct {
	run       func(*session, line)
	minParams int // number of required parameters
	when      loginStage
}

// loginStage specifies whether a command is allowed before the login, after it, or both.
type loginStage byte

const (
	afterLogin loginStage = iota
	beforeLogin
	anyTime
)

func commandTable() map[string]command {
	return map[string]command{
		"PASS":         {(*session).handlePass, 1, beforeLogin},
		"USER":         {(*session).handleUser, 4, beforeLogin},
		"AUTHENTICATE": {(*session).handleAuthenticate, 1, beforeLogin},
		"CAP":          {(*session).handleCap, 1, anyTime},
		"NICK":         {(*session).handleNick, 0, anyTime},
		"QUIT":         {(*session).handleQuit, 0, anyTime},
		"PING":         {(*session).handlePing, 0, anyTime},
		"PONG":         {(*session).handlePong, 0, anyTime},

		"PRIVMSG":     {run: (*session).handlePrivmsg},
		"NOTICE":      {run: (*session).handlePrivmsg},
		"TAGMSG":      {run: (*session).handleTagmsg, minParams: 1},
		"BATCH":       {run: (*session).handleBatch, minParams: 1},
		"REDACT":      {run: (*session).handleRedact, minParams: 2},
		"CHATHISTORY": {run: (*session).handleChatHistory},
		"MARKREAD":    {run: (*session).handleMarkRead},

		"JOIN":   {run: (*session).handleJoin, minParams: 1},
		"PART":   {run: (*session).handlePart, minParams: 1},
		"TOPIC":  {run: (*session).handleTopic, minParams: 1},
		"NAMES":  {run: (*session).handleNames},
		"LIST":   {run: (*session).handleList},
		"INVITE": {run: (*session).handleInvite, minParams: 2},
		"KICK":   {run: (*session).handleKick, minParams: 2},
		"MODE":   {run: (*session).handleMode, minParams: 1},

		"AWAY":     {run: (*session).handleAway},
		"WHO":      {run: (*session).handleWho},
		"WHOIS":    {run: (*session).handleWhois},
		"WHOWAS":   {run: (*session).handleWhowas},
		"ISON":     {run: (*session).handleIson, minParams: 1},
		"USERHOST": {run: (*session).handleUserhost, minParams: 1},
		"MOTD":     {run: (*session).showMotd},
		"MONIKER":  {run: (*session).handleMonikerCommand},
	}
}

// serve runs a session on conn until the session ends. It calls onAuthenticated when the client has sent the correct
// password.
func (srv *Server) serve(ctx context.Context, conn io.ReadWriteCloser, onAuthenticated func()) error {
	s := &session{server: srv, wire: &lineConn{conn: conn, authenticated: make(chan struct{})},
		caps: map[string]bool{}, roster: newRoster(), markers: readMarkers{}}
	s.shown, s.positions = deliveries{}, map[place]*readPosition{}
	s.consent = newConsentState()
	s.outage.wire = s.wire
	s.ctx, s.end = context.WithCancelCause(ctx)
	s.registration.onAuthenticated = sync.OnceFunc(func() {
		close(s.wire.authenticated)
		onAuthenticated()
	})
	defer s.running.Wait()
	defer s.end(nil)
	lines, closed := make(chan line, maxQueuedLines), make(chan struct{})
	defer close(closed)
	s.running.Go(func() {
		s.wire.readLines(s.ctx.Done(), lines)
		s.hungUp.Store(true)
		s.waitForDrain()
	})
	s.running.Go(func() { s.enforceTimeouts(closed) })
	s.loop(lines)
	if s.registration.authenticated {
		s.reportUnsentQueue(lines)
	}
	if s.unsent > 0 && srv.OnUnsentLines != nil {
		srv.OnUnsentLines(s.unsent)
	}

	cause := context.Cause(s.ctx)
	if ctx.Err() != nil {
		cause = errors.New("moniker irc has stopped")
	}
	s.wire.write(makeLine("", "ERROR", "Closing link: "+cause.Error()))
	if errors.Is(cause, errQuit) || ctx.Err() != nil {
		return nil
	}
	return cause
}

// enforceTimeouts ends the session if the client does not send the password in time. It also closes the connection
// when the session ends, so that no write stays blocked.
func (s *session) enforceTimeouts(closed <-chan struct{}) {
	defer s.wire.conn.Close()
	select {
	case <-time.After(passwordTimeout):
		s.end(errors.New("no password was sent"))
	case <-s.wire.authenticated:
	case <-s.ctx.Done():
	}
	<-s.ctx.Done()
	select {
	case <-time.After(closeTimeout):
	case <-closed:
	}
}

// waitForDrain waits while the queued lines of a disconnected client are processed. It ends the session if there is
// no progress for drainTimeout.
func (s *session) waitForDrain() {
	for before := int64(-1); before != s.handled.Load(); {
		before = s.handled.Load()
		select {
		case <-time.After(drainTimeout):
		case <-s.ctx.Done():
			return
		}
	}
	s.end(errors.New("no node has taken the last lines"))
}

func (s *session) loop(lines <-chan line) {
	table := commandTable()
	for s.ctx.Err() == nil {
		s.sendReceiptPing()
		var ready <-chan struct{}
		if s.cluster != nil {
			ready = s.cluster.Ready()
		}
		select {
		case l, open := <-lines:
			if !open {
				s.end(errQuit)
				return
			}
			s.handleLine(table, l)
			s.handled.Add(1)
		case <-ready:
			s.showPendingEvents(id.Event{})
		case <-s.ctx.Done():
		}
	}
}

// handleLine validates a line from the client and dispatches it to its command handler.
func (s *session) handleLine(table map[string]command, l line) {
	if s.caps[capLabels] {
		s.out.label = l.tag("label")
	}
	s.out.forUserAction = s.cluster != nil && (isUserAction(l) || l.Command == "BATCH")
	defer s.finishResponse()
	c, known := table[l.Command]
	switch loggedIn := s.cluster != nil; {
	case l.err == ircmsg.ErrorBodyTooLong, l.err == ircmsg.ErrorTagsTooLong:
		s.reply("417", "Input line was too long")
		s.draft.invalidate()
	case l.err != nil:
		s.reply("400", "*", "The line has a character that IRC does not allow")
		s.draft.invalidate()
	case !utf8.ValidString(strings.Join(l.Params, " ")):
		s.sendFail(l.Command, "INVALID_UTF8", "Not done, because the line is not UTF-8. Set your client to UTF-8.")
		s.draft.invalidate()
	case !known: // reply "unknown command" even before login, because clients probe for extensions then and would show any other error to the user
		s.reply("421", l.Command, "Unknown command. To list the commands of moniker: /quote MONIKER help")
	case !loggedIn && c.when == afterLogin:
		s.reply("451", "You have not registered")
	case loggedIn && c.when == beforeLogin:
		s.reply("462", "You may not reregister")
	case len(l.Params) < c.minParams:
		s.reply("461", l.Command, "Not enough parameters")
	case l.HasTag("batch"):
		s.addToDraft(l)
	default:
		s.consent.beginClientCommand(l)
		s.clearRecentBansUnlessKickban(l)
		c.run(s, l)
		if !loggedIn {
			s.tryRegister()
		}
	}
}

// showPendingEvents shows the queued cluster events. Events from the same log entry as ownEvent are treated as the
// response to the current command.
func (s *session) showPendingEvents(ownEvent id.Event) {
	for n := s.cluster.Waiting(); s.ctx.Err() == nil; n-- {
		if n == 0 && s.cluster.Waiting() > 0 {
			return // yield, so that an event flood cannot starve the client's lines; the Ready channel will fire again
		}
		e, err := s.cluster.Poll()
		if err == client.ErrClosed {
			s.end(cmp.Or(<-s.ended, errQuit))
		}
		if err != nil {
			return
		}
		s.out.unsolicited = e.Event != "named" && (ownEvent.IsZero() || parseEventID(e.ID).Index != ownEvent.Index)
		if e.ID != "" && e.Event != "hello" { // do not record the ID of a hello event, because the replayed events that follow a hello have older IDs
			s.lastEvent = parseEventID(e.ID)
		}
		s.showEvent(e)
		s.out.unsolicited = false
	}
}

// tryRequest sends a request and reports whether it succeeded. On failure it sends the error reply for l.
func (s *session) tryRequest(l line, r client.Request) (client.Event, bool) {
	answer, err := s.doRequest(r)
	if err != nil {
		s.reportRefusal(l, r, err)
	}
	return answer, err == nil
}

// requestAndCatchUp sends a request, shows the resulting events, and reports whether the request succeeded. On
// failure it sends the error reply for l.
func (s *session) requestAndCatchUp(l line, r client.Request) (client.Event, bool) {
	answer, ok := s.tryRequest(l, r)
	if ok {
		s.catchUp(answer.ID)
	}
	return answer, ok
}

// catchUp waits for all events that the node knows of and shows them. ownEvent is the ID of the event that the
// current command caused, or "".
func (s *session) catchUp(ownEvent string) {
	_, _ = s.cluster.Do(s.ctx, client.Request{Do: "sync"}) // fails only when the session is ending
	s.showPendingEvents(parseEventID(ownEvent))
}

func parseEventID(text string) id.Event {
	var at record.ID
	_ = at.UnmarshalText([]byte(text)) // invalid text yields the zero ID
	return id.Event(at)
}

func formatEventID(at id.Event) string { return record.ID(at).String() }

func (s *session) handlePing(l line) {
	if len(l.Params) == 0 {
		s.reply("409", "No origin specified")
		return
	}
	if s.cluster != nil {
		s.catchUp("")
		s.sendReceiptPing()
	}
	if l.pongTimer.Stop() {
		s.send(serverLine("PONG", serverName, l.Params[0]))
	} else {
		s.out.label = ""
	}
}

func (s *session) handlePong(l line) { s.receipts.recordPong(l.Params) }

func (s *session) handleQuit(l line) {
	if s.cluster != nil {
		// run the deferred read position updates now; a bot that a chat message told to quit never answers the PING, and
		// must not receive that message again
		s.receipts.flush()
		ctx, cancel := context.WithTimeout(s.ctx, closeTimeout)
		defer cancel()
		_, _ = s.cluster.Do(ctx, client.Request{Do: "quit"}) // without this request the cluster treats the session as a lost connection
	}
	cause := errQuit
	if l.param(0) != "" {
		cause = fmt.Errorf("%w. %s", errQuit, partReasonNotSent+l.param(0))
	}
	s.end(cause)
}

func formatInt[T int | int64](n T) string { return strconv.FormatInt(int64(n), 10) }
