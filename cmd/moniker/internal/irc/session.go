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
	"moniker/sshfront/record"
)

const (
	lingerTime  = 30 * time.Second // for each line that still waits when the client has hung up
	goodbyeTime = 2 * time.Second
	noticeSize  = 300 // bytes of text, so that the longest name and channel fit, too
)

// errQuit ends a session whose client has left.
var errQuit = errors.New("Quit")

// session is a connection, and after the login a session in the cluster. The goroutine of serve owns it.
type session struct {
	server  *Server
	ctx     context.Context
	end     context.CancelCauseFunc
	running sync.WaitGroup
	wire    *wire
	outage  outage
	out     response
	handled atomic.Int64 // lines
	hungUp  atomic.Bool  // the input has ended, so the client may see no more answers

	caps         map[string]bool
	registration registration

	cluster                 *client.Client // nil before the login
	ended                   <-chan error   // has the result of its Run
	name, owner, node, motd string
	roster                  roster
	bot                     bool     // the user is marked as a bot
	lastEvent               id.Event // that was handled, or the login
	shown                   deliveries
	receipts                receipts
	positions               map[place]*position
	markers                 markers
	consent                 consent
	newBans                 []newBan
	unsent                  int        // lines that the end of the session has stopped, or whose refusal came too late
	draft                   *draft     // the message of several lines that the client is sending
	edits                   []string   // the msgids of the last edits
	sent                    []id.Event // messages that the client has shown itself, and whose events are still to come
	partings                []string   // the words of PART that were reported as not sent
}

// command is an entry in the table of commands.
type command struct {
	run    func(*session, line)
	params int // that it needs at least
	when   stage
}

// stage says when a command may be sent.
type stage byte

const (
	afterLogin stage = iota
	beforeLogin
	anyTime
)

func commands() map[string]command {
	return map[string]command{
		"PASS":         {(*session).pass, 1, beforeLogin},
		"USER":         {(*session).user, 4, beforeLogin},
		"AUTHENTICATE": {(*session).authenticate, 1, beforeLogin},
		"CAP":          {(*session).negotiate, 1, anyTime},
		"NICK":         {(*session).changeNick, 0, anyTime},
		"QUIT":         {(*session).quit, 0, anyTime},
		"PING":         {(*session).ping, 0, anyTime},
		"PONG":         {(*session).pong, 0, anyTime},

		"PRIVMSG":     {run: (*session).privmsg},
		"NOTICE":      {run: (*session).privmsg},
		"TAGMSG":      {run: (*session).tagmsg, params: 1},
		"BATCH":       {run: (*session).batch, params: 1},
		"REDACT":      {run: (*session).redact, params: 2},
		"CHATHISTORY": {run: (*session).chatHistory},
		"MARKREAD":    {run: (*session).markRead},

		"JOIN":   {run: (*session).join, params: 1},
		"PART":   {run: (*session).part, params: 1},
		"TOPIC":  {run: (*session).topic, params: 1},
		"NAMES":  {run: (*session).names},
		"LIST":   {run: (*session).list},
		"INVITE": {run: (*session).invite, params: 2},
		"KICK":   {run: (*session).kick, params: 2},
		"MODE":   {run: (*session).mode, params: 1},

		"AWAY":     {run: (*session).away},
		"WHO":      {run: (*session).who},
		"WHOIS":    {run: (*session).whois},
		"WHOWAS":   {run: (*session).whoWas},
		"ISON":     {run: (*session).isOn, params: 1},
		"USERHOST": {run: (*session).userHost, params: 1},
		"MOTD":     {run: (*session).showMotd},
		"MONIKER":  {run: (*session).slash},
	}
}

// serve calls known when the client has given the password.
func (srv *Server) serve(ctx context.Context, conn io.ReadWriteCloser, known func()) error {
	s := &session{server: srv, wire: &wire{conn: conn, known: make(chan struct{})}, caps: map[string]bool{}, roster: newRoster(), markers: markers{}}
	s.shown, s.positions = deliveries{}, map[place]*position{}
	s.consent = newConsent()
	s.ctx, s.end = context.WithCancelCause(ctx)
	s.registration.onKnown = sync.OnceFunc(func() {
		close(s.wire.known)
		known()
	})
	defer s.running.Wait()
	defer s.end(nil)
	lines, closed := make(chan line, maxWaiting), make(chan struct{})
	defer close(closed)
	s.running.Go(func() {
		s.wire.read(s.ctx.Done(), lines)
		s.hungUp.Store(true)
		s.linger()
	})
	s.running.Go(func() { s.watch(closed) })
	s.loop(lines)
	if s.registration.known {
		s.giveBackWaiting(lines)
	}
	if s.unsent > 0 && srv.Unsent != nil {
		srv.Unsent(s.unsent)
	}

	why := context.Cause(s.ctx)
	if ctx.Err() != nil {
		why = errors.New("moniker irc has stopped")
	}
	s.wire.write(from("", "ERROR", "Closing link: "+why.Error()))
	if errors.Is(why, errQuit) || ctx.Err() != nil {
		return nil
	}
	return why
}

// watch ends a session that does not give the password. At the end of each it closes the connection, so that no
// write is stuck.
func (s *session) watch(closed <-chan struct{}) {
	defer s.wire.conn.Close()
	select {
	case <-time.After(passwordTime):
		s.end(errors.New("no password came"))
	case <-s.wire.known:
	case <-s.ctx.Done():
	}
	<-s.ctx.Done()
	select {
	case <-time.After(goodbyeTime):
	case <-closed:
	}
}

// linger lets the lines of a client that has hung up go out, for as long as they move.
func (s *session) linger() {
	for before := int64(-1); before != s.handled.Load(); {
		before = s.handled.Load()
		select {
		case <-time.After(lingerTime):
		case <-s.ctx.Done():
			return
		}
	}
	s.end(errors.New("no node has taken the last lines"))
}

func (s *session) loop(lines <-chan line) {
	table := commands()
	for s.ctx.Err() == nil {
		s.askForReceipt()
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
			s.handle(table, l)
			s.handled.Add(1)
		case <-ready:
			s.showEvents(id.Event{})
		case <-s.ctx.Done():
		}
	}
}

// handle answers a line.
func (s *session) handle(table map[string]command, l line) {
	if s.caps[capLabels] {
		s.out.label = l.tag("label")
	}
	s.out.toAct = s.cluster != nil && (isAct(l) || l.Command == "BATCH")
	defer s.finishResponse()
	c, known := table[l.Command]
	switch loggedIn := s.cluster != nil; {
	case l.err == ircmsg.ErrorBodyTooLong, l.err == ircmsg.ErrorTagsTooLong:
		s.reply("417", "Input line was too long")
		s.draft.spoil()
	case l.err != nil:
		s.reply("400", "*", "The line has a character that IRC does not allow")
		s.draft.spoil()
	case !utf8.ValidString(strings.Join(l.Params, " ")):
		s.fail(l.Command, "INVALID_UTF8", "Not done, because the line is not UTF-8. Set your client to UTF-8.")
		s.draft.spoil()
	case !known: // also before the login, because clients try extensions then and hide only this error
		s.reply("421", l.Command, "Unknown command. To list the commands of moniker: /quote MONIKER help")
	case !loggedIn && c.when == afterLogin:
		s.reply("451", "You have not registered")
	case loggedIn && c.when == beforeLogin:
		s.reply("462", "You may not reregister")
	case len(l.Params) < c.params:
		s.reply("461", l.Command, "Not enough parameters")
	case l.HasTag("batch"):
		s.addToDraft(l)
	default:
		s.consent.begin(l)
		s.endKickban(l)
		c.run(s, l)
		if !loggedIn {
			s.register()
		}
	}
}

// showEvents shows the events that wait. Those of the log entry of own are the response to the present command.
func (s *session) showEvents(own id.Event) {
	for n := s.cluster.Waiting(); s.ctx.Err() == nil; n-- {
		if n == 0 && s.cluster.Waiting() > 0 {
			return // a flood must not keep lines waiting, and Ready has a value
		}
		e, err := s.cluster.Poll()
		if err == client.ErrClosed {
			s.end(cmp.Or(<-s.ended, errQuit))
		}
		if err != nil {
			return
		}
		s.out.foreign = e.Event != "named" && (own.IsZero() || eventID(e.ID).Index != own.Index)
		if e.ID != "" && e.Event != "hello" { // a hello is ahead of the events that follow it
			s.lastEvent = eventID(e.ID)
		}
		s.show(e)
		s.out.foreign = false
	}
}

// ask makes a request. It reports false, and has answered the line, if that is refused.
func (s *session) ask(l line, r client.Request) (client.Event, bool) {
	answer, err := s.do(r)
	if err != nil {
		s.refused(l, r, err)
	}
	return answer, err == nil
}

// change is ask, and shows the events that the request has caused.
func (s *session) change(l line, r client.Request) (client.Event, bool) {
	answer, ok := s.ask(l, r)
	if ok {
		s.catchUp(answer.ID)
	}
	return answer, ok
}

// catchUp shows all that the node knows to have happened. own is the event that the present command has caused, or "".
func (s *session) catchUp(own string) {
	_, _ = s.cluster.Do(s.ctx, client.Request{Do: "sync"}) // it fails only at the end of the session
	s.showEvents(eventID(own))
}

func eventID(text string) id.Event {
	var at record.ID
	_ = at.UnmarshalText([]byte(text)) // other texts are the zero event
	return id.Event(at)
}

func idText(at id.Event) string { return record.ID(at).String() }

func (s *session) ping(l line) {
	if len(l.Params) == 0 {
		s.reply("409", "No origin specified")
		return
	}
	if s.cluster != nil {
		s.catchUp("")
		s.askForReceipt()
	}
	if l.late.Stop() {
		s.send(fromServer("PONG", serverName, l.Params[0]))
	} else {
		s.out.label = ""
	}
}

func (s *session) pong(l line) { s.receipts.confirm(l.Params) }

func (s *session) quit(l line) {
	if s.cluster != nil {
		s.receipts.flush() // a program that quits on a command never gets to the PING, and must not get the command again
		ctx, cancel := context.WithTimeout(s.ctx, goodbyeTime)
		defer cancel()
		_, _ = s.cluster.Do(ctx, client.Request{Do: "quit"}) // without it the session counts as lost
	}
	why := errQuit
	if l.param(0) != "" {
		why = fmt.Errorf("%w. %s", errQuit, noPartingWords+l.param(0))
	}
	s.end(why)
}

func number[T int | int64](n T) string { return strconv.FormatInt(int64(n), 10) }
