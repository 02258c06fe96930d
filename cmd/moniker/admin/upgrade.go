package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/setting"
	"moniker/sshfront/text/render"
)

// upgradeJSON is the output of `upgrade`. The two levels are equal if there was nothing to do.
type upgradeJSON struct {
	OldLevel uint64 `json:"was_feature_level"`
	NewLevel uint64 `json:"feature_level"`
}

// upgradeCommand returns the command that finalizes an upgrade by raising the feature level. Older releases cannot
// read the cluster's data afterwards.
func (c *call) upgradeCommand() *cobra.Command {
	upgrade := cli.Command("upgrade", "enable a new release's features; this cannot be undone", c.runUpgrade)
	upgrade.Long = "Raise the cluster's feature level, which enables the features of a new release.\n" +
		"All nodes must run that release first. Older releases cannot run afterwards.\n" +
		"The command names each default that changes. It never changes who may log in."
	return upgrade
}

func (c *call) runUpgrade(cmd *cobra.Command, _ []string) error {
	ctx := cmd.Context()
	if err := c.checkCanChange(ctx); err != nil {
		var e *cli.Error
		if errors.As(err, &e) && e.Exit == cli.NoLeader { // name the nodes for which older data waits
			e.Do = strings.TrimSpace(e.Do + "\n" + admissionLine(c.statusWithTimeout(ctx)))
		}
		return err
	}
	oldDataLevel, err := c.awaitConversion(ctx)
	if err != nil {
		return err
	}
	if err := c.beginAudit(ctx); err != nil {
		return err
	}
	s := c.cluster.Status(ctx)
	possible, newest, behind := s.Levels()
	if possible == s.Level && newest > s.Level {
		return cli.Failf(adviceForOutdatedNodes(s, newest, behind), "not all nodes know feature level %d, and nothing was changed.", newest)
	}
	if possible > s.Level {
		if err := c.raiseLevel(ctx, possible); err != nil {
			return err
		}
	}
	was := cmp.Or(oldDataLevel, s.Level)
	defer c.printWarnings(fsm.Query(c.node.View, func(state *fsm.State) []string { return describeNewDefaults(state.Settings(), was) }))
	switch {
	case c.json:
		return c.showJSON(upgradeJSON{OldLevel: was, NewLevel: possible})
	case possible > was:
		fmt.Fprintf(c.Stdout, "The cluster is at feature level %d now. It was at feature level %d.\n", possible, was)
	default:
		fmt.Fprintf(c.Stdout, "There is nothing to do: the cluster is at feature level %d, the newest that its nodes know.\n", possible)
	}
	return nil
}

// describeNewDefaults returns a line for each setting whose default has changed since an earlier feature level, unless an
// operator has set the value.
func describeNewDefaults(settings *setting.Table, was uint64) (lines []string) {
	for _, d := range settings.NewDefaults(was) {
		lines = append(lines, fmt.Sprintf("The default of %s is now %s. To keep the old value: moniker admin setting set %[1]s %[3]s",
			d.Name, describeSetting(d, settings.Get(d.Name)), formatSetting(d, d.DefaultAt(was))))
	}
	return lines
}

func (c *call) raiseLevel(ctx context.Context, level uint64) error {
	timeoutCtx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err := c.cluster.RaiseLevel(timeoutCtx, level, c.Who)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, cluster.ErrHeldBack):
		return cli.Failf("To see which node: moniker admin status", "a node does not know feature level %d, and nothing was changed.", level)
	case errors.Is(err, cluster.ErrNoLeader) && !errors.Is(err, cluster.ErrUnknown):
		return c.noLeaderError(ctx, statusHint)
	}
	return &cli.Error{
		Exit: cli.Unknown, What: fmt.Sprintf("no answer within %s: the cluster may or may not be at feature level %d now.", render.Ago(callTimeout), level),
		Do: "To see the feature level: moniker admin status. You can repeat the command.",
	}
}

// adviceForOutdatedNodes returns a line of advice for each node that does not support the newest feature level.
func adviceForOutdatedNodes(s cluster.Status, newest uint64, behind []cluster.NodeStatus) string {
	release := newestRelease(s, newest)
	var hints []string
	for _, n := range behind {
		install := "install " + release + " there and start it"
		remove := ". Only if it is lost for good, remove it: moniker admin node remove " + n.Name
		switch {
		case n.Leaving:
			hints = append(hints, n.Name+" is leaving: wait until it has left.")
		case n.Knows == 0 && !n.Reachable:
			hints = append(hints, n.Name+" has never run: start it"+remove)
		case !n.Reachable:
			hints = append(hints, n.Name+" is unreachable and ran an older release: "+install+remove)
		case n.Release == release:
			hints = append(hints, n.Name+" is still starting: try again in a moment.")
		default:
			hints = append(hints, n.Name+" runs "+n.Release+": "+install+".")
		}
	}
	return strings.Join(hints, "\n")
}

// newestRelease returns the release version of a node that supports the newest feature level.
func newestRelease(s cluster.Status, newest uint64) string {
	for _, n := range s.Nodes {
		if n.Knows == newest && n.Release != "" {
			return n.Release
		}
	}
	return "the newest release"
}

// featureLevelLine returns the line printed below node tables. It shows the feature level, and whether the level can
// be raised or which nodes prevent that. A node that has not caught up since its start may be replaying older entries.
func featureLevelLine(s cluster.Status, caughtUp bool) string {
	possible, newest, behind := s.Levels()
	line := fmt.Sprintf("feature level %d", s.Level)
	switch {
	case !s.Quorum && s.Level < fsm.Newest: // the node may have missed an upgrade, or have read only its snapshot
		line += "; it may be higher, because this node cannot reach a majority"
	case s.Level < fsm.Oldest && !caughtUp:
		line += "; it may be higher, because this node has not caught up"
	case s.Level < fsm.Oldest:
		line += fmt.Sprintf("; the cluster converts its data by itself when all nodes know level %d", fsm.Oldest)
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
