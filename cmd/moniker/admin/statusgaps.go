package admin

import (
	"context"
	"fmt"

	"moniker/cluster"
	"moniker/cmd/moniker/internal/archivetext"
	"moniker/fsm/archival"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
)

const seeArchives = "To see the state of all archives: moniker admin status"

// gapLines returns the lines about what the archives of some nodes lack, and the ways out if no member has it.
func (c *call) gapLines(ctx context.Context, nodes ...cluster.NodeStatus) (lines string) {
	waysOut := ""
	for _, n := range nodes {
		a, of := n.Archive, "The archive of "+n.Name
		if a == nil || a.Complete() {
			continue
		}
		switch {
		case a.Filling() && a.Waits == "":
			lines += fmt.Sprintf("%s is being filled, and has %s so far.\n", of, render.Plural(int(a.Messages), "message"))
		case a.Filling():
			lines += of + " has a gap that cannot be filled yet.\n"
		}
		if holes := a.Holes.Without(a.Unfillable...); len(holes) > 0 {
			lines += fmt.Sprintf("%s lacks damaged messages %s, and asks the other nodes for them.\n", of, c.when(ctx, holes))
		}
		if a.Waits != "" && a.Seeking() {
			lines += "  It waits: " + safe.Line(a.Waits) + ".\n"
		}
		if gaps := a.Gaps.Within(a.Unfillable); len(gaps) > 0 {
			lines += fmt.Sprintf("%s has a gap that no member can fill: messages %s.\n", of, c.when(ctx, gaps))
		}
		if holes := a.Holes.Within(a.Unfillable); len(holes) > 0 {
			lines += fmt.Sprintf("%s lacks damaged messages that no member has, %s.\n", of, c.when(ctx, holes))
		}
		if len(a.Gaps) > 0 {
			lines += "  Users of " + n.Name + " see only the messages after the gap, and the newest of each place.\n"
		} else {
			lines += "  Users of " + n.Name + " see all other messages.\n"
		}
		if len(a.Unfillable) > 0 {
			waysOut = archivetext.WaysOut + "\n"
		}
	}
	return lines + waysOut
}

// lossLine returns a line about the losses that were accepted, if there are any.
func (c *call) lossLine(ctx context.Context, a cluster.ArchiveReport) string {
	if len(a.Lost) == 0 {
		return ""
	}
	return "Messages " + c.when(ctx, a.Lost) + " may be missing, and erased text may be back, because a loss was accepted.\n"
}

// missingLines returns the lines about all that this node's archive lacks or has lost.
func (c *call) missingLines(ctx context.Context, own cluster.ArchiveReport) string {
	if !own.Kept {
		return ""
	}
	return c.gapLines(ctx, cluster.NodeStatus{Name: c.config.Self, Archive: &own}) + c.lossLine(ctx, own)
}

// noteMissing warns that an export or a backup lacks what this node's archive lacks. what names it.
func (c *call) noteMissing(ctx context.Context, what string) {
	if lines := c.missingLines(ctx, c.ownArchive(ctx)); lines != "" {
		fmt.Fprintf(c.Stderr, "This %s may lack messages.\n%s", what, lines)
	}
}

// when returns the times of some entries.
func (c *call) when(ctx context.Context, entries archival.Ranges) string {
	ctx, cancel := context.WithTimeout(ctx, statusWithin)
	defer cancel()
	return archivetext.When(ctx, c.config.Stored, entries)
}

// ownArchive returns the report of this node's archive, which is zero if it has none.
func (c *call) ownArchive(ctx context.Context) cluster.ArchiveReport {
	return archiveOfSelf(c.briefStatus(ctx))
}

func archiveOfSelf(s cluster.Status) cluster.ArchiveReport {
	for _, n := range s.Nodes {
		if n.Name == s.Self && n.Archive != nil {
			return *n.Archive
		}
	}
	return cluster.ArchiveReport{}
}
