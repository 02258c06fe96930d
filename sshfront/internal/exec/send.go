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

const (
	// sendPause is how long piped text may pause before the lines that have come are sent.
	sendPause = 300 * time.Millisecond
	// sendAhead is how much text is read before the first message is sent, so that nothing is sent of
	// a file that cannot be read.
	sendAhead = 1 << 20
	sendRead  = 32 << 10 // bytes at a time
)

// sending is what a user has asked to send.
type sending struct {
	c     command
	to    *session.Sender
	place string
	json  bool
	whole bool // messages must be the same when the command is repeated, so they do not depend on pauses
	text  packer
	bad   error         // why the rest of the text cannot be read
	in    <-chan []byte // closed at the end of the text; nil after that
	begun bool          // messages may be sent
	sent  int           // messages
	slow  bool          // the user knows that messages wait
}

func (c command) send() int {
	s := sending{c: c, text: packer{rows: messageRows}}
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
		s.text.rows = 1
	}
	s.c.Host.View(func(st *fsm.State) { s.text.most = int(st.Settings().Get(setting.LimitText)) })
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
		s.takes([]byte(text))
		s.ends()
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
		buf := make([]byte, sendRead)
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

// run sends the text as it comes.
func (s *sending) run() int {
	for {
		if s.begun || s.in == nil || s.text.bytes >= sendAhead {
			if text, ok := s.text.next(); ok {
				if err := s.say(text); err != nil {
					return s.stopped(err)
				}
				continue
			}
			if s.in == nil {
				break
			}
		}
		if !s.read() {
			return exitRefused
		}
	}
	switch {
	case s.bad != nil && s.sent == 0:
		return s.c.refuse("%v. Nothing was sent.", s.bad)
	case s.bad != nil:
		return s.c.refuse("%v. Only the text before it was sent.", s.bad)
	case s.sent == 0:
		fmt.Fprint(s.c.Err, "moniker: there was no text, so nothing was sent.\n")
	}
	return exitDone
}

// read takes more text. It reports false if the command is over. After a pause, the lines that have
// come are a message.
func (s *sending) read() bool {
	var pause <-chan time.Time
	if !s.whole {
		timer := time.NewTimer(sendPause)
		defer timer.Stop()
		pause = timer.C
	}
	select {
	case b, more := <-s.in:
		if more {
			s.takes(b)
		} else {
			s.ends()
		}
	case <-pause:
		s.text.flush()
		s.begun = s.begun || len(s.text.ready) > 0
	case <-s.c.ctx.Done():
		return false
	}
	return true
}

func (s *sending) takes(b []byte) {
	if s.bad = s.text.add(b); s.bad != nil {
		s.unreadable()
	}
}

func (s *sending) ends() {
	s.in = nil
	if s.bad = s.text.end(); s.bad != nil {
		s.unreadable()
	}
}

// unreadable ends the text at a line that cannot be read. If no message was sent yet, none is.
func (s *sending) unreadable() {
	s.in = nil
	if s.text.flush(); !s.begun {
		s.text.ready = nil
	}
}

// say sends a message when it is its turn.
func (s *sending) say(text string) error {
	s.begun = true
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
