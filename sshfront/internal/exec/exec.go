package exec

import (
	"context"
	"fmt"
	"io"
	"strings"

	"moniker/fsm"
	"moniker/sshfront/session"
)

// Channel is what a command runs on.
type Channel struct {
	Host     *session.Host
	Client   *session.Client
	In       io.Reader
	Out, Err io.Writer // a write blocks for as long as the reader rests, until Cancel is called
	Width    int       // of the terminal; 0 if there is none

	Server context.Context         // ends when the server is to stop
	Cancel context.CancelCauseFunc // ends the context of Run
	Go     func(func())            // starts a goroutine that the connection waits for

	// Admin runs an operator's command and returns its exit status. It is nil if the node has none.
	Admin func(ctx context.Context, args []string) int
}

// command is one `ssh host WORD ...`.
type command struct {
	Channel
	ctx   context.Context // ends with the channel, with the server, or when the client may not stay
	entry entry
	args  []string // without the first word
	text  string   // what follows the first word, as it was typed
}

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
	c := command{Channel: ch, ctx: ctx}
	c.Go(func() {
		defer c.Cancel(nil)
		c.waitUntilNotAllowed()
	})
	if why := c.Client.NotAdmitted(); why != "" {
		return c.turnedAway(why)
	}
	exit := c.run(line)
	if why := c.Client.NotAllowed(); why != "" && ctx.Err() != nil {
		return c.turnedAway(why)
	}
	return exit
}

func (c command) turnedAway(why string) int {
	c.Client.TurnedAway()
	return c.refuse("%s", why)
}

// run finds the command in the table, and runs it.
func (c command) run(line string) int {
	word, text, _ := strings.Cut(strings.TrimLeft(line, " \t\r\n"), " ")
	if e, known := find(word); known && e.free && len(line) <= maxCommand {
		c.entry, c.text = e, text
		return e.run(c)
	}
	args, err := Split(line)
	if err != nil {
		return c.misused("%v.", err)
	}
	if len(args) == 0 {
		args = []string{""}
	}
	e, known := find(args[0])
	if !known {
		return c.misused("there is no command %q. What there is:\n%s", args[0], commandList())
	}
	c.entry, c.args = e, args[1:]
	return e.run(c)
}

// refuse says why a command is refused, and returns the exit status.
func (c command) refuse(format string, args ...any) int {
	fmt.Fprintf(c.Err, "moniker: "+format+"\n", args...)
	return exitRefused
}

// misused says what is wrong with the arguments, and returns the exit status.
func (c command) misused(format string, args ...any) int {
	c.refuse(format, args...)
	return exitUsage
}

// waitUntilNotAllowed returns when the client may not stay any more, because its key was removed
// or because of a ban. It also returns when the server stops or the command ends.
func (c command) waitUntilNotAllowed() {
	news, unwatch := newsOf(c.Host.Cluster.Feed())
	defer unwatch()
	for c.Client.NotAllowed() == "" { // the first time without waiting, because it may have happened before Watch
		select {
		case <-news:
		case <-c.Server.Done():
			return
		case <-c.ctx.Done():
			return
		}
	}
}

// newsOf returns a channel that receives a value when a feed has more events, until unwatch is
// called.
func newsOf(feed session.Feed) (news <-chan struct{}, unwatch func()) {
	ch := make(chan struct{}, 1)
	return ch, feed.Watch(func() {
		select {
		case ch <- struct{}{}:
		default:
		}
	})
}

// admin runs a command of an operator, and refuses those of other users.
func (c command) admin() int {
	who, operator := c.Client.Identity(), false
	c.Host.View(func(st *fsm.State) { _, operator = st.Members().Operator(who) })
	switch {
	case who.Guest():
		return c.refuse("admin is for operators, and a guest cannot be one.")
	case !operator:
		return c.refuse("admin is for operators, and this key is not one's.\n  your key   %s\n"+
			"  An operator can add it: admin operator add KEY", c.Client.Key())
	case c.Admin == nil:
		return c.refuse("%s has no admin commands over SSH.", c.Host.NodeName)
	}
	return c.Admin(c.ctx, c.args)
}
