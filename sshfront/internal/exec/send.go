package exec

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/packer"
	"moniker/sshfront/lang"
	"moniker/sshfront/record"
)

const (
	// sendPause is how long piped text may pause before the lines that have come are sent.
	sendPause = 300 * time.Millisecond
	// sendDelay is how long lines wait for more in a stream that never pauses.
	sendDelay = 3 * time.Second
	// strayPause is how long a send with a TEXT looks for piped text, which it does not send.
	strayPause = 100 * time.Millisecond
	// maxSilent is how many bytes may be read without a message at the cost of a request. A progress
	// bar has no end, and makes no message.
	maxSilent = 4 << 20
)

// sending is one run of send.
type sending struct {
	sendLine
	session *session
	to      *host.Sender
	packer  packer.Packer
	in      <-chan []byte   // closed at the end of the text
	paused  bool            // the lines that have come are due
	since   time.Time       // when the wait for the next message began; zero: it has not
	latest  time.Time       // when the last line came
	silent  int             // bytes that were read since the last message
	sent    int             // messages, without those that an earlier command has sent
	skipped int             // those
	noted   map[string]bool // the warnings that the user has got
}

func (c command) send() int {
	line, exit, ok := c.readSendLine()
	if !ok {
		return exit
	}
	s := sending{sendLine: line, packer: packer.Packer{MaxChars: c.Host.TextLimit(), MaxRows: host.MaxRows}, noted: map[string]bool{}}
	if s.lines {
		s.packer.MaxRows = 1
	}
	err := c.withSession(false, func(session *session) error {
		if err := c.Client.Throttle(c.ctx, host.Read); err != nil { // a command without text costs no line
			return err
		}
		if err := session.open(); err != nil {
			return err
		}
		s.session = session
		s.to = session.NewSender(s.id, s.waitInSlowMode)
		s.in = c.pieces()
		s.to.ReplyTo = id.Event(s.reply)
		if err := s.enter(); err != nil {
			return err
		}
		if s.text == "" {
			return s.run()
		}
		s.packer.Add([]byte(s.text))
		s.packer.End()
		if err := s.run(); err != nil {
			return err
		}
		return s.warnOfPipedText()
	})
	return s.report(c, err)
}

// report says what became of the text, and returns the exit status.
func (s *sending) report(c command, err error) int {
	if err == nil && s.skipped > 0 {
		fmt.Fprintf(c.Err, "moniker: %s\n", c.Text("skipped %s that a command with the same id and text has sent.", lang.Count(s.skipped, "message")))
	}
	switch {
	case err != nil:
		exit := c.exit(err)
		if s.sent > 0 {
			fmt.Fprintf(c.Err, "  %s\n", c.Text("%s sent before that.", lang.Count(s.sent, "message")))
		}
		return exit
	case s.packer.Err() != nil && s.sent == 0:
		return c.refuse("%v. Nothing was sent.", s.packer.Err())
	case s.packer.Err() != nil:
		return c.refuse("%v. Only the text before it was sent.", s.packer.Err())
	case s.packer.Unreadable() != nil:
		return c.refuse("the text was sent with \ufffd for the bytes that cannot be read.")
	case s.sent+s.skipped == 0:
		fmt.Fprintf(c.Err, "moniker: %s\n", c.Text("there was no text, so nothing was sent."))
	}
	return exitDone
}

// pieces reads what is piped in, until the end of the input or of the command.
func (c command) pieces() <-chan []byte {
	in := make(chan []byte)
	c.Go(func() {
		defer close(in)
		buf := make([]byte, packer.MaxPiece)
		for {
			n, err := c.In.Read(buf)
			if n > 0 {
				select {
				case in <- slices.Clone(buf[:n]):
				case <-c.ctx.Done():
					return
				}
			}
			if err != nil {
				return
			}
		}
	})
	return in
}

// enter finds the place that the user has named, and joins it if it is a room.
func (s *sending) enter() (err error) {
	c := s.session.c
	s.place, err = placeOf(c.Client.Actor().PlaceToWrite(s.place))
	if !errors.As(err, new(notIn)) {
		return err
	}
	return s.to.Do(c.ctx, func(a ops.Actor) (ops.Change, error) { return a.Join(s.place) })
}

// run sends the text as it comes. The first message waits until the text ends, fills the buffer or
// pauses. A text that pauses is a stream, whose bad bytes are not in the sender's hands. Any other is a
// file, of which nothing is sent if it is in another encoding.
func (s *sending) run() (err error) {
	p := &s.packer
	for err == nil && !p.Ended() && !p.Full() && !(s.paused && p.Waiting()) {
		err = s.read()
	}
	if err != nil {
		return err
	}
	if bad := p.Unreadable(); bad != nil && !s.paused {
		return lang.New("%v. Nothing was sent.", bad)
	}
	if s.text == "" && !s.markdown {
		s.to.Form = fsm.Verbatim
	}
	s.skipped = s.to.Begin(s.place, p.Ahead(), p.Ended())
	for err == nil {
		if bad := p.Unreadable(); bad != nil {
			if err := s.warn(s.session.c.Client.Lang().Error(bad)); err != nil {
				return err
			}
		}
		switch text, due := p.Next(s.paused); {
		case due:
			err = s.say(text)
		case p.Ended():
			return s.to.Behind()
		default:
			err = s.read()
		}
	}
	return err
}

// read waits for more text, or for a pause in it. With an id it ignores pauses, because the messages
// must be the same when the command is repeated.
func (s *sending) read() error {
	var until time.Time
	if s.id == "" && !s.paused {
		if s.since.IsZero() {
			s.since, s.latest = time.Now(), time.Now()
		}
		until = s.since.Add(min(sendDelay, s.latest.Sub(s.since)+sendPause))
	}
	piece, received, err := receive(s.session, s.in, until)
	switch {
	case !received:
		s.paused, s.since = true, time.Time{}
	case piece == nil:
		s.paused = false
		s.packer.End()
	case s.packer.Add(piece):
		s.paused, s.latest = false, time.Now()
	}
	s.silent += len(piece)
	if s.silent > maxSilent {
		s.silent = 0
		return s.session.c.Client.Throttle(s.session.c.ctx, host.Line)
	}
	return err
}

// warnOfPipedText warns if text is piped into a command that has its own. That text is not sent,
// because it may be the rest of a script or the list of a loop.
func (s *sending) warnOfPipedText() error {
	if piece, _, _ := receive(s.session, s.in, time.Now().Add(strayPause)); piece == nil {
		return nil
	}
	return s.warn(s.session.c.Text("TEXT was sent, and what is piped in was not. To send both: (echo TEXT; cat FILE) | ssh HOST send ROOM. To pipe nothing in: ssh -n"))
}

// say sends a message when it is its turn.
func (s *sending) say(text string) error {
	c := s.session.c
	for wait := s.to.Wait(); wait > 0; wait = s.to.Wait() {
		if err := s.wait(wait, s.session.c.Text("long text goes out slowly, in order. It takes as long as the command runs.")); err != nil {
			return err
		}
	}
	if err := s.session.open(); err != nil {
		return err
	}
	at, err := s.to.Send(c.ctx, s.place, text)
	if err != nil {
		return err
	}
	s.silent, s.since = 0, time.Time{}
	if at.IsZero() { // an earlier command has sent it
		return nil
	}
	if s.text != "" || strings.Contains(text, "@here") || s.partnerHasNoAccess() { // piped text is a program's, in which names are not meant
		for note := range strings.Lines(s.to.Note()) {
			if err := s.warn(strings.TrimSpace(note)); err != nil {
				return err
			}
		}
	}
	s.sent++
	if !s.json {
		return nil
	}
	said, kept := c.Client.Past().Find(s.place, at)
	if !kept { // the room keeps nothing, or little
		said.ID = at
		said.From = c.Client.Identity()
		said.Nick = s.to.Name()
		said.Text = text
		c.Host.View(func(st *fsm.State) { said.Wall = st.Clock() })
	}
	return c.writeJSON(c.Client.Quoted(s.place, record.OfMessage(s.place, said.Message)))
}

func (s *sending) partnerHasNoAccess() bool {
	actor := s.session.c.Client.Actor()
	partner, private := ops.Partner(s.place, actor.Who)
	return private && actor.NoAccessNote(ops.User{ID: partner}) != ""
}

// warn writes a warning, once for the command.
func (s *sending) warn(text string) (err error) {
	if !s.noted[text] {
		s.noted[text] = true
		_, err = fmt.Fprintf(s.session.c.Err, "moniker: %s\n", text)
	}
	return err
}

// wait waits for a time. If that is long, the user gets the reason.
func (s *sending) wait(d time.Duration, reason string) error {
	if d > sendPause {
		if err := s.warn(reason); err != nil {
			return err
		}
	}
	return s.session.sleep(d)
}

func (s *sending) waitInSlowMode(_ context.Context, d time.Duration) error {
	if err := s.wait(d, s.session.c.Text("%s is in slow mode, so messages wait for their turn. Ctrl-C gives up.", s.place)); err != nil {
		return err
	}
	return s.session.open()
}

func (c command) join() int { return c.changeRoom(ops.Actor.Join, true) }

func (c command) part() int { return c.changeRoom(ops.Actor.Leave, false) }

// changeRoom does an operation on the room that the argument names. With showNote it prints the operation's note.
func (c command) changeRoom(operation func(ops.Actor, string) (ops.Change, error), showNote bool) int {
	args, exit, ok := c.options(nil, 1, 1)
	if !ok {
		return exit
	}
	name, err := ops.ParseRoom(args[0])
	if err != nil {
		return c.refuse("%v", err)
	}
	return c.exit(c.withSession(false, func(s *session) error {
		if err := s.open(); err != nil {
			return err
		}
		to := s.NewSender("", nil)
		err := to.Do(c.ctx, func(a ops.Actor) (ops.Change, error) { return operation(a, name) })
		if err != nil || !showNote || to.Note == nil {
			return err
		}
		if note := to.Note(); note != "" {
			fmt.Fprintln(s.c.Err, "moniker:", note)
		}
		return nil
	}))
}
