package exec

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/record"
	"moniker/sshfront/render"
)

// sendPause is how long piped text may pause before the lines that have come are sent.
const sendPause = 300 * time.Millisecond

// sending is one run of send.
type sending struct {
	session *session
	to      *host.Sender
	place   string
	json    bool
	whole   bool // messages must be the same when the command is repeated, so they do not depend on pauses
	text    packer
	in      <-chan []byte   // closed at the end of the text
	paused  bool            // no text has come for sendPause
	sent    int             // messages
	noted   map[string]bool // the reasons for waiting that the user knows
}

func (c command) send() int {
	s := sending{text: packer{maxChars: c.Host.TextLimit(), maxRows: host.MaxRows}, noted: map[string]bool{}}
	again, lines := "", false
	flags := c.flags(func(f *pflag.FlagSet) {
		f.BoolVar(&lines, "lines", false, "make each line a message of its own")
		f.StringVar(&again, "id", "", "if a command with the same `ID` was interrupted, send only what is missing")
		f.BoolVar(&s.json, "json", false, "print each message as a JSON object on a line")
	})
	flags.SetInterspersed(false)
	words := strings.Fields(c.text)
	if c.args != nil { // help send
		words = c.args
	}
	switch err := flags.Parse(words); {
	case errors.Is(err, pflag.ErrHelp):
		return c.explain(flags)
	case err != nil:
		return c.misused("%v.\n%s", err, c.entry.usage())
	case flags.NArg() == 0:
		return c.misused("send needs a ROOM. In a shell, write it without the #, or in quotes.\n%s", c.entry.usage())
	case strings.IndexByte(c.text, 0) >= 0:
		return c.misused("the text has a zero byte.")
	}
	text := afterWords(c.text, len(words)-flags.NArg()+1)
	if lines {
		s.text.maxRows = 1
	}
	s.whole = again != "" || text != ""
	if again != "" {
		again += " " + flags.Arg(0)
	}
	err := c.withSession(false, func(session *session) error {
		if err := c.Client.Throttle(c.ctx, host.Read); err != nil { // a command without text costs no line
			return err
		}
		if err := session.open(); err != nil {
			return err
		}
		s.session, s.to = session, session.NewSender(again, s.waitInSlowMode)
		if err := s.enter(strings.Trim(flags.Arg(0), `'"`)); err != nil {
			return err
		}
		if text != "" {
			s.text.add([]byte(text))
			s.text.end()
		} else {
			s.in = c.pieces()
		}
		return s.run()
	})
	return s.report(c, err)
}

// report says what became of the text, and returns the exit status.
func (s *sending) report(c command, err error) int {
	switch {
	case err != nil:
		exit := c.exit(err)
		if s.sent > 0 {
			fmt.Fprintf(c.Err, "  %s sent before that.\n", render.Plural(s.sent, "message"))
		}
		return exit
	case s.text.err != nil && s.sent == 0:
		return c.refuse("%v. Nothing was sent.", s.text.err)
	case s.text.err != nil:
		return c.refuse("%v. Only the text before it was sent.", s.text.err)
	case s.sent == 0:
		fmt.Fprint(c.Err, "moniker: there was no text, so nothing was sent.\n")
	}
	return exitDone
}

// pieces reads what is piped in, until the end of the input or of the command.
func (c command) pieces() <-chan []byte {
	in := make(chan []byte)
	c.Go(func() {
		defer close(in)
		buf := make([]byte, maxPiece)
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

// enter finds the place that a user names, and joins it if it is a room.
func (s *sending) enter(typed string) (err error) {
	c := s.session.c
	if s.place, err = c.place(typed); !errors.Is(err, errNotIn) {
		return err
	}
	if s.place, err = chat.Room(typed); err != nil {
		return err
	}
	return s.to.Run(c.ctx, "/join "+s.place)
}

// run sends the text as it comes. The first message waits until the text ends, pauses or fills the
// buffer. If a line is unreadable by then, nothing is sent.
func (s *sending) run() (err error) {
	for err == nil && (s.sent > 0 || s.text.err == nil) {
		text, due := "", false
		if s.sent > 0 || s.paused || s.text.ended || s.text.full() {
			text, due = s.text.next(s.paused)
		}
		switch {
		case due:
			err = s.say(text)
		case s.text.ended:
			return nil
		default:
			err = s.read()
		}
	}
	return err
}

// read waits for more text, or for a pause in it.
func (s *sending) read() error {
	var until time.Time
	if !s.whole && !s.paused {
		until = time.Now().Add(sendPause)
	}
	piece, received, err := receive(s.session, s.in, until)
	switch s.paused = !received; {
	case piece != nil:
		s.text.add(piece)
	case received:
		s.text.end()
	}
	return err
}

// say sends a message when it is its turn.
func (s *sending) say(text string) error {
	c := s.session.c
	for wait := s.to.Wait(); wait > 0; wait = s.to.Wait() {
		if err := s.wait(wait, "long text goes out slowly, in order. It takes as long as the command runs."); err != nil {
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
	s.sent++
	if !s.json {
		return nil
	}
	var said history.Message
	kept := false
	c.Host.View(func(st *fsm.State) { said, kept = host.Message(st, s.place, at) })
	if !kept { // an earlier command has sent it, or the history is so short that it is gone
		return nil
	}
	return c.writeJSON(record.OfMessage(s.place, said))
}

// wait waits for a time. If that is long, the user gets the reason, once for the command.
func (s *sending) wait(d time.Duration, reason string) error {
	if d > sendPause && !s.noted[reason] {
		s.noted[reason] = true
		if _, err := fmt.Fprintf(s.session.c.Err, "moniker: %s\n", reason); err != nil {
			return err
		}
	}
	return s.session.sleep(d)
}

func (s *sending) waitInSlowMode(_ context.Context, d time.Duration) error {
	if err := s.wait(d, s.place+" is in slow mode, so messages wait for their turn. Ctrl-C gives up."); err != nil {
		return err
	}
	return s.session.open()
}

// enters runs /join or /part for a room.
func (c command) enters(slash string) int {
	args, exit, ok := c.options(nil, 1, 1)
	if !ok {
		return exit
	}
	name, err := chat.Room(args[0])
	if err != nil {
		return c.refuse("%v", err)
	}
	return c.exit(c.withSession(false, func(s *session) error {
		if err := s.open(); err != nil {
			return err
		}
		return s.NewSender("", nil).Run(c.ctx, slash+" "+name)
	}))
}

// afterWords returns what follows the first n words of a text, as it was typed.
func afterWords(text string, n int) string {
	for range n {
		text = strings.TrimLeft(text, " \t\r\n")
		if at := strings.IndexAny(text, " \t\r\n"); at >= 0 {
			text = text[at:]
		} else {
			text = ""
		}
	}
	return strings.TrimLeft(text, " ")
}
