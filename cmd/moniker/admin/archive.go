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
	"moniker/cmd/moniker/internal/archivetext"
	"moniker/fsm/archival"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
)

// Repairer repairs the node's archive. See cluster.Archive for its methods.
type Repairer interface {
	Check(context.Context) (found string, err error)
	AcceptLoss(context.Context, archival.Ranges) error
	Import(ctx context.Context, has archival.Coverage, read func(put func(archival.Batch) error) error) error
}

// repairJSON is the answer to the commands of `archive`.
type repairJSON struct {
	Node     string       `json:"node"`
	Damage   text         `json:"damage"`   // that check has found; null if none
	Filled   []rangeJSON  `json:"filled"`   // by fill
	Accepted []rangeJSON  `json:"accepted"` // by accept-loss
	Archive  *archiveJSON `json:"archive"`  // afterwards
}

// repair is the result of a command of `archive`.
type repair struct {
	summary          string
	damage           string
	filled, accepted archival.Ranges
}

func (c *call) archiveCommand() *cobra.Command {
	check := queryCommand("check", "read the whole archive of this node, and repair damage", c.archiveCheck)
	check.Long = "Read the whole archive of this node, and repair what is damaged. The node serves meanwhile.\n" +
		"It also does this by itself, after its start and once a day.\n\n" +
		"The exit status is 6 if the archive lacks messages afterwards."
	check.Annotations[slow] = "yes"
	accept := c.asking(cli.Command("accept-loss", "give up the messages that no member has", c.acceptLoss))
	accept.Long = "Give up the messages that no member has, so that users see the older ones again. Text that was\n" +
		"deleted or erased in the lost time may return. The command shows that time and asks. Without a\n" +
		"terminal it needs --yes.\n\nFirst try a backup: moniker admin archive fill --from FILE"
	return cli.Group("archive", "check the archive of messages, and close its gaps", check, c.fillCommand(), accept)
}

func (c *call) archiveCheck(cmd *cobra.Command, _ []string) error {
	ctx := cmd.Context()
	if err := c.permitted(); err != nil {
		return err
	}
	if err := c.needArchive(ctx); err != nil {
		return err
	}
	began := time.Now()
	stop := cli.ProgressContext(ctx, c.Stderr, func() string { return "checking the archive: " + render.Ago(time.Since(began)) + " so far" })
	found, err := c.config.Repairer.Check(ctx)
	stop()
	if err != nil {
		return c.unlessStopping(cli.Failf(seeArchives, "the archive of %s was not checked to its end: %s.", c.config.Self, err))
	}
	done := repair{summary: "The check has found no new damage in the archive of " + c.config.Self + ".\n", damage: found}
	if found != "" {
		done.summary = fmt.Sprintf("The check has found damage in the archive of %s, and removed it: %s.\n", c.config.Self, safe.Line(found))
	}
	after := c.settledArchive(ctx, patience)
	if err := c.showRepair(ctx, done, after); err != nil || after.Complete() {
		return err
	}
	return &cli.Error{Exit: cli.Degraded, What: "the archive of " + c.config.Self + " " + archivetext.Condition(after) + "."}
}

func (c *call) acceptLoss(cmd *cobra.Command, _ []string) error {
	ctx := cmd.Context()
	if err := c.mayRepair(ctx); err != nil {
		return err
	}
	own := c.settledArchive(ctx, patience)
	lost := own.Unfillable
	if len(lost) > 0 {
		c.act.command += " (" + archivetext.Entries(lost) + ")"
	}
	if err := c.beginAct(ctx); err != nil {
		return err
	}
	switch {
	case own.Complete():
		return c.showRepair(ctx, repair{summary: "There is no loss to accept.\n"}, own)
	case len(lost) == 0:
		return c.mayStillBeFilled(own)
	}
	when := c.when(ctx, lost)
	if err := c.confirmErasure(ctx, lossWarning(own, when), "accept"); err != nil {
		return err
	}
	err := c.config.Repairer.AcceptLoss(ctx, lost)
	if errors.Is(err, archival.ErrIncomplete) {
		return c.mayStillBeFilled(c.ownArchive(ctx))
	} else if err != nil {
		return cli.Failf(seeArchives, "the loss was not accepted: %s.", err)
	}
	done := repair{summary: "The loss of messages " + when + " is accepted. The other nodes follow.\n", accepted: lost}
	return c.showRepair(ctx, done, c.settledArchive(ctx, patience))
}

const settleAfterRemoval = 30 * time.Second

// acceptLossOf accepts the loss of the entries that only a removed node had. It says how to continue if this node cannot do
// that, because it is the removed one or because the members still compare what they have.
func (c *call) acceptLossOf(ctx context.Context, entries archival.Ranges) {
	if c.config.Repairer == nil {
		return
	}
	lacked := entries.Within(c.settledArchive(ctx, settleAfterRemoval).Unfillable)
	if len(lacked) == 0 || c.config.Repairer.AcceptLoss(ctx, lacked) != nil {
		fmt.Fprintf(c.Stderr, "What only that node had stays a gap for now: see moniker admin status on a member.\n%s\n", archivetext.WaysOut)
		return
	}
	io.WriteString(c.Stderr, c.missingLines(ctx, c.ownArchive(ctx)))
}

// lossWarning says what it costs to give up the unfillable part of an archive.
func lossWarning(a cluster.ArchiveReport, when string) string {
	warning := "this gives up the messages " + when + " that no member has."
	if len(a.Unfillable.Within(a.Gaps)) > 0 {
		warning += " Older text that was deleted or erased in that time may return."
	}
	return warning + " " + deletesDamagedFiles
}

const deletesDamagedFiles = "The nodes delete the files that they have set aside (archive.db-damaged-*)."

func (c *call) mayStillBeFilled(own cluster.ArchiveReport) error {
	do := "Nothing was changed. " + seeArchives
	if own.Waits != "" {
		do = "Nothing was changed. It waits: " + safe.Line(own.Waits) + "."
	}
	return cli.Failf(do, "a member may still have what the archive of %s lacks.", c.config.Self)
}

// needArchive returns an error if this node has no archive.
func (c *call) needArchive(ctx context.Context) error {
	if c.config.Repairer == nil || !c.ownArchive(ctx).Kept {
		return cli.Failf("There is none below feature level 3, and before a node has caught up: moniker admin status", "%s has no archive.", c.config.Self)
	}
	return nil
}

// mayRepair returns an error unless the caller can change this node's archive. It records the act only if there is
// no archive, because the command adds its details to the record otherwise.
func (c *call) mayRepair(ctx context.Context) error {
	if err := c.mayChange(ctx); err != nil {
		return err
	}
	if err := c.needArchive(ctx); err != nil {
		return cmp.Or(c.beginAct(ctx), err)
	}
	return nil
}

// settledArchive returns the report of this node's archive, when the node has asked the other members for what it
// lacks, or after a limit.
func (c *call) settledArchive(ctx context.Context, limit time.Duration) cluster.ArchiveReport {
	waiting, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		own := c.ownArchive(ctx)
		if !own.Seeking() {
			return own
		}
		select {
		case <-time.After(retryEvery):
		case <-waiting.Done():
			return own
		}
	}
}

// showRepair prints what a command has done, and what the archive still lacks.
func (c *call) showRepair(ctx context.Context, done repair, after cluster.ArchiveReport) error {
	if c.json {
		return c.showJSON(repairJSON{c.config.Self, text(done.damage), rangesAsJSON(done.filled), rangesAsJSON(done.accepted), archiveAsJSON(after)})
	}
	rest := c.missingLines(ctx, after)
	if rest == "" {
		rest = "The archive of " + c.config.Self + " is complete.\n"
	}
	io.WriteString(c.Stdout, done.summary+rest)
	return nil
}
