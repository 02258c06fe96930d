package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/archivetext"
	"moniker/fsm/archival"
	"moniker/sshfront/text/render"
	"moniker/sshfront/text/safe"
)

// Repairer repairs the node's archive. See cluster.Archive for its methods.
type Repairer interface {
	Check(context.Context) (found string, err error)
	AcceptLoss(context.Context, archival.Ranges) error
	Import(ctx context.Context, has archival.Coverage, read func(put func(archival.Batch) error) error) error
}

// repairJSON is the output of the `archive` commands.
type repairJSON struct {
	Node     string       `json:"node"`
	Damage   nullString   `json:"damage"`   // damage found by `archive check`; null if none
	Filled   []rangeJSON  `json:"filled"`   // ranges filled by `archive fill`
	Accepted []rangeJSON  `json:"accepted"` // ranges accepted as lost by `archive accept-loss`
	Archive  *archiveJSON `json:"archive"`  // state of the archive after the command
}

// repairResult is the result of an `archive` command.
type repairResult struct {
	summary          string
	damage           string
	filled, accepted archival.Ranges
}

func (c *call) archiveCommand() *cobra.Command {
	check := queryCommand("check", "check this node's archive, and repair damage", c.runArchiveCheck)
	check.Long = "Read the entire archive of this node, and repair what is damaged. The node\n" +
		"serves meanwhile. It also does this by itself, after its start and once a day.\n\n" +
		"The exit status is 6 if the archive lacks messages afterwards."
	check.Annotations[annotationShowsProgress] = "yes"
	accept := c.withYesFlag(cli.Command("accept-loss", "give up the messages that no node has", c.runArchiveAcceptLoss))
	accept.Long = "Give up the messages that no node has, so that users see the older ones again.\n" +
		"Text that was edited, deleted or erased in the lost time may return. The command\n" +
		"shows that time and asks. Without a terminal it needs --yes.\n\n" +
		"First try a backup: moniker admin archive fill --from FILE"
	return cli.Group("archive", "check the message archive, and fill its gaps", check, c.archiveFillCommand(), accept)
}

func (c *call) runArchiveCheck(cmd *cobra.Command, _ []string) error {
	ctx := cmd.Context()
	if err := c.authorize(); err != nil {
		return err
	}
	if err := c.requireArchive(ctx); err != nil {
		return err
	}
	began := time.Now()
	stop := cli.ProgressContext(ctx, c.Stderr, func() string { return "checking the archive: " + render.Ago(time.Since(began)) + " so far" })
	found, err := c.config.Repairer.Check(ctx)
	stop()
	if err != nil {
		return c.preferShutdownError(cli.Failf(archiveStatusHint, "the archive of %s was only partly checked: %s.", c.config.Self, err))
	}
	done := repairResult{summary: "The check has found no new damage in the archive of " + c.config.Self + ".\n", damage: found}
	if found != "" {
		done.summary = fmt.Sprintf("The check has found damage in the archive of %s, and removed it: %s.\n", c.config.Self, safe.Line(found))
	}
	after := c.awaitArchiveBackfill(ctx, callTimeout)
	if err := c.showRepairResult(ctx, done, after); err != nil || after.Complete() {
		return err
	}
	return &cli.Error{Exit: cli.Degraded, What: "the archive of " + c.config.Self + " " + archivetext.DescribeProblem(after) + "."}
}

func (c *call) runArchiveAcceptLoss(cmd *cobra.Command, _ []string) error {
	ctx := cmd.Context()
	if err := c.checkCanRepair(ctx); err != nil {
		return err
	}
	own := c.awaitArchiveBackfill(ctx, callTimeout)
	lost := own.Unfillable
	if len(lost) > 0 {
		c.audit.command += " (" + archivetext.FormatEntries(lost) + ")"
	}
	if err := c.beginAudit(ctx); err != nil {
		return err
	}
	switch {
	case own.Complete():
		return c.showRepairResult(ctx, repairResult{summary: "There is no loss to accept.\n"}, own)
	case len(lost) == 0:
		return c.backfillStillPossibleError(own)
	}
	when := c.describeTimeRanges(ctx, lost)
	if err := c.confirmIrreversible(ctx, lossWarning(own, when), "accept"); err != nil {
		return err
	}
	err := c.config.Repairer.AcceptLoss(ctx, lost)
	if errors.Is(err, archival.ErrIncomplete) {
		return c.backfillStillPossibleError(c.localArchiveReport(ctx))
	} else if err != nil {
		return cli.Failf(archiveStatusHint, "the loss was not accepted: %s.", err)
	}
	done := repairResult{summary: "The loss of messages " + when + " is accepted. The other nodes follow.\n", accepted: lost}
	return c.showRepairResult(ctx, done, c.awaitArchiveBackfill(ctx, callTimeout))
}

const backfillTimeoutAfterRemoval = 30 * time.Second

// acceptLossAfterRemoval marks the archived entries that only a removed node had as permanently lost. If the local
// node is itself the removed node, or if the members are still comparing their archives, it prints instructions for
// the operator instead.
func (c *call) acceptLossAfterRemoval(ctx context.Context, entries archival.Ranges) {
	if c.config.Repairer == nil {
		return
	}
	lacked := entries.Within(c.awaitArchiveBackfill(ctx, backfillTimeoutAfterRemoval).Unfillable)
	if len(lacked) == 0 || c.config.Repairer.AcceptLoss(ctx, lacked) != nil {
		fmt.Fprintf(c.Stderr, "Messages that only that node had are still missing: see moniker admin status on another node.\n%s\n", archivetext.MissingMessagesHint)
		return
	}
	io.WriteString(c.Stderr, c.describeMissingMessages(ctx, c.localArchiveReport(ctx)))
}

// lossWarning returns a warning that explains the consequences of giving up on archived messages that no cluster
// member can supply.
func lossWarning(a cluster.ArchiveReport, when string) string {
	warning := "this gives up the messages " + when + " that no node has."
	if len(a.Unfillable.Within(a.Gaps)) > 0 {
		warning += " Older text that was edited, deleted or erased in that time may return."
	}
	return warning + " " + damagedFilesWarning
}

const damagedFilesWarning = "The nodes delete the files that they have set aside (archive.db-damaged-*)."

func (c *call) backfillStillPossibleError(own cluster.ArchiveReport) error {
	do := "Nothing was changed. " + archiveStatusHint
	if own.Waits != "" {
		do = "Nothing was changed. It waits: " + safe.Line(own.Waits) + "."
	}
	return cli.Failf(do, "another node may still have what the archive of %s lacks.", c.config.Self)
}

// requireArchive returns an error if this node has no archive.
func (c *call) requireArchive(ctx context.Context) error {
	if c.config.Repairer == nil || !c.localArchiveReport(ctx).Kept {
		return cli.Failf("The node must first catch up, or convert the data of an older release: moniker admin status", "%s has no archive.", c.config.Self)
	}
	return nil
}

// checkCanRepair returns an error unless the operator may change this node's archive. It writes to the audit log only
// if the command fails because the node has no archive. On success, the calling function must add its details to the
// audit entry and then begin that entry.
func (c *call) checkCanRepair(ctx context.Context) error {
	if err := c.checkCanChange(ctx); err != nil {
		return err
	}
	if err := c.requireArchive(ctx); err != nil {
		return cmp.Or(c.beginAudit(ctx), err)
	}
	return nil
}

// awaitArchiveBackfill waits until this node has finished asking the other members for missing messages, or until the
// timeout. It returns the latest report on this node's archive.
func (c *call) awaitArchiveBackfill(ctx context.Context, timeout time.Duration) cluster.ArchiveReport {
	waiting, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		own := c.localArchiveReport(ctx)
		if !own.Seeking() {
			return own
		}
		select {
		case <-time.After(retryInterval):
		case <-waiting.Done():
			return own
		}
	}
}

// showRepairResult prints the result of an `archive` command, and describes any ranges that are still missing from
// the archive.
func (c *call) showRepairResult(ctx context.Context, done repairResult, after cluster.ArchiveReport) error {
	if c.json {
		return c.showJSON(repairJSON{c.config.Self, nullString(done.damage), rangesToJSON(done.filled), rangesToJSON(done.accepted), archiveToJSON(after)})
	}
	rest := c.describeMissingMessages(ctx, after)
	if rest == "" {
		rest = "The archive of " + c.config.Self + " is complete.\n"
	}
	io.WriteString(c.Stdout, done.summary+rest)
	return nil
}
