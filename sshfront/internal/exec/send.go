package exec

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/chat"
	"moniker/sshfront/record"
	"moniker/sshfront/render"
	"moniker/sshfront/session"
)

// sendPause is how long piped text may pause before the lines that have come are sent.
const sendPause = 300 * time.Millisecond

// sending is what a user has asked to send.
type sending struct {
	c      command
	to     *session.Sender
	place  string
	json   bool
	whole  bool // messages must be the same when the command is repeated, so they do not depend on pauses
	text   packer
	in     <-chan []byte // closed at the end of the text
	paused bool          // no text has come for sendPause
	sent   int           // messages
	slow   bool          // the user knows that messages wait
}

func (c command) send() int {
	s := sending{c: c, text: packer{maxRows: session.MostRows}}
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
	s.c.Host.View(func(st *fsm.State) { s.text.maxChars = int(st.Settings().Get(setting.LimitText)) })
	s.whole = again != "" || text != ""
	if again != "" {
		again += " " + flags.Arg(0)
	}
	to, err := c.Client.NewSender(c.ctx, again)
	if err != nil {
		return c.failed(err)
	}
	defer to.Close()
	s.to = to
	if s.place, err = s.enter(strings.Trim(flags.Arg(0), `'"`)); err != nil {
		return c.failed(err)
	}
	if text != "" {
		s.text.add([]byte(text))
		s.text.end()
	} else {
		s.in = c.pieces()
	}
	return s.run()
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

// enter returns the place that a user names, after joining it if it is a room.
func (s *sending) enter(typed string) (string, error) {
	place, err := s.c.place(typed)
	if err == nil {
		return place, nil
	}
	name, why := chat.Room(typed)
	if !errors.Is(err, errNotIn) || why != nil {
		return "", session.Refusal(err.Error())
	}
	return name, s.to.Run(s.c.ctx, "/join "+name)
}

// run sends the text as it comes. The first message waits until the text ends, pauses or fills the
// buffer. If a line is unreadable by then, nothing is sent.
func (s *sending) run() int {
	for s.sent > 0 || s.text.err == nil {
		if s.sent > 0 || s.paused || s.text.ended || s.text.full() {
			if text, ok := s.text.next(s.paused); ok {
				if err := s.say(text); err != nil {
					return s.stopped(err)
				}
				continue
			}
			if s.text.ended {
				break
			}
		}
		if !s.read() {
			return exitRefused
		}
	}
	switch {
	case s.text.err != nil && s.sent == 0:
		return s.c.refuse("%v. Nothing was sent.", s.text.err)
	case s.text.err != nil:
		return s.c.refuse("%v. Only the text before it was sent.", s.text.err)
	case s.sent == 0:
		fmt.Fprint(s.c.Err, "moniker: there was no text, so nothing was sent.\n")
	}
	return exitDone
}

// read waits for more text, or for a pause in it. It reports false if the command is over.
func (s *sending) read() bool {
	var pause <-chan time.Time
	if !s.whole && !s.paused {
		pause = time.After(sendPause)
	}
	select {
	case piece, more := <-s.in:
		if s.paused = false; more {
			s.text.add(piece)
		} else {
			s.text.end()
		}
	case <-pause:
		s.paused = true
	case <-s.c.ctx.Done():
		return false
	}
	return true
}

// say sends a message when it is its turn.
func (s *sending) say(text string) error {
	for wait := s.to.Wait(); wait > 0; wait = s.to.Wait() {
		if !s.slow && wait > sendPause {
			s.slow = true
			fmt.Fprint(s.c.Err, "moniker: long text goes out slowly, in order. It takes as long as the command runs.\n")
		}
		select {
		case <-time.After(wait):
		case <-s.c.ctx.Done():
			return session.ErrUnsent
		}
	}
	at, err := s.to.Send(s.c.ctx, s.place, text)
	if err != nil {
		return err
	}
	s.sent++
	if !s.json || at == (id.Event{}) {
		return nil
	}
	var said []history.Message
	s.c.Host.View(func(st *fsm.State) { said = st.History().From(s.place, at) })
	if len(said) == 0 || said[0].ID != at {
		return nil // the history is so short that the message is gone
	}
	return s.c.writeJSON(record.OfMessage(s.place, said[0]))
}

// stopped says why the rest of the text was not sent.
func (s *sending) stopped(err error) int {
	exit := s.c.failed(err)
	if s.sent > 0 {
		fmt.Fprintf(s.c.Err, "  %s sent before that.\n", render.Plural(s.sent, "message"))
	}
	return exit
}

// failed says why something was not done in the cluster, and returns the exit status.
func (c command) failed(err error) int {
	c.refuse("%v", err)
	switch {
	case errors.Is(err, session.ErrUnknown):
		return exitUnknown
	case errors.Is(err, session.ErrUnsent):
		return exitUnreachable
	}
	return exitRefused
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
	to, err := c.Client.NewSender(c.ctx, "")
	if err != nil {
		return c.failed(err)
	}
	defer to.Close()
	if err := to.Run(c.ctx, slash+" "+name); err != nil {
		return c.failed(err)
	}
	return exitDone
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
