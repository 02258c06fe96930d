package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/internal/archivetext"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/render"
)

// upgradeJSON is the answer to `upgrade`. Both levels are the same if there was nothing to do.
type upgradeJSON struct {
	Was uint64 `json:"was_feature_level"`
	Is  uint64 `json:"feature_level"`
}

// upgradeCommand returns the command that makes an upgrade final: after it, older releases
// cannot read the data of the cluster.
func (c *call) upgradeCommand() *cobra.Command {
	return cli.Command("upgrade", "use what is new in a release, once all nodes run it; older releases cannot come back", func(cmd *cobra.Command, _ []string) error {
		ctx := cmd.Context()
		if err := c.changeBlind(ctx); err != nil {
			return err
		}
		s := c.cluster.Status(ctx)
		possible, newest, behind := s.Levels()
		if possible == s.Level && newest > s.Level {
			return heldBack(s, newest, behind)
		}
		if possible > s.Level {
			if err := c.raiseLevel(ctx, possible); err != nil {
				return err
			}
			defer c.warnOfKeyList(s.Level)
		}
		defer c.warnOfInheritedSize()
		switch {
		case c.json:
			return c.showJSON(upgradeJSON{Was: s.Level, Is: possible})
		case possible > s.Level:
			fmt.Fprintf(c.Stdout, "The cluster is at feature level %d now. It was at level %d.\n%s", possible, s.Level, c.retentionLines(s.Level))
		default:
			fmt.Fprintf(c.Stdout, "There is nothing to do: the cluster is at feature level %d, the newest that its nodes know.\n", s.Level)
		}
		return nil
	})
}

// retentionLines says how long messages are kept, if the archive has begun after the feature level was.
func (c *call) retentionLines(was uint64) string {
	const archiveLevel = 3
	var age, bytes int64
	begun := false
	c.node.View(func(s *fsm.State) {
		begun = was < archiveLevel && s.HasArchive()
		age = s.Settings().Get(setting.RetentionAge)
		bytes = s.Settings().Get(setting.RetentionBytes)
	})
	if !begun {
		return ""
	}
	kept := "without a time limit"
	if age > 0 {
		kept = "for " + formatSpan(id.Duration(age))
	}
	if bytes > 0 {
		kept += ", up to " + archivetext.Size(bytes) + " in all"
	}
	return "From now on every node archives all messages, private ones too. They are kept\n" + kept + ", so the nodes' folders and the backups grow.\n" +
		"To change that: moniker admin setting set retention.age 90d, or retention.bytes 1GB\n"
}

// warnOfKeyList says so if the allowlist had users at the feature level was, and has keys now.
func (c *call) warnOfKeyList(was uint64) {
	keys := 0
	c.node.View(func(s *fsm.State) {
		if was < fsm.KeyListLevel && listsKeys(s) {
			keys = s.Bans().AllowedLen()
		}
	})
	if keys > 0 {
		fmt.Fprintf(c.Stderr, "The allowlist holds keys now, and has the %s that it admitted before. A file for\n"+
			"`allow sync` needs every key of a user. To compare: moniker admin allow sync --dry-run FILE\n", render.Plural(keys, "key"))
	}
}

// warnOfInheritedSize says so if the cluster erases by a size that no operator has set.
func (c *call) warnOfInheritedSize() {
	var limit int64
	isSet := false
	c.node.View(func(s *fsm.State) {
		limit = s.Retention().Bytes
		isSet = slices.ContainsFunc(s.Settings().Rows(), func(r setting.Row) bool { return r.Name == setting.RetentionBytes })
	})
	if limit > 0 && !isSet {
		fmt.Fprintf(c.Stderr, "This cluster keeps its limit of %s of messages, and erases old ones beyond that, so a flood\n"+
			"can push history out. A new cluster has no limit. To lift it: moniker admin setting set retention.bytes 0\n", archivetext.Size(limit))
	}
}

func (c *call) raiseLevel(ctx context.Context, level uint64) error {
	within, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := c.cluster.RaiseLevel(within, level, c.Who)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, cluster.ErrHeldBack):
		return cli.Failf("To see which node: moniker admin status", "a node does not know feature level %d, and nothing was changed.", level)
	case errors.Is(err, cluster.ErrNoLeader) && !errors.Is(err, cluster.ErrUnknown):
		return c.noLeader(ctx, seeNodes)
	}
	return &cli.Error{
		Exit: cli.Unknown, What: fmt.Sprintf("no answer within %s: the cluster may or may not be at feature level %d now.", render.Ago(patience), level),
		Do: "To see the level: moniker admin status. You can repeat the command.",
	}
}

// heldBack returns the error that names each node that does not know a feature level, and
// what to do about it.
func heldBack(s cluster.Status, newest uint64, behind []cluster.NodeStatus) error {
	release := newestRelease(s, newest)
	var do []string
	for _, n := range behind {
		install := "install " + release + " there and start it"
		remove := ", or remove it: moniker admin node remove " + n.Name
		switch {
		case n.Leaving:
			do = append(do, n.Name+" is leaving: wait until it has left.")
		case n.Knows == 0 && !n.Reachable:
			do = append(do, n.Name+" has never run: start it"+remove)
		case !n.Reachable:
			do = append(do, n.Name+" is unreachable and ran an older release: "+install+remove)
		case n.Release == "":
			do = append(do, n.Name+" runs an older release: "+install+".")
		case n.Release == release:
			do = append(do, n.Name+" is still starting: try again in a moment.")
		default:
			do = append(do, n.Name+" runs "+n.Release+": "+install+".")
		}
	}
	return cli.Failf(strings.Join(do, "\n"), "not all nodes know feature level %d, and nothing was changed.", newest)
}

// newestRelease returns the release of a node that knows the newest feature level.
func newestRelease(s cluster.Status, newest uint64) string {
	for _, n := range s.Nodes {
		if n.Knows == newest && n.Release != "" {
			return n.Release
		}
	}
	return "the newest release"
}

// levelLine returns the line below tables of nodes: the feature level, and whether it can be
// raised or what holds it back.
func levelLine(s cluster.Status) string {
	possible, newest, behind := s.Levels()
	line := fmt.Sprintf("feature level %d", s.Level)
	switch {
	case possible > s.Level:
		line += fmt.Sprintf("; all nodes know level %d: moniker admin upgrade", possible)
	case newest > s.Level:
		names := make([]string, len(behind))
		for i, n := range behind {
			names[i] = n.Name
		}
		line += fmt.Sprintf("; level %d needs a newer release on %s", newest, strings.Join(names, ", "))
	}
	return line + "\n"
}
