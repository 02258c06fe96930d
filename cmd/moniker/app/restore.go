package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/crypto/ssh"

	"moniker/cluster"
	"moniker/cmd/moniker/backup"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/fsm"
	"moniker/fsm/member"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
)

func restoreCommand(s Streams) *cobra.Command {
	c := Config{Init: true}
	var from, check string
	cmd := cli.Command("restore", "make a new cluster from a backup, or check a backup", func(cmd *cobra.Command, _ []string) error {
		switch {
		case check != "" && from != "":
			return usageError("--check and --from exclude each other.", "--check FILE only reads a backup, and --from FILE restores it.")
		case check != "":
			return withExitStatus(checkBackup(cmd.Context(), check, s))
		}
		if err := readEnvironment(cmd.Flags(), "from", "check"); err != nil {
			return err
		}
		return withExitStatus(restore(cmd.Context(), c, from, s))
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
	c.defineOptions(flags, "name", "ssh", "peer", "advertise-peer", "advertise-ssh")
	cli.AllowEmpty(flags, "advertise-peer", "advertise-ssh")
	return cmd
}

// restore reads the whole backup before it touches the folder.
func restore(ctx context.Context, c Config, from string, s Streams) error {
	given := c.applyOptions(folder.Record{})
	if host, err := os.Hostname(); err == nil {
		c = onHost(c, host, variable("MONIKER_PEERS") != "")
	}
	if err := c.Validate(); err != nil {
		return err
	}
	if from == "" {
		return usageError("--from is missing.", "To make a backup: moniker admin backup --to FILE\nThen here: --from FILE")
	}
	r, err := c.merge(folder.Record{}, false)
	if err != nil {
		return err
	}
	input := from
	if from == stdin {
		input = ""
	}
	if err := folder.CheckUser(c.Dir, "restore"+strings.TrimPrefix(commandLine(c.Dir, given), "moniker serve")+" --from -", input); err != nil {
		return err
	}
	if err := folder.CheckEmpty(c.Dir); err != nil {
		return err
	}
	h, state, err := readBackup(ctx, from, s)
	if err != nil {
		return err
	}
	f, err := folder.Open(c.Dir, folder.Node)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := folder.CheckEmpty(c.Dir); err != nil { // a node may have run there while the backup was read
		return err
	}
	command := fmt.Sprintf("restore (cluster %s as of %s)", state.Cluster(), h.Made.UTC().Format(time.RFC3339))
	if err := beginEpoch(f, r, state, hostKeysIn(h), command, s.Err); err != nil {
		return err
	}
	fmt.Fprintf(s.Out, "Restored the backup that %s made on %s: %s.\n", safe.Line(h.Node), day(h.Made), contents(state))
	printHostKeys(s.Out, hostKeysIn(h), "the backup")
	printBegun(s.Out, c.Dir, r)
	return nil
}

// onHost returns c with the defaults of restore. The addresses matter only until serve is given others. If the node
// will start with --peers, it finds its address in that list, so --peer need not have a host.
func onHost(c Config, host string, withPeers bool) Config {
	name, _, _ := strings.Cut(host, ".")
	c.Name, c.SSH, c.Peer = cmp.Or(c.Name, name), cmp.Or(c.SSH, defaultSSH), cmp.Or(c.Peer, net.JoinHostPort(host, "7201"))
	if listens, port, err := net.SplitHostPort(c.Peer); err == nil && isWildcard(listens) && withPeers {
		c.AdvertisePeer = cmp.Or(c.AdvertisePeer, net.JoinHostPort(host, port))
	}
	return c
}

// readBackup reads and checks all of a backup.
func readBackup(ctx context.Context, from string, s Streams) (h backup.Header, state *fsm.State, err error) {
	file, err := s.open(ctx, from)
	if err != nil {
		do := ""
		if errors.Is(err, fs.ErrPermission) {
			do = "Let root read it, and give - as the file: sudo cat " + cli.QuoteArg(from) + " | ..."
		}
		return h, nil, cli.Failf(do, "cannot read %s: %s.", inputName(from), reason(err))
	}
	defer file.Close()
	in := &countedFile{Reader: file, ctx: ctx}
	stop := cli.Progress(s.Err, func() string { return fmt.Sprintf("reading the backup: %s so far", megabytes(in.read.Load())) })
	h, state, err = backup.Read(in)
	stop()
	switch {
	case ctx.Err() != nil:
		return h, nil, cli.Failf("Nothing was changed.", "interrupted.")
	case errors.As(err, new(backup.NewerError)):
		return h, nil, cli.Failf("Nothing was changed. Install that release, or a later one.", "%s cannot be restored: %s.", inputName(from), safe.Line(err.Error()))
	case err != nil:
		return h, nil, cli.Failf("Nothing was changed.", "%s cannot be restored: %s.", inputName(from), reason(err))
	}
	if _, err := parseHostKeys(hostKeysIn(h)); err != nil {
		return h, nil, cli.Failf("Nothing was changed.", "%s cannot be restored: its SSH host key cannot be read: %s.", inputName(from), err)
	}
	return h, state, nil
}

func hostKeysIn(h backup.Header) cluster.HostKeys {
	return cluster.HostKeys{Now: h.HostKey, Next: h.NextHostKey}
}

// checkBackup reads a backup as restore does, and prints what it has.
func checkBackup(ctx context.Context, from string, s Streams) error {
	h, state, err := readBackup(ctx, from, s)
	if err != nil {
		return err
	}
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
	out.WriteString("The backup is whole, and this release can restore it.\n")
	row("made", "%s (%s ago) by %s, release %s", day(h.Made), render.Ago(max(time.Since(h.Made), 0)), h.Node, h.Release)
	row("cluster id", "%s", state.Cluster())
	row("nodes", "%s", strings.Join(nodes, ", "))
	row("feature level", "%d", state.Level())
	row("contents", "%s", contents(state))
	signers, _ := parseHostKeys(hostKeysIn(h)) // readBackup has checked them
	for i, signer := range signers {
		row([]string{"host key", "next host key"}[i], "%s", ssh.FingerprintSHA256(signer.PublicKey()))
	}
	if _, err := io.WriteString(s.Out, out.String()); err != nil {
		return cli.Failf("", "cannot write to standard output: %s.", reason(err))
	}
	return nil
}

func megabytes(n int64) string { return fmt.Sprintf("%.1f MB", float64(n)/1e6) }
