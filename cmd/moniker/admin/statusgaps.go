package admin

import (
	"context"
	"fmt"

	"moniker/cluster"
	"moniker/cmd/moniker/cli/archivetext"
	"moniker/fsm/archival"
	"moniker/sshfront/text/render"
	"moniker/sshfront/text/safe"
)

const archiveStatusHint = "To see the state of all archives: moniker admin status"

// formatArchiveGaps returns status lines that describe the gaps (missing log ranges) and holes (damaged messages) in
// the given nodes' archives. If no cluster member has the missing messages, it appends the recovery options.
func (c *call) formatArchiveGaps(ctx context.Context, nodes ...cluster.NodeStatus) (lines string) {
	recoveryOptions := ""
	for _, n := range nodes {
		a, of := n.Archive, "The archive of "+n.Name
		if a == nil || a.Complete() {
			continue
		}
		switch {
		case a.Backfilling() && a.Waits == "":
			lines += fmt.Sprintf("%s is backfilling, and has %s so far.\n", of, render.Plural(int(a.Messages), "message"))
		case a.Backfilling():
			lines += of + " has a gap that cannot be filled yet.\n"
		}
		if holes := a.Holes.Without(a.Unfillable...); len(holes) > 0 {
			lines += fmt.Sprintf("%s lacks damaged messages %s, and asks the other nodes for them.\n", of, c.describeTimeRanges(ctx, holes))
		}
		if a.Waits != "" && a.Seeking() {
			lines += "  It waits: " + safe.Line(a.Waits) + ".\n"
		}
		if gaps := a.Gaps.Within(a.Unfillable); len(gaps) > 0 {
			lines += fmt.Sprintf("%s has a gap that no node can fill: messages %s.\n", of, c.describeTimeRanges(ctx, gaps))
		}
		if holes := a.Holes.Within(a.Unfillable); len(holes) > 0 {
			lines += fmt.Sprintf("%s lacks damaged messages that no node has, %s.\n", of, c.describeTimeRanges(ctx, holes))
		}
		if len(a.Gaps) > 0 {
			lines += "  Users of " + n.Name + " see only the messages after the gap, and the newest of each room or DM.\n"
		} else {
			lines += "  Users of " + n.Name + " see all other messages.\n"
		}
		if len(a.Unfillable) > 0 {
			recoveryOptions = archivetext.MissingMessagesHint + "\n"
		}
	}
	return lines + recoveryOptions
}

// formatAcceptedDataLoss returns a status line about the archived messages that were accepted as permanently lost, or
// "" if there are none.
func (c *call) formatAcceptedDataLoss(ctx context.Context, a cluster.ArchiveReport) string {
	if len(a.Lost) == 0 {
		return ""
	}
	return "Messages " + c.describeTimeRanges(ctx, a.Lost) + " may be missing, and erased text may be back, because a loss was accepted.\n"
}

// describeMissingMessages returns lines that describe the gaps, holes and accepted losses in this node's archive.
func (c *call) describeMissingMessages(ctx context.Context, own cluster.ArchiveReport) string {
	if !own.Kept {
		return ""
	}
	return c.formatArchiveGaps(ctx, cluster.NodeStatus{Name: c.config.Self, Archive: &own}) + c.formatAcceptedDataLoss(ctx, own)
}

// warnIfMessagesMissing warns that the output may be incomplete if this node's archive is missing messages.
// outputKind is "export" or "backup".
func (c *call) warnIfMessagesMissing(ctx context.Context, outputKind string) {
	if lines := c.describeMissingMessages(ctx, c.localArchiveReport(ctx)); lines != "" {
		fmt.Fprintf(c.Stderr, "This %s may lack messages.\n%s", outputKind, lines)
	}
}

// describeTimeRanges returns a phrase that describes the time periods covered by the given log ranges.
func (c *call) describeTimeRanges(ctx context.Context, entries archival.Ranges) string {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	return archivetext.FormatPeriods(ctx, c.config.Stored, entries)
}

// localArchiveReport returns the report on this node's archive, or the zero value if the node has no archive.
func (c *call) localArchiveReport(ctx context.Context) cluster.ArchiveReport {
	return localArchiveFromStatus(c.statusWithTimeout(ctx))
}

func localArchiveFromStatus(s cluster.Status) cluster.ArchiveReport {
	for _, n := range s.Nodes {
		if n.Name == s.Self && n.Archive != nil {
			return *n.Archive
		}
	}
	return cluster.ArchiveReport{}
}
