package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/archivetext"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/export"
	"moniker/sshfront/text/render"
)

const exportHelp = "\n\nDeleted messages are left out. The export is complete if the exit status is 0,\n" +
	"and `audit` records it. " + staleOnlyLocalHelp

const staleOnlyLocalHelp = "--stale does not work over SSH."

func (c *call) roomExportCommand() *cobra.Command {
	cmd := c.exportCommand("export ROOM", "write the messages of a room as JSON lines", c.runRoomExport)
	cmd.Long = "Write the messages of a room to standard output as JSON lines, oldest first,\n" +
		"with the fields of ssh HOST history --json. Those of closed rooms of that name\n" +
		"have \"closed\":true." + exportHelp
	return cmd
}

func (c *call) personExportCommand() *cobra.Command {
	cmd := c.exportCommand("export WHO", "write what is stored about a user as JSON lines", c.runPersonExport)
	cmd.Long = "Write what is stored about a user to standard output as JSON lines: first their\n" +
		"nicknames, keys, addresses, preferences and rooms, then their messages,\n" +
		"including direct messages, oldest first. What others wrote is left out. WHO is a\n" +
		"nickname or a key (SHA256:...). A nickname that is not in use means its last\n" +
		"owner." + exportHelp + userKeyHelp
	return withOperand(User, cmd)
}

// exportCommand builds an export subcommand with the --since and --until flags.
func (c *call) exportCommand(use, short string, run func(*cobra.Command, string, export.Export) error) *cobra.Command {
	var since, until string
	cmd := queryCommand(use, short, func(cmd *cobra.Command, args []string) error {
		now := fsm.Query(c.node.View, func(s *fsm.State) timestamp { return timestamp(s.Clock()) })
		from, to, err := parseTimeFlags(disambiguateMinutes(c.Stderr, since), disambiguateMinutes(c.Stderr, until), now)
		if err != nil {
			return err
		} else if to != 0 && to <= from {
			return cli.UsageErrorf(cmd, "--since must be earlier than --until.")
		}
		return run(cmd, args[0], export.Export{View: c.node.View, Archive: c.config.Archive, Out: c.Stdout, Since: from, Until: to, Continue: c.authorize})
	})
	cmd.Annotations[annotationExport] = "yes"
	cmd.Flags().StringVar(&since, "since", "", "export only messages since this time: "+timeExamples)
	cmd.Flags().StringVar(&until, "until", "", "export only messages before this time; a date includes that day")
	return cmd
}

// readStateAudited passes the state to the callback and records the command in the audit log. It is for read-only
// commands that expose users' messages. Without a quorum, the command is recorded only in the node's log.
func (c *call) readStateAudited(ctx context.Context, gather func(*fsm.State)) error {
	if !c.stale {
		return c.readForAuditedChange(ctx, gather)
	}
	err := c.readState(ctx, gather)
	c.audit.begun = err == nil
	return err
}

func (c *call) runRoomExport(cmd *cobra.Command, arg string, x export.Export) error {
	name, err := chat.ParseRoom(arg)
	if err != nil {
		return cli.Failf("", "%s", err)
	}
	if err := c.readStateAudited(cmd.Context(), func(*fsm.State) {}); err != nil {
		return err
	}
	result, err := x.Room(cmd.Context(), name)
	if err == nil && c.isExportSubjectUnknown(cmd.Context(), result, archival.Query{Spans: []archival.Span{{Place: name}}}) {
		return noSuchRoomError(name)
	}
	return c.reportExportResult(cmd.Context(), name, result, err)
}

func (c *call) runPersonExport(cmd *cobra.Command, arg string, x export.Export) error {
	who, err := c.parseAuthor(cmd, arg)
	if err != nil {
		return err
	}
	found, err := who.resolve(cmd.Context(), c.readStateAudited, nil)
	if err != nil {
		return err
	}
	result, err := x.User(cmd.Context(), id.Identity(found.subject))
	if err == nil && c.isExportSubjectUnknown(cmd.Context(), result, archival.Query{Everywhere: true}.From(id.Identity(found.subject))) {
		return cli.Failf(nickListHint, "no user and no message of %s is stored.", found.fullName())
	}
	return c.reportExportResult(cmd.Context(), found.fullName(), result, err)
}

// isExportSubjectUnknown reports whether the cluster stores nothing about the exported room or user. allTimeQuery
// selects the subject's messages regardless of --since and --until.
func (c *call) isExportSubjectUnknown(ctx context.Context, result export.Result, allTimeQuery archival.Query) bool {
	return !result.Known && result.Messages == 0 && c.countMessagesWithTimeout(ctx, allTimeQuery) == erasedMessagesJSON{}
}

// reportExportResult prints a summary of a successful export, or converts err into an error for the operator.
func (c *call) reportExportResult(ctx context.Context, subject string, result export.Result, err error) error {
	if err == nil {
		fmt.Fprintf(c.Stderr, "%s of %s exported.\n", render.Plural(result.Messages, "message"), subject)
		c.warnIfMessagesMissing(ctx, "export")
		return nil
	}
	hint := "Try again, or use another node."
	if errors.Is(err, archival.ErrIncomplete) || errors.Is(err, archival.ErrDamaged) {
		hint = c.completeArchiveHint(ctx)
	}
	if result.Begun {
		return cli.Failf("Delete what was written. "+hint, "the export is incomplete: it ended after %s (%s).", render.Plural(result.Messages, "message"), err)
	}
	return cli.Failf(hint, "%s cannot export (%s).", c.config.Self, err)
}

// statusWithTimeout returns the status of the nodes that answer within statusTimeout.
func (c *call) statusWithTimeout(ctx context.Context) cluster.Status {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	return c.cluster.Status(ctx)
}

// completeArchiveHint returns a hint that names another node with a complete archive. If there is no such node, the
// hint says what to do instead.
func (c *call) completeArchiveHint(ctx context.Context) string {
	s := c.statusWithTimeout(ctx)
	for _, n := range s.Nodes {
		if n.Name != c.config.Self && n.Archive != nil && !n.ArchiveIsUnwell() {
			return "Run this on " + n.Name + ", whose archive is complete."
		}
	}
	if own := localArchiveFromStatus(s); len(own.Gaps) > 0 && !own.Backfilling() {
		return "No node can fill the gap.\n" + archivetext.MissingMessagesHint
	}
	return "No node that answers has a complete archive. To see what they wait for: moniker admin status"
}
