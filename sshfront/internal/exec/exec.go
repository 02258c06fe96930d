package exec

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"

	"moniker/fsm"
	"moniker/fsm/profile"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/words"
	"moniker/sshfront/lang"
)

const (
	maxCommand = 16 << 10 // bytes
	maxArgs    = 256
)

// Channel has the streams, the client and the node of a command.
type Channel struct {
	Host     *host.Host
	Client   *host.Client
	In       io.Reader
	Out, Err io.Writer         // a write blocks for as long as the reader rests, until Cancel is called
	Env      map[string]string // as the client has sent it
	Width    int               // of the terminal; 0 if there is none

	Server context.Context         // ends when the server is to stop
	Cancel context.CancelCauseFunc // ends the context of Run
	Go     func(func())            // starts a goroutine that the connection waits for

	// Suspension reports whether the client is suspended. The channel is closed when that changes.
	Suspension func() (suspended bool, changed <-chan struct{})
	// Admin runs an operator's command and returns its exit status. It is nil if the node has none.
	// The command calls changed after it has made all its changes.
	Admin func(ctx context.Context, args []string, changed func()) int
}

// command is one `ssh host WORD ...`.
type command struct {
	Channel
	ctx   context.Context // ends with the channel, with the server, or when the client may not stay
	state *state
	entry entry
	args  []string // without the first word
	text  string   // what follows the first word, as it was typed
}

// state is shared by the copies of a command.
type state struct {
	hasSession atomic.Bool
	reported   bool // the user has the result of a change, or the reason for which the session has ended
}

// errStopping is the cause for which a command ends with its server.
var errStopping = errors.New("the server stops")

// exclusion is the cause for which a command ends whose client may not stay.
type exclusion string

func (e exclusion) Error() string { return string(e) }

// The exit statuses of commands without a terminal, as the page for users lists them.
const (
	exitDone        = 0
	exitRefused     = 1
	exitUsage       = 2
	exitUnreachable = 3
	exitUnknown     = 4
)

// Run runs a command line and returns the exit status.
func Run(ctx context.Context, ch Channel, line string) int {
	defer ch.Cancel(nil)
	c := command{Channel: ch, ctx: ctx, state: &state{}}
	c.chooseLang(line)
	if why := c.Client.NotAdmitted(); why != "" {
		return c.turnedAway(why)
	}
	defer context.AfterFunc(c.Server, func() { c.Cancel(errStopping) })()
	who := c.Client.Identity()
	c.Go(func() {
		if why := c.Client.AwaitExclusion(ctx, who, c.state.hasSession.Load); why != "" {
			c.Cancel(exclusion(why))
		}
	})
	exit := c.run(line)
	if why, excluded := context.Cause(ctx).(exclusion); excluded && !c.state.reported {
		return c.turnedAway(string(why))
	}
	return exit
}

// chooseLang sets the language of the help and of errors. Data is English, and so is all of admin. A script
// that reads the errors gets English with the locale C, whatever its user has set, or with --json.
func (c command) chooseLang(line string) {
	if name, _, _ := words.Cut(line); name == "admin" || lang.Portable(c.Env) {
		return
	}
	own := ""
	c.Client.Identify()
	c.Host.View(func(st *fsm.State) { own, _ = st.Profiles().Of(c.Client.Identity()).Own(profile.Lang) })
	c.Client.SetLang(lang.Choose(own, c.Env))
}

// Text returns an English sentence in the language of the user. See lang.Lang.Text.
func (c command) Text(english string, args ...any) string {
	return c.Client.Lang().Text(english, args...)
}

func (c command) turnedAway(why string) int {
	c.Client.TurnedAway()
	return c.refuse("%s", why)
}

// exit reports the error that a command has ended with, if any, and returns the exit status.
func (c command) exit(err error) int {
	if err == nil {
		return exitDone
	}
	cause := context.Cause(c.ctx)
	c.Cancel(nil) // so that the report does not wait for a reader that rests
	var end *host.End
	switch {
	case errors.Is(err, host.ErrUnknown):
		c.refuse("%v", err)
		return exitUnknown
	case cause == errStopping:
		return c.refuse("%s stops. Run this again, through any node.", c.Host.NodeName)
	case errors.As(err, &end) && end.Cause != host.Unreachable:
		c.state.reported = true
	case cause != nil: // the client has left, or Run reports an exclusion
		return exitRefused
	case errors.Is(err, host.ErrUnsent), host.Declined(err) != nil:
		c.refuse("%v", err)
		return exitUnreachable
	}
	return c.refuse("%v", err)
}

// run finds the command in the table, and runs it.
func (c command) run(line string) int {
	switch {
	case len(line) > maxCommand:
		return c.misused("the command is too long. A long text can be piped into send.")
	case strings.IndexByte(line, 0) >= 0:
		return c.misused("the command holds a zero byte.")
	}
	name, text, _ := words.Cut(line) // no command has a quote in its name
	e, known := find(name)
	if !known {
		return c.misused("there is no command %q. What there is:\n%s", name, c.commandList())
	}
	return c.start(e, text)
}

// start runs a command with what follows its name.
func (c command) start(e entry, text string) int {
	var err error
	c.entry, c.text = e, text
	switch {
	case e.prose:
		c.args, err = words.SplitProse(text)
	case !e.free:
		c.args, err = words.Split(text)
	}
	switch {
	case err != nil:
		return c.misused("%v.", err)
	case len(c.args) > maxArgs:
		return c.misused("the command has too many words.")
	}
	return e.run(c)
}

// refuse says why a command is refused, and returns the exit status.
func (c command) refuse(format string, args ...any) int {
	fmt.Fprintf(c.Err, "moniker: %s\n", c.Text(format, args...))
	return exitRefused
}

// misused says what is wrong with the arguments, and returns the exit status.
func (c command) misused(format string, args ...any) int {
	c.refuse(format, args...)
	return exitUsage
}

// admin runs a command of an operator, and refuses those of other users.
func (c command) admin() int {
	who, operator := c.Client.Identity(), false
	c.Host.View(func(st *fsm.State) { _, operator = st.Members().Operator(who) })
	if !operator {
		c.Client.Log("admin refused", "no operator")
	}
	switch {
	case who.Guest():
		return c.refuse("admin is for operators, and a guest cannot be one.")
	case !operator:
		return c.refuse("admin is for operators, and this key is not one's.\n  your key   %s\n"+
			"  An operator can add it: admin operator add KEY", c.Client.Key())
	case c.Admin == nil:
		return c.refuse("%s has no admin commands over SSH.", c.Host.NodeName)
	}
	return c.Admin(c.ctx, c.args, func() { c.state.reported = true })
}
