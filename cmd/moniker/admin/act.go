package admin

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/audit"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/plain"
	"moniker/sshfront/pubkey"
	"moniker/sshfront/safe"
	"moniker/transport"
)

// recordWithin is how long a call waits for its result to be recorded. The node continues
// trying after that.
const recordWithin = time.Second

// act is the command of an operator, for the record.
type act struct {
	name    string   // of the command: ban add
	command string   // with its arguments
	input   string   // what the command has taken from standard input
	begun   bool     // it may change something from now on
	id      id.Event // in the cluster's record; zero: not there
}

// beginAct records that the command begins. If that is not possible, the command must not
// run.
func (c *call) beginAct(ctx context.Context) error {
	if c.act.begun {
		return nil
	}
	if c.act.input != "" {
		c.act.command += " < " + c.act.input
	}
	c.act.command = c.tidy(c.act.command, c.act.name+" "+hidden, audit.MaxCommand)
	err := c.recordAct(ctx)
	var e *cli.Error
	if errors.As(err, &e) && e.Exit == cli.Unknown { // it is the command itself that the operator asks about
		return c.noLeader(ctx, seeNodes)
	}
	c.act.begun = err == nil
	return err
}

// recordAct adds the command to the cluster's record. Clusters of feature level 1 have none.
func (c *call) recordAct(ctx context.Context) error {
	level := fsm.QueryLevel(c.node.View)
	if level < fsm.KindBeginAct.Level() {
		return nil
	}
	answer, err := c.submit(ctx, fsm.BeginAct{
		Who: c.Who, Address: c.Address, UID: c.UID, User: c.tidy(c.User, hidden, audit.MaxName), Command: c.act.command,
	})
	if err == nil {
		err = refusal(answer, "this command")
	}
	c.act.id = answer.Event
	return err
}

// endAct logs the command and records its result. err is the result.
func (c *call) endAct(ctx context.Context, err error) {
	if !c.act.begun {
		return
	}
	result := audit.Result{Exit: byte(cli.Print(io.Discard, err))}
	if err != nil {
		result.Error = c.tidy(err.Error(), hidden, audit.MaxError)
	}
	c.logAct(result)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordWithin)
	defer cancel()
	if c.act.id.IsZero() && c.recordAct(ctx) != nil { // the command may have raised the feature level
		return
	}
	if !c.act.id.IsZero() {
		c.node.Propose(ctx, fsm.EndAct{Act: c.act.id, Result: result}) // without it, the record says that no result came
	}
}

func (c *call) logAct(r audit.Result) {
	name := c.User
	line := []any{"uid", c.UID}
	if c.Who != "" {
		c.node.View(func(s *fsm.State) {
			p, _ := s.People().Get(c.Who)
			name = p.Nick
		})
		line = []any{"key", c.Who, "from", c.Address}
	}
	if name != "" {
		line = append(line, "name", name)
	}
	line = append(line, "command", c.act.command, "exit", r.Exit)
	if r.Error != "" {
		line = append(line, "error", r.Error)
	}
	c.config.Logger.Info("command of an operator", line...)
}

// describe returns a command as it was typed, without output options. Its other options come
// last, so that the record has the command itself, however long they are.
func describe(cmd *cobra.Command, args []string) act {
	name := strings.TrimPrefix(cmd.CommandPath(), cmd.Root().CommandPath()+" ")
	words := []string{name}
	for _, a := range args {
		words = append(words, cli.QuoteArg(safe.Line(plain.Text(a))))
	}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		switch value := f.Value.String(); {
		case cmd.InheritedFlags().Lookup(f.Name) != nil, f.Hidden: // an output option, or one that the program has added
		case f.NoOptDefVal == "":
			words = append(words, "--"+f.Name, cli.QuoteArg(safe.Line(plain.Text(value))))
		case value == f.NoOptDefVal:
			words = append(words, "--"+f.Name)
		default:
			words = append(words, "--"+f.Name+"="+value)
		}
	})
	return act{name: name, command: strings.Join(words, " ")}
}

// hidden replaces what the record leaves out.
const hidden = "..."

// tidy returns text as one line of at most limit bytes. It hides the secrets of join tokens. It
// returns instead if text has a private key, or a code with which a user adds a key.
func (c *call) tidy(text, instead string, limit int) string {
	text = safe.Line(text)
	if _, open := chat.OpenCode(chat.Call{View: c.node.View}, text); open || pubkey.HasPrivate(text) {
		return instead
	}
	return cutTo(transport.HideSecrets(text), limit)
}

// cutTo returns text with at most limit bytes. The end shows that it was cut.
func cutTo(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit-len(hidden)], "") + hidden
}
