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
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/propose"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/words"
)

const (
	maxCommandBytes = 16 << 10
	maxArgs         = 256
)

// Channel holds the I/O streams, the client and the node that a command runs with.
type Channel struct {
	Host     *host.Host
	Client   *host.Client
	In       io.Reader
	Out, Err io.Writer         // writes block while the client is not reading, until Cancel is called
	Env      map[string]string // environment sent by the client
	Width    int               // terminal width; 0 without a terminal

	Server context.Context         // cancelled when the server shuts down
	Cancel context.CancelCauseFunc // cancels the context passed to Run
	Go     func(func())            // starts a goroutine that the connection waits for

	// Suspension reports whether the client is suspended. The returned channel is closed when the client is next
	// suspended or resumed.
	Suspension func() (suspended bool, changed <-chan struct{})
	// Admin runs an admin command and returns its exit status. It is nil if the node offers no admin commands. The
	// command invokes the changed callback after it has made all its changes.
	Admin func(ctx context.Context, args []string, changed func()) int
}

// command is one invocation of `ssh host COMMAND ...`.
type command struct {
	Channel
	ctx   context.Context // cancelled when the channel closes, the server stops or the client loses access
	state *sharedState
	spec  commandSpec
	line  string   // the whole command line
	args  []string // arguments after the command name
	text  string   // verbatim text after the command name
}

// sharedState holds the mutable flags that all copies of a command value share.
type sharedState struct {
	hasSession atomic.Bool
	reported   bool // the user has been shown the result of a change, or why the session ended
}

// errStopping is the cancellation cause of a command when the server shuts down.
var errStopping = errors.New("the server stops")

// accessRevokedError is the cancellation cause of a command whose client is no longer admitted.
type accessRevokedError string

func (e accessRevokedError) Error() string { return string(e) }

// These are the exit statuses of exec commands, as listed in the user documentation.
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
	c := command{Channel: ch, ctx: ctx, state: &sharedState{}, line: line}
	c.chooseLang(line)
	if err := c.awaitCatchUp(line); err != nil {
		return c.exit(err)
	}
	if reason := c.Client.NotAdmitted(); reason != "" {
		return c.rejectClient(reason)
	}
	if !isAdminCommand(line) { // An operator's local user name may be that of a bot.
		if _, err := c.Client.LoginNick(clientkind.Command, ""); err != nil {
			return c.exit(err)
		}
	}
	defer context.AfterFunc(c.Server, func() { c.Cancel(errStopping) })()
	who := c.Client.Identity()
	c.Go(func() {
		if reason := c.Client.AwaitExclusion(ctx, who, c.state.hasSession.Load); reason != "" {
			c.Cancel(accessRevokedError(reason))
		}
	})
	exit := c.run(line)
	if reason, excluded := context.Cause(ctx).(accessRevokedError); excluded && !c.state.reported {
		return c.rejectClient(string(reason))
	}
	return exit
}

// awaitCatchUp waits until the node can admit or refuse the client. An operator's admin command does not wait, so that
// `admin status` can tell why a node does not catch up.
func (c command) awaitCatchUp(line string) error {
	if isAdminCommand(line) && c.Client.NotAdmitted() == "" && c.isOperator() {
		return nil
	}
	return c.Client.AwaitCatchUp(c.ctx, c.Server)
}

func isAdminCommand(line string) bool {
	name, _, _ := words.Cut(line)
	return name == "admin"
}

func (c command) isOperator() (operator bool) {
	c.Host.View(func(st *fsm.State) { operator = st.IsOperator(c.Client.Identity()) })
	return operator
}

// chooseLang sets the language of help texts and errors. Data and all admin output are always in English. A script
// that parses errors can force English with the C locale or with --json, regardless of the user's preference.
func (c command) chooseLang(line string) {
	if isAdminCommand(line) || lang.Portable(c.Env) {
		return
	}
	own := ""
	c.Client.Identify()
	c.Host.View(func(st *fsm.State) { own, _ = st.Profiles().OfUser(c.Client.Identity()).Own(profile.Lang) })
	c.Client.SetLang(lang.Choose(own, c.Env))
}

// Text translates an English format string into the user's language and formats it. See lang.Lang.Text.
func (c command) Text(english string, args ...any) string {
	return c.Client.Lang().Text(english, args...)
}

func (c command) rejectClient(reason string) int {
	c.Client.TurnedAway()
	return c.refuse("%s", reason)
}

// exit reports the error that a command has ended with, if any, and returns the exit status.
func (c command) exit(err error) int {
	if err == nil {
		return exitDone
	}
	cause := context.Cause(c.ctx)
	c.Cancel(nil) // cancel first, so that printing the error does not block on a client that is not reading
	var end *host.End
	switch {
	case errors.Is(err, propose.ErrUnknown):
		c.refuse("%v", err)
		return exitUnknown
	case cause == errStopping:
		return c.refuse("%s is stopping. Run this again, through any node.", c.Host.NodeName)
	case errors.As(err, &end) && end.Cause != host.Unreachable:
		c.state.reported = true
	case cause != nil: // the client has left, or Run will report that its access was revoked
		return exitRefused
	case errors.Is(err, propose.ErrUnsent), propose.DeclineReason(err) != nil:
		c.refuse("%v", err)
		return exitUnreachable
	}
	return c.refuse("%v", err)
}

// run finds the command in the table, and runs it.
func (c command) run(line string) int {
	switch {
	case len(line) > maxCommandBytes:
		return c.usageError("the command is too long. A long text can be piped into send.")
	case strings.IndexByte(line, 0) >= 0:
		return c.usageError("the command holds a zero byte.")
	}
	name, text, _ := words.Cut(line) // no command has a quote in its name
	e, known := findCommand(name)
	if !known {
		return c.usageError("there is no command %q. Commands:\n%s", name, c.commandList())
	}
	return c.runWithArgs(e, text)
}

// runWithArgs splits the text after the command name into arguments and runs the command.
func (c command) runWithArgs(e commandSpec, text string) int {
	var err error
	c.spec, c.text = e, text
	switch {
	case e.prose:
		c.args, err = words.SplitProse(text)
	case !e.rawText:
		c.args, err = words.Split(text)
	}
	switch {
	case err != nil:
		return c.usageError("%v.", err)
	case len(c.args) > maxArgs:
		return c.usageError("the command has too many words.")
	}
	return e.run(c)
}

// refuse prints an error message to stderr and returns exitRefused.
func (c command) refuse(format string, args ...any) int {
	fmt.Fprintf(c.Err, "moniker: %s\n", c.Text(format, args...))
	return exitRefused
}

// usageError prints what is wrong with the arguments and returns exitUsage. At a terminal it also explains how to
// chat, because some terminals wrap ssh and add a shell script that the user never typed.
func (c command) usageError(format string, args ...any) int {
	c.refuse(format, args...)
	if c.Width > 0 {
		fmt.Fprintln(c.Err, c.Text("To chat, connect without a command.\nIf your terminal adds one to ssh, use:\n  command ssh NAME@HOST"))
	}
	return exitUsage
}

// runAdmin runs an admin command. It refuses if the user is not an operator.
func (c command) runAdmin() int {
	who, operator := c.Client.Identity(), c.isOperator()
	if !operator {
		c.Client.Log("admin refused", "no operator")
	}
	switch {
	case who.Guest():
		return c.refuse("admin needs an operator's key, and a guest has no key.")
	case !operator:
		return c.refuse("admin needs an operator's key.\n  your key   %s\n  An operator can add it: admin operator add KEY", c.Client.Key())
	case c.Admin == nil:
		return c.refuse("%s has no admin commands over SSH.", c.Host.NodeName)
	}
	return c.Admin(c.ctx, c.args, func() { c.state.reported = true })
}
