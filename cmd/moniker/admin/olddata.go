package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
)

// oldDataRule says what a command does while the cluster is below fsm.Oldest. The commands are written for that level,
// so a lower one could reject or misread what they propose.
type oldDataRule int

const (
	refusedOnOldData oldDataRule = iota // the command fails; so does a dry run, whose plan assumes fsm.Oldest
	notedOnOldData                      // the command only reads, and then prints oldDataNote
	runsOnOldData
)

const (
	oldDataProblem = "the data is from an older release, and is not converted yet"
	oldDataNote    = "The data is from an older release, and is not converted yet. To see why: moniker admin status"

	// conversionTimeout is how long `upgrade` waits for the automatic raise. Nodes that have just started need a
	// moment to report their feature level.
	conversionTimeout = 10 * time.Second
)

// groupsForOldData lists the commands that save the data or replace a lost node, which would otherwise block the
// conversion for good. `upgrade` only waits for the conversion.
var groupsForOldData = []string{"backup", "node", "token", "upgrade"}

// oldDataRuleOf returns the rule for a command. An export is refused, because it writes to the audit log, and because
// the oldest data has no archive.
func oldDataRuleOf(cmd *cobra.Command) oldDataRule {
	group, _, _ := strings.Cut(commandName(cmd), " ")
	switch {
	case slices.Contains(groupsForOldData, group):
		return runsOnOldData
	case cmd.Annotations[annotationReadOnly] != "" && cmd.Annotations[annotationExport] == "":
		return notedOnOldData
	}
	return refusedOnOldData
}

// viewState authorizes the caller and passes this node's state to the callback, unless the command is refused on older
// data. Every command passes here before it reads its input, asks a question or changes something. Without --stale a
// read barrier must come first, because a node that is catching up replays the entries of older levels.
func (c *call) viewState(ctx context.Context, gather func(*fsm.State)) error {
	if err := c.authorize(); err != nil {
		return err
	}
	refused := false
	c.node.View(func(s *fsm.State) {
		c.sawOldData = s.Level() < fsm.Oldest
		refused = c.sawOldData && c.onOldData == refusedOnOldData
		if !refused {
			gather(s)
		}
	})
	if refused {
		return c.oldDataError(ctx)
	}
	return nil
}

// oldDataError returns the error for a command that cannot run on older data, with the reason why the node waits.
func (c *call) oldDataError(ctx context.Context) *cli.Error {
	if c.stale && !c.hasCaughtUp() {
		return &cli.Error{
			Exit: cli.NoLeader, Do: "Nothing was changed. " + statusHint,
			What: c.config.Self + " has not caught up since its start, and its own copy is empty or from an older release.",
		}
	}
	reason := strings.TrimSpace(admissionLine(c.statusWithTimeout(ctx)))
	if reason == "" { // the conversion has just happened
		reason = "Try again in a moment."
	}
	return &cli.Error{Exit: cli.NoLeader, What: oldDataProblem + ".", Do: "Nothing was changed.\n" + reason}
}

// noteOldData tells the caller of a reading command that its output shows older data. The note is omitted for a stale
// copy that has not caught up, whose level may be lower than the cluster's.
func (c *call) noteOldData(result error) {
	if result == nil && c.sawOldData && c.onOldData == notedOnOldData && (!c.stale || c.hasCaughtUp()) {
		fmt.Fprintln(c.Stderr, oldDataNote)
	}
}

// awaitConversion waits until the cluster has raised itself to fsm.Oldest. It returns the level of the older data, or 0
// if there was nothing to wait for. After conversionTimeout it returns an error with advice for each node that holds
// the conversion back.
func (c *call) awaitConversion(ctx context.Context) (was uint64, err error) {
	waiting, cancel := context.WithTimeout(ctx, conversionTimeout)
	defer cancel()
	for {
		level := fsm.QueryLevel(c.node.View)
		if level >= fsm.Oldest {
			return was, nil
		}
		was = level
		select {
		case <-time.After(retryInterval):
		case <-c.config.Stopping:
			return was, c.preferShutdownError(c.oldDataError(ctx))
		case <-waiting.Done():
			return was, c.conversionBlockedError(ctx)
		}
	}
}

func (c *call) conversionBlockedError(ctx context.Context) error {
	s := c.statusWithTimeout(ctx)
	_, newest, behind := s.Levels()
	if len(behind) == 0 {
		return c.oldDataError(ctx)
	}
	return cli.Failf("Nothing was changed.\n"+adviceForOutdatedNodes(s, newest, behind), "%s.", oldDataProblem)
}

// admissionLine returns a line that says why the node admits no users, or "" if it admits them.
func admissionLine(s cluster.Status) string {
	if s.Awaits == "" {
		return ""
	}
	return fmt.Sprintf("%s admits no users yet: %s\n", s.Self, s.Awaits)
}
