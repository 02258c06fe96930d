package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"moniker/cluster"
	"moniker/cluster/store"
	"moniker/cmd/moniker/backup/backupset"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/datadir"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/render"
)

// RecoverCommand returns the command `moniker recover`.
func RecoverCommand(s cmdio.Streams) *cobra.Command {
	var dir string
	var yes, fromCopy bool
	cmd := cli.Command("recover", "create a new cluster from a node after losing the majority", func(cmd *cobra.Command, _ []string) error {
		if err := config.ReadEnvironment(cmd.Flags(), "yes", "from-copy"); err != nil {
			return err
		}
		return cmdio.WithExitStatus(recoverNode(cmd.Context(), dir, yes, fromCopy, s))
	})
	cmd.Long = "Create a new cluster of one node from all the data of a stopped node. Use it\n" +
		"when a majority of the nodes is permanently lost, so that the rest cannot commit\n" +
		"anything. With --from-copy, it is also the safe way to start a copy of a data\n" +
		"directory. If raft.db is damaged, it uses the newest snapshot, the archive and\n" +
		"the entries that are still readable. It erases newer messages from the archive,\n" +
		"so copy the data directory first.\n\n" +
		"A server with an allowlist then admits nobody until the next `admin team sync`\n" +
		"or `admin allow sync`, because the node may have missed the removal of a key.\n\n" +
		"If several nodes are left, check each. Recover the node whose last entry has the\n" +
		"highest term, and among those the highest entry: a longer log of a lower term\n" +
		"can lack accepted messages. But prefer a node with a complete archive to one\n" +
		"that reports a gap or damage.\n\n" +
		"The command shows what the node has, and asks before it changes anything. You\n" +
		"can interrupt it at any time and run it again. All other nodes rejoin with an\n" +
		"empty data directory."
	cmd.Example = "  moniker recover --dir data\n" +
		"  moniker recover --dir data --from-copy"
	cli.PathVar(cmd.Flags(), &dir, "dir", "data directory of the node")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&fromCopy, "from-copy", false, "the data directory is an older copy, or damaged: create a new cluster even if the node is the only voter")
	return cmd
}

func recoverNode(ctx context.Context, dir string, yes, fromCopy bool, s cmdio.Streams) error {
	if dir == "" {
		return cmdio.UsageError("--dir is missing.", "The data directory of the node that is left: --dir DIR")
	}
	command := "recover"
	if fromCopy {
		command += " --from-copy"
	}
	r, err := readMemberRecord(dir, command)
	if err != nil {
		return err
	}
	f, err := datadir.Open(dir, datadir.Node) // opening the data directory fails if the node is still running
	if err != nil {
		return err
	}
	defer f.Close()
	hostKeys, err := f.HostKeys() // the other keys are replaced, so they may be damaged
	if err != nil {
		return err
	}
	stored, damage, err := ReadStoppedNode(ctx, dir, r, s.Err)
	if err != nil {
		return err
	}
	if stored.State.Cluster() == "" {
		return cli.Failf("Recover another node, or restore a backup: moniker restore", "%s has no data of the cluster yet.", r.Name)
	}
	outdated := fromCopy || damage != "" // the data may be much older than its cluster
	if stored.Alone && !outdated {
		fmt.Fprintf(s.Out, "%s needs no other node for a majority. To start it:\n  moniker serve --dir %s\n"+
			"If it reports a damaged key file, run this first. Also do that if the data directory is an\n"+
			"older copy, so that no fencing token is given out twice:\n  moniker recover --dir %[2]s --from-copy\n",
			r.Name, cli.QuoteArg(dir))
		return nil
	}
	warning, archived, err := inspectArchive(ctx, f, r, stored, s.Err)
	if err != nil {
		return err
	}
	io.WriteString(s.Out, damageWarning(damage, stored)+warning+formatRecoveryPreview(r, stored, archived, time.Now()))
	if !yes && !strings.EqualFold(cli.Ask(ctx, s.In, s.Out, "Type yes to continue: "), "yes") {
		return cli.Failf("", "nothing was changed.")
	}
	later, err := readNewerArchiveChanges(ctx, f, r, stored)
	if err != nil {
		return err
	}
	stored.Archive.Add(later.Undo)
	command = backupset.RecoverAuditText(command, r.Cluster, stored.Index, stored.Term)
	r.ArchiveOwner = archiveOwner(r)
	next := epochData{record: r, state: stored.State, pending: stored.Archive, hostKeys: hostKeys, command: command, erased: later.Erased}
	var cleared retentionCommands
	if outdated {
		next.cleared = &cleared
	}
	var kept string
	if damage != "" {
		if next.staging, kept, err = stageDamagedFiles(f, r); err != nil {
			return err
		}
	}
	if err := beginEpoch(ctx, f, next, s.Err); err != nil {
		return err
	}
	printHostKeys(s.Out, hostKeys, r.Name)
	io.WriteString(s.Out, accessWarning)
	if kept != "" {
		fmt.Fprintf(s.Out, "The damaged files are in %s. Delete it when the node works, because erasures do not reach it.\n", cli.Path(kept))
	}
	printNextSteps(s.Out, dir, r)
	io.WriteString(s.Out, cleared.reapplyInstructions(dir))
	printAccessAdvice(s.Out, dir, stored.State)
	return nil
}

// readMemberRecord returns the record in dir, or an error if this user cannot run the command on a node there.
func readMemberRecord(dir, command string) (r datadir.Record, err error) {
	if err := datadir.CheckOwnedByCurrentUser(dir, command+" --dir "+cli.QuoteArg(dir), ""); err != nil {
		return r, err
	}
	if err := datadir.FinishReplacing(dir); err != nil {
		return r, err
	}
	r, known, err := datadir.ReadRecord(dir)
	switch {
	case err != nil:
		return r, err
	case !known:
		return r, cli.Failf("The data directory of the node that is left: --dir DIR", "%s is not the data directory of a node.", cli.Path(dir))
	case !r.Initialised:
		return r, cli.Failf("", "%s has never been in a cluster, so there is nothing to recover.", r.Name)
	}
	return r, nil
}

// ReadStoppedNode reads the store of a stopped node, and does not change it. If the store is damaged, it returns what
// can still be read, and a description of the damage.
func ReadStoppedNode(ctx context.Context, dir string, r datadir.Record, errs io.Writer) (stored cluster.Remains, damage string, err error) {
	var done, all atomic.Uint64
	defer cli.ProgressContext(ctx, errs, func() string {
		return fmt.Sprintf("reading the data of %s: %s of %s entries", r.Name, render.Thousands(int64(done.Load())), render.Thousands(int64(all.Load())))
	})()
	owner := r.Cluster + "/" + r.Node
	disk, err := store.OpenReadOnly(dir, owner)
	damage = storeDamage(err)
	if damage != "" {
		disk, err = store.Salvage(dir, owner)
	}
	if err != nil {
		return stored, damage, err
	}
	stored, err = cluster.ReadStore(ctx, disk, id.Node(r.Node), func(n, total uint64) {
		done.Store(n)
		all.Store(total)
	})
	if damage != "" && ctx.Err() == nil && (err != nil || stored.State.Cluster() == "") {
		return stored, damage, cli.Failf(noSnapshotAdvice, "%s.", damage)
	}
	return stored, damage, errors.Join(err, disk.Close())
}

// formatRecoveryPreview describes which data a recovery of the node would preserve and which would be lost.
func formatRecoveryPreview(r datadir.Record, stored cluster.Remains, archived int64, now time.Time) string {
	s := stored.State
	newest := fsmtime.ToTime(s.Clock())
	var out strings.Builder
	fmt.Fprintf(&out, "The data of %s ends at entry %s of term %d, on %s (%s ago).\nIt has %s.\n",
		r.Name, render.Thousands(int64(stored.Index)), stored.Term, formatTimestamp(newest), render.Ago(max(now.Sub(newest), 0)), summarizeContents(s, archived))
	if author, place, at := lastMessage(s); author != "" {
		fmt.Fprintf(&out, "The last message in a room is by %s in %s, of %s.\n", author, place, formatTimestamp(at))
	}
	var others []string
	ahead, aheadIndex := "", stored.Index
	for _, m := range s.Members().Members() {
		if m.Role == member.Removed || m.ID == id.Node(r.Node) {
			continue
		}
		others = append(others, m.Name)
		if stored.Known[m.ID] > aheadIndex {
			ahead, aheadIndex = m.Name, stored.Known[m.ID]
		}
	}
	out.WriteString("What was accepted later is lost.")
	if ahead != "" {
		fmt.Fprintf(&out, " %s had entry %s at least: if its data directory is left, recover %s instead.", ahead, render.Thousands(int64(aheadIndex)), ahead)
	}
	if len(others) == 0 {
		fmt.Fprintf(&out, "\n\nThis makes %s a new cluster of one node. If this data directory is a copy, its original must stay stopped.\n", r.Name)
		return out.String()
	}
	fmt.Fprintf(&out, "\nIf other nodes are left, recover the one with the highest term. The entry decides only\nbetween equal terms.\n"+
		"\nThis makes %s a new cluster of one node. Do it only if the majority is permanently lost:\n"+
		"the old cluster cannot continue with this data directory, and %s can join the new one only\nwith an empty data directory.\n", r.Name, strings.Join(others, ", "))
	return out.String()
}

// lastMessage returns the author, the room and the time of the newest message across all rooms.
func lastMessage(s *fsm.State) (author, place string, at time.Time) {
	var newest id.Event
	for _, room := range s.Rooms().Rooms() {
		for _, m := range s.History().Last(room.Name, 1) {
			if m.ID.After(newest) {
				newest = m.ID
				author = m.Nick
				place = room.Name
				at = fsmtime.ToTime(m.Wall)
			}
		}
	}
	return author, place, at
}
