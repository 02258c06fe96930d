package recovery

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"
	"golang.org/x/crypto/ssh"

	"moniker/cluster"
	"moniker/cluster/archive"
	"moniker/cmd/moniker/backup"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/archivetext"
	"moniker/cmd/moniker/internal/clierror"
	"moniker/cmd/moniker/internal/config"
	"moniker/cmd/moniker/internal/lineage"
	"moniker/cmd/moniker/internal/nodekeys"
	"moniker/cmd/moniker/internal/stdio"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/member"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
)

// RestoreCommand returns the command `moniker restore`.
func RestoreCommand(s stdio.Streams) *cobra.Command {
	c := config.Config{Init: true}
	var from, check string
	cmd := cli.Command("restore", "make a new cluster from a backup, or check a backup", func(cmd *cobra.Command, _ []string) error {
		switch {
		case check != "" && from != "":
			return clierror.Usage("--check and --from exclude each other.", "--check FILE only reads a backup, and --from FILE restores it.")
		case check != "":
			return clierror.WithExitStatus(checkBackup(cmd.Context(), check, s))
		}
		if err := config.ReadEnvironment(cmd.Flags(), "from", "check"); err != nil {
			return err
		}
		return clierror.WithExitStatus(restore(cmd.Context(), c, from, s))
	})
	cmd.Long = "Make a new cluster of one node from a backup: moniker restore --dir DIR --from FILE\n" +
		"The folder must be empty. Start the node with `moniker serve` then, and let other nodes\n" +
		"join it. The node keeps its --name, which is this host's name by default. Its addresses are\n" +
		":2222 and HOST:7201 unless restore or serve is given others.\n\n" +
		"Users find the same server as before: its SSH host key, their names, rooms, messages and\n" +
		"settings. What was accepted after the backup is lost. Nodes of the old cluster can join\n" +
		"with an empty folder. Stop those that still run, because users would be on two clusters.\n\n" +
		"To see whether a backup is whole, and what it has: moniker restore --check FILE"
	flags := cmd.Flags()
	cli.PathVar(flags, &c.Dir, "dir", "empty folder for the data of the node")
	cli.PathVar(flags, &from, "from", "file with the backup, which may be compressed with gzip or zstd; -: standard input")
	cli.PathVar(flags, &check, "check", "only read the backup in this file and show what it has; it needs no other option")
	c.DefineOptions(flags, "name", "ssh", "peer", "advertise-peer", "advertise-ssh")
	cli.AllowEmpty(flags, "advertise-peer", "advertise-ssh")
	return cmd
}

// restore has checked the whole backup before anything in the folder counts.
func restore(ctx context.Context, c config.Config, from string, s stdio.Streams) error {
	given := c.ApplyOptions(folder.Record{})
	if host, err := os.Hostname(); err == nil {
		c = onHost(c, host, config.Getenv("MONIKER_PEERS") != "")
	}
	wrong := c.Validate()
	if from == "" {
		wrong = clierror.JoinUsage(wrong, clierror.Usage("--from is missing.", "To make a backup: moniker admin backup --to FILE\nThen here: --from FILE"))
	}
	if wrong != nil {
		return wrong
	}
	r, err := c.Merge(folder.Record{}, false)
	if err != nil {
		return err
	}
	if _, err := config.CheckPlaceholders(folder.Record{}, r); err != nil {
		return err
	}
	input := from
	if from == stdio.StdinPath {
		input = ""
	}
	if err := folder.CheckUser(c.Dir, "restore"+strings.TrimPrefix(config.CommandLine(c.Dir, given), "moniker serve")+" --from -", input); err != nil {
		return err
	}
	if err := folder.CheckEmpty(c.Dir); err != nil {
		return err
	}
	r.ArchiveOwner = "restored/" + rand.Text() // the cluster has no id yet
	target := &restoration{dir: c.Dir, record: r}
	defer target.close()
	b, err := readBackup(ctx, from, s, target.put)
	if err != nil {
		return err
	}
	if err := target.finish(b); err != nil {
		return err
	}
	warning := lossWarning(ctx, b)
	var cleared ages
	if err := beginEpoch(ctx, target.folder, epoch{
		record: r, state: b.State, sequel: cluster.SequelOf(b.State), host: hostKeysIn(b.Header), files: target.files, cleared: &cleared,
		command: lineage.Restored(b),
	}, s.Err); err != nil {
		return err
	}
	fmt.Fprintf(s.Out, "%sRestored the backup that %s made on %s: %s.\n", warning, safe.Line(b.Node), day(b.Made), contents(b.State, b.Messages))
	printHostKeys(s.Out, hostKeysIn(b.Header), "the backup")
	printBegun(s.Out, c.Dir, r)
	io.WriteString(s.Out, cleared.advice(c.Dir))
	return nil
}

// restoration writes the archive of a backup into the replacement of a folder. It holds the last batch back, so
// that a small backup is checked before the folder is touched.
type restoration struct {
	dir    string
	record folder.Record

	held          archival.Batch
	folder, files *folder.Folder // nil until the first write
	db            *archive.DB
}

func (r *restoration) put(b archival.Batch) error {
	if r.held.Len() > 0 {
		if err := r.write(archival.Coverage{}); err != nil {
			return clierror.WithExitStatus(err)
		}
	}
	r.held = b
	return nil
}

func (r *restoration) write(c archival.Coverage) error {
	if err := r.open(); err != nil {
		return err
	}
	if err := r.db.Write(r.held, c); err != nil {
		return cli.Failf("Nothing was restored. The archive needs several times the size of the backup.", "%s.", err)
	}
	return nil
}

func (r *restoration) open() (err error) {
	if r.db != nil {
		return nil
	}
	if r.folder, err = folder.Open(r.dir, folder.Node); err != nil {
		return err
	}
	if err := folder.CheckEmpty(r.dir); err != nil { // a node may have run there while the backup was read
		return err
	}
	if r.files, err = r.folder.Replacement(); err != nil {
		return err
	}
	r.db, err = OpenArchive(r.files, r.record, hclog.NewNullLogger())
	return err
}

// finish completes the archive of a backup that is whole.
func (r *restoration) finish(b backup.Contents) error {
	err := r.open()
	if err == nil && b.State.HasArchive() {
		if b.Coverage.Through == 0 {
			r.held, b.Coverage = archiveOfState(b.State)
		}
		err = r.write(b.Coverage)
	}
	if err != nil {
		return err
	}
	db := r.db
	r.db = nil
	return db.Close()
}

// archiveOfState returns the archive for a backup that has none. The operator has chosen to leave the older messages
// out, so they are lost and no gap. A whole backup can still fill them.
func archiveOfState(s *fsm.State) (b archival.Batch, c archival.Coverage) {
	version := archival.MadeUpVersion(s.Applied()) // newer than the rows of such a backup
	for _, l := range s.Logs() {
		for _, m := range l.Messages {
			version.Sub++
			b.Rows = append(b.Rows, archival.Row{Place: l.Place, Version: version, Message: m})
		}
	}
	return b, archival.Coverage{Through: s.Applied(), Lost: archival.Ranges{{Through: s.Applied()}}}
}

// close deletes the replacement, unless it counts by now.
func (r *restoration) close() {
	if r.db != nil {
		r.db.Close()
	}
	if r.files != nil {
		os.RemoveAll(r.files.Dir())
	}
	if r.folder != nil {
		r.folder.Close()
	}
}

// lossWarning returns the lines about the messages that a backup lacks, if it does.
func lossWarning(ctx context.Context, b backup.Contents) string {
	const fillLater = "The running node can take them from an earlier backup: moniker admin archive fill --from FILE\n"
	switch {
	case !b.State.HasArchive():
		return ""
	case b.Coverage.Through == 0:
		return "The backup was made without the archive. It has only the newest messages of each room and\nconversation. The others count as lost.\n" + fillLater
	case len(b.Coverage.Lacks()) == 0 && len(b.Coverage.Lost) > 0:
		return "Its cluster had lost messages before the backup was made.\n" + fillLater
	}
	return gapWarning(ctx, nil, b.Coverage, "the backup")
}

// onHost returns c with the defaults of restore. The addresses matter only until serve is given others. If the node
// will start with --peers, it finds its address in that list, so --peer need not have a host.
func onHost(c config.Config, host string, withPeers bool) config.Config {
	c.Name = cmp.Or(c.Name, config.NodeName(host))
	c.Peer = cmp.Or(c.Peer, net.JoinHostPort(host, "7201"))
	if listens, port, err := net.SplitHostPort(c.Peer); err == nil && config.IsWildcard(listens) && withPeers {
		c.AdvertisePeer = cmp.Or(c.AdvertisePeer, net.JoinHostPort(host, port))
	}
	return c
}

// readBackup reads and checks all of a backup. put gets its archive, and may be nil. Its error must be a cli.Error.
func readBackup(ctx context.Context, from string, s stdio.Streams, put func(archival.Batch) error) (b backup.Contents, err error) {
	file, err := stdio.Open(ctx, s, from)
	if err != nil {
		do := ""
		if errors.Is(err, fs.ErrPermission) {
			do = "Let root read it, and give - as the file: sudo cat " + cli.QuoteArg(from) + " | ..."
		}
		return b, cli.Failf(do, "cannot read %s: %s.", stdio.InputName(from), cli.Reason(err))
	}
	defer file.Close()
	in := stdio.NewContextReader(ctx, file)
	stop := cli.ProgressContext(ctx, s.Err, func() string { return fmt.Sprintf("reading the backup: %s so far", archivetext.Size(in.Count())) })
	b, err = backup.ReadAll(in, put)
	stop()
	switch {
	case ctx.Err() != nil:
		return b, cli.Failf("Nothing was changed.", "interrupted.")
	case errors.As(err, new(*cli.Error)):
		return b, err
	case errors.As(err, new(backup.NewerError)):
		return b, cli.Failf("Nothing was changed. Install that release, or a later one.", "%s cannot be restored: %s.", stdio.InputName(from), safe.Line(err.Error()))
	case err != nil:
		return b, cli.Failf("Nothing was changed.", "%s cannot be restored: %s.", stdio.InputName(from), cli.Reason(err))
	}
	if _, err := nodekeys.ParseHostKeys(hostKeysIn(b.Header)); err != nil {
		return b, cli.Failf("Nothing was changed.", "%s cannot be restored: its SSH host key cannot be read: %s.", stdio.InputName(from), err)
	}
	return b, nil
}

func hostKeysIn(h backup.Header) cluster.HostKeys {
	return cluster.HostKeys{Now: h.HostKey, Next: h.NextHostKey}
}

// checkBackup reads a backup as restore does, and prints what it has.
func checkBackup(ctx context.Context, from string, s stdio.Streams) error {
	b, err := readBackup(ctx, from, s, nil)
	if err != nil {
		return err
	}
	h, state := b.Header, b.State
	var nodes []string
	for _, m := range state.Members().Members() {
		if m.Role != member.Removed {
			nodes = append(nodes, m.Name)
		}
	}
	slices.Sort(nodes)
	var out strings.Builder
	row := func(label, format string, args ...any) {
		fmt.Fprintf(&out, "%-14s %s\n", label, safe.Line(fmt.Sprintf(format, args...)))
	}
	out.WriteString("The backup is whole, and this release can restore it.\n" + lossWarning(ctx, b))
	row("made", "%s (%s ago) by %s, release %s", day(h.Made), render.Ago(max(time.Since(h.Made), 0)), h.Node, h.Release)
	row("cluster id", "%s", state.Cluster())
	row("nodes", "%s", strings.Join(nodes, ", "))
	row("feature level", "%d", state.Level())
	row("contents", "%s", contents(state, b.Messages))
	signers, _ := nodekeys.ParseHostKeys(hostKeysIn(h)) // readBackup has checked them
	for i, signer := range signers {
		row([]string{"host key", "next host key"}[i], "%s", ssh.FingerprintSHA256(signer.PublicKey()))
	}
	for _, args := range agesOf(state) {
		row("restore clears", "%s", args)
	}
	if _, err := io.WriteString(s.Out, out.String()); err != nil {
		return cli.Failf("", "cannot write to standard output: %s.", cli.Reason(err))
	}
	return nil
}
