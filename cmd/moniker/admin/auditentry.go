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
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/text/plain"
	"moniker/sshfront/text/safe"
	"moniker/transport"
)

// auditResultTimeout is how long an admin command waits for its result to be written to the audit log. After the
// timeout the command returns, but the node keeps trying to write the result.
const auditResultTimeout = time.Second

// auditEntry describes an operator's command for the audit log.
type auditEntry struct {
	name    string   // command name, such as "ban add"
	command string   // command name and arguments
	input   string   // summary of what the command read from standard input
	begun   bool     // the command has started and may change the cluster
	id      id.Event // ID in the audit log; zero if the entry is not recorded
}

// beginAudit records the start of the command in the audit log. If it returns an error, the command must not run.
func (c *call) beginAudit(ctx context.Context) error {
	if c.audit.begun {
		return nil
	}
	if c.audit.input != "" {
		c.audit.command += " < " + c.audit.input
	}
	if len(c.audit.command) > audit.MaxCommand { // one post-quantum key is longer than the limit
		c.audit.command = pubkey.Abbreviate(c.audit.command)
	}
	c.audit.command = c.sanitizeForAudit(c.audit.command, c.audit.name+" "+omissionMark, audit.MaxCommand)
	err := c.proposeAuditEntry(ctx)
	var e *cli.Error
	if errors.As(err, &e) && e.Exit == cli.Unknown { // the audit entry may or may not have been written, but the command has definitely not run
		return c.noLeaderError(ctx, statusHint)
	}
	c.audit.begun = err == nil
	return err
}

// proposeAuditEntry adds the command to the audit log. It does nothing on data of feature level 1, which has no audit
// log. A lost node must be removable there too.
func (c *call) proposeAuditEntry(ctx context.Context) error {
	level := fsm.QueryLevel(c.node.View)
	if level < fsm.KindBeginAuditEntry.Level() {
		return nil
	}
	answer, err := c.submit(ctx, fsm.BeginAuditEntry{
		Who: c.Who, Address: c.Address, UID: c.UID, User: c.sanitizeForAudit(c.User, omissionMark, audit.MaxName), Command: c.audit.command,
	})
	if err == nil {
		err = answerToError(answer, "this command")
	}
	c.audit.id = answer.Event
	return err
}

// endAudit writes the command and its result, err, to the node's log and to the audit log. It does nothing if the
// audit entry was never begun.
func (c *call) endAudit(ctx context.Context, err error) {
	if !c.audit.begun {
		return
	}
	result := audit.Result{Exit: byte(cli.Print(io.Discard, err))}
	if err != nil {
		result.Error = c.sanitizeForAudit(err.Error(), omissionMark, audit.MaxError)
	}
	c.logAuditEntry(result)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), auditResultTimeout)
	defer cancel()
	// try to add the entry now, because a command with --stale has none yet, and older data may have been converted
	if c.audit.id.IsZero() && c.proposeAuditEntry(ctx) != nil {
		return
	}
	if !c.audit.id.IsZero() {
		c.node.Propose(ctx, fsm.EndAuditEntry{Entry: c.audit.id, Result: result}) // if this fails, the audit log shows "no result"
	}
}

func (c *call) logAuditEntry(r audit.Result) {
	name := c.User
	line := []any{"uid", c.UID}
	if c.Who != "" {
		c.node.View(func(s *fsm.State) {
			p, _ := s.Users().Get(c.Who)
			name = p.Nick
		})
		line = []any{"key", c.Who, "from", c.Address}
	}
	if name != "" {
		line = append(line, "name", name)
	}
	line = append(line, "command", c.audit.command, "exit", r.Exit)
	if r.Error != "" {
		line = append(line, "error", r.Error)
	}
	c.config.Logger.Info("command of an operator", line...)
}

// newAuditEntry returns an audit entry with the command line as typed, minus the output flags. The other flags are
// placed after the arguments, so that truncating a long entry cuts off flag values rather than arguments. A key's
// comment cannot erase the key from the entry.
func newAuditEntry(cmd *cobra.Command, args []string) auditEntry {
	name := commandName(cmd)
	words := []string{name}
	for _, a := range args {
		words = append(words, cli.QuoteArg(safe.Line(plain.Literal(a))))
	}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		value := f.Value.String()
		if list, is := f.Value.(pflag.SliceValue); is {
			value = strings.Join(list.GetSlice(), ",")
		}
		switch {
		case cmd.InheritedFlags().Lookup(f.Name) != nil, f.Hidden: // an output flag, or a flag added by the local client
		case f.NoOptDefVal == "":
			words = append(words, "--"+f.Name, cli.QuoteArg(safe.Line(plain.Literal(value))))
		case value == f.NoOptDefVal:
			words = append(words, "--"+f.Name)
		default:
			words = append(words, "--"+f.Name+"="+value)
		}
	})
	return auditEntry{name: name, command: strings.Join(words, " ")}
}

// omissionMark replaces text that is redacted or truncated.
const omissionMark = "..."

// sanitizeForAudit returns text as one line of at most limit bytes, with join token secrets redacted. It returns
// fallback if text contains a private key or a valid code for adding a key to a user.
func (c *call) sanitizeForAudit(text, fallback string, limit int) string {
	text = safe.Line(text)
	if _, open := (chat.Actor{View: c.node.View}).FindPendingKeyCode(text); open || pubkey.HasPrivate(text) {
		return fallback
	}
	return truncateBytes(transport.HideSecrets(text), limit)
}

// truncateBytes shortens text to at most limit bytes. Truncated text ends with "...".
func truncateBytes(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit-len(omissionMark)], "") + omissionMark
}
