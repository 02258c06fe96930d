package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/internal/archivetext"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/export"
	"moniker/sshfront/render"
)

const exportIsWhole = "\n\nDeleted messages are left out. The export is whole if the exit status is 0, and `audit` records it."

func (c *call) roomExportCommand() *cobra.Command {
	cmd := c.exportCommand("export ROOM", "write the messages of a room as JSON lines", c.roomExport)
	cmd.Long = "Write the messages of a room to standard output as JSON lines, oldest first, with the fields of\n" +
		"ssh HOST history --json. Those of closed rooms of that name have \"closed\":true." + exportIsWhole
	return cmd
}

func (c *call) personExportCommand() *cobra.Command {
	cmd := c.exportCommand("export WHO", "write what is stored about a person as JSON lines", c.personExport)
	cmd.Long = "Write what is stored about a person to standard output as JSON lines: first their names, keys,\n" +
		"addresses, preferences and rooms, then their messages, private ones too, oldest first. What others\n" +
		"wrote is left out. WHO is a name or a key (SHA256:...). A name that is not in use means its last owner." + exportIsWhole + keyOfPerson
	return takes(Person, cmd)
}

// exportCommand returns a command that exports its argument.
func (c *call) exportCommand(use, short string, run func(*cobra.Command, string, export.Export) error) *cobra.Command {
	var since, until string
	cmd := queryCommand(use, short, func(cmd *cobra.Command, args []string) error {
		now := fsm.Query(c.node.View, func(s *fsm.State) stamp { return stamp(s.Clock()) })
		from, to, err := timeFlags(withMinutes(c.Stderr, since), withMinutes(c.Stderr, until), now)
		if err != nil {
			return err
		} else if to != 0 && to <= from {
			return cli.UsageErrorf(cmd, "--since must be earlier than --until.")
		}
		return run(cmd, args[0], export.Export{View: c.node.View, Archive: c.config.Archive, Out: c.Stdout, Since: from, Until: to, Continue: c.permitted})
	})
	cmd.Flags().StringVar(&since, "since", "", "only newer messages: "+timeExamples)
	cmd.Flags().StringVar(&until, "until", "", "only messages from before such a time; a date includes its day")
	return cmd
}

// disclose is read for a command that hands out what users wrote, so the record has it. Without a majority
// only the log does.
func (c *call) disclose(ctx context.Context, gather func(*fsm.State)) error {
	if !c.stale {
		return c.change(ctx, gather)
	}
	err := c.read(ctx, gather)
	c.act.begun = err == nil
	return err
}

func (c *call) roomExport(cmd *cobra.Command, typed string, x export.Export) error {
	name, err := chat.Room(typed)
	if err != nil {
		return cli.Failf("", "%s", err)
	}
	if err := c.disclose(cmd.Context(), func(*fsm.State) {}); err != nil {
		return err
	}
	done, err := x.Room(cmd.Context(), name)
	if err == nil && c.unknown(cmd.Context(), done, archival.Query{Spans: []archival.Span{{Place: name}}}) {
		return noSuchRoom(name)
	}
	return c.exported(cmd.Context(), name, done, err)
}

func (c *call) personExport(cmd *cobra.Command, typed string, x export.Export) error {
	who, err := c.parseAuthor(cmd, typed)
	if err != nil {
		return err
	}
	found, err := who.resolve(cmd.Context(), c.disclose, nil)
	if err != nil {
		return err
	}
	done, err := x.Person(cmd.Context(), id.Identity(found.subject))
	if err == nil && c.unknown(cmd.Context(), done, archival.Query{Everywhere: true}.From(id.Identity(found.subject))) {
		return cli.Failf(listNames, "no user and no message of %s is stored.", found.fullName())
	}
	return c.exported(cmd.Context(), found.fullName(), done, err)
}

// unknown reports whether nothing is stored of the subject of an export. ever selects its messages of all times.
func (c *call) unknown(ctx context.Context, done export.Result, ever archival.Query) bool {
	return !done.Known && done.Messages == 0 && c.countQuickly(ctx, ever) == erasedJSON{}
}

// exported reports the result of an export.
func (c *call) exported(ctx context.Context, of string, done export.Result, err error) error {
	if err == nil {
		fmt.Fprintf(c.Stderr, "%s of %s exported.\n", render.Plural(done.Messages, "message"), of)
		if done.StateOnly {
			fmt.Fprintln(c.Stderr, "There is no archive below feature level 3, so these are only the newest messages.")
		} else {
			c.noteMissing(ctx, "export")
		}
		return nil
	}
	do := "Try again, or use another node."
	if errors.Is(err, archival.ErrIncomplete) || errors.Is(err, archival.ErrDamaged) {
		do = c.otherArchive(ctx)
	}
	if done.Begun {
		return cli.Failf("Delete what was written. "+do, "the export is not whole: it ended after %s (%s).", render.Plural(done.Messages, "message"), err)
	}
	return cli.Failf(do, "%s cannot export (%s).", c.config.Self, err)
}

// briefStatus returns the status of the nodes that answer within statusWithin.
func (c *call) briefStatus(ctx context.Context) cluster.Status {
	ctx, cancel := context.WithTimeout(ctx, statusWithin)
	defer cancel()
	return c.cluster.Status(ctx)
}

// otherArchive names another node whose archive is complete, or says what else to do.
func (c *call) otherArchive(ctx context.Context) string {
	s := c.briefStatus(ctx)
	for _, n := range s.Nodes {
		if n.Name != c.config.Self && n.Archive != nil && !n.ArchiveIsUnwell() {
			return "Run this on " + n.Name + ", whose archive is complete."
		}
	}
	if own := archiveOfSelf(s); len(own.Gaps) > 0 && !own.Filling() {
		return "No member can fill the gap.\n" + archivetext.WaysOut
	}
	return "No node that answers has a complete archive. To see what they wait for: moniker admin status"
}
