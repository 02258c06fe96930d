package recovery

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"os/user"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/crypto/ssh"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/archivetext"
	"moniker/cmd/moniker/internal/config"
	"moniker/cmd/moniker/internal/nodekeys"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/audit"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
	"moniker/transport"
)

// epoch holds the first data of a new cluster.
type epoch struct {
	record  folder.Record // with the ArchiveOwner of the archive that is in the folder, or in files
	state   *fsm.State
	sequel  cluster.Sequel // what that archive lacks for the state
	host    cluster.HostKeys
	command string         // for `admin audit`
	files   *folder.Folder // the replacement, if it is begun
	cleared *ages          // gets the ages of an old state; nil: the ages stay
	erased  archival.Batch // what the archive has deleted or erased after the state
}

// beginEpoch makes the node of a folder the only one of a new cluster, which continues with the
// state of an old one and has its SSH host keys. The nodes of the old cluster are strangers to
// it, because it has another CA. The folder has the old files or the new ones, whenever this
// is interrupted. The new ones are read back before they count. Gaps of the archive stay gaps,
// until an operator fills them or accepts the loss.
func beginEpoch(ctx context.Context, f *folder.Folder, e epoch, errs io.Writer) error {
	began := time.Now()
	r := e.record
	state := e.state
	host := e.host
	defer cli.ProgressContext(ctx, errs, func() string { return "writing the new cluster: " + render.Ago(time.Since(began)) + " so far" })()
	signers, err := nodekeys.ParseHostKeys(host)
	if err != nil {
		return cli.Failf("", "the SSH host key cannot be read: %s.", err)
	}
	keys := folder.Keys{Host: signers[0], HostPEM: host.Now, NextPEM: host.Next, Version: host.Version}
	if len(host.Next) > 0 {
		keys.Version = max(keys.Version, 1) // nodes that join fetch only keys that have a version
	}
	if keys.Node, err = transport.NewNodeKey(rand.Reader); err != nil {
		return err
	}
	r.Node = keys.Node.ID()
	r.Initialised = true
	r.Level = state.Level()
	if r, keys, err = nodekeys.NewCluster(r, keys); err != nil {
		return err
	}
	changes, err := state.NextEpoch(r.Cluster, member.Member{
		ID: id.Node(r.Node), Name: r.Name, Peer: config.PeerAddress(r), SSH: config.SSHAddress(r), Wall: fsmtime.FromTime(time.Now()),
	})
	if err != nil {
		return err
	}
	if e.erased.Len() > 0 {
		state.RepeatErasures(e.erased)
	}
	if e.cleared != nil {
		e.cleared.takeFrom(state)
	}
	state.RecordAct(localAct(e.command, r.Name, began))
	e.sequel.Extend(changes, state)
	if e.files == nil {
		if e.files, err = f.Replacement(); err != nil {
			return err
		}
	}
	if state.HasArchive() {
		err = writeSequel(e.files, e.sequel)
	} else {
		r.ArchiveOwner = ""
	}
	if err == nil {
		err = writeEpoch(e.files, r, keys, state)
	}
	if err != nil {
		os.RemoveAll(e.files.Dir()) // if this fails, the next process deletes it
		return err
	}
	if err := f.Replace(e.files); err != nil {
		return err
	}
	db, err := OpenArchive(f, r, hclog.NewNullLogger())
	if err != nil {
		return cli.Failf("The new cluster exists. Remove the cause and start the node, which tries again.", "%s.", err)
	}
	return db.Close()
}

// localAct returns the line of the audit for a command of this process that has succeeded.
func localAct(command, node string, began time.Time) audit.Act {
	line := func(text string, limit int) string {
		text = safe.Line(text)
		return strings.ToValidUTF8(text[:min(len(text), limit)], "")
	}
	a := audit.Act{Wall: fsmtime.FromTime(began), UID: uint32(os.Geteuid()), Node: node, Command: line(command, audit.MaxCommand), Ended: true}
	if u, err := user.Current(); err == nil {
		a.Name = line(u.Username, audit.MaxName)
	}
	return a
}

// writeEpoch writes the files of a new cluster, and reads them as the start of a node does.
func writeEpoch(files *folder.Folder, r folder.Record, keys folder.Keys, state *fsm.State) error {
	if err := cluster.WriteStore(files.Dir(), state); err != nil {
		return err
	}
	if err := files.SetKeys(keys); err != nil {
		return err
	}
	if err := files.SetRecord(r); err != nil {
		return err
	}
	r, _, err := folder.ReadRecord(files.Dir())
	if err != nil {
		return err
	}
	if keys, err = files.Keys(); err != nil {
		return err
	}
	return keys.Credentials(r.Cluster).Validate()
}

// printHostKeys shows the SSH host keys of a new epoch, because only the operator can know whether they
// are the newest. source is where they are from.
func printHostKeys(out io.Writer, host cluster.HostKeys, source string) {
	signers, err := nodekeys.ParseHostKeys(host)
	if err != nil {
		return // beginEpoch reports it
	}
	fmt.Fprintf(out, "The SSH host key is %s", ssh.FingerprintSHA256(signers[0].PublicKey()))
	if len(signers) > 1 {
		fmt.Fprintf(out, ",\nand the next one is %s.\n", ssh.FingerprintSHA256(signers[1].PublicKey()))
	} else {
		fmt.Fprint(out, ", and there is no next one.\n")
	}
	fmt.Fprintf(out, "A rotation that %s does not have is lost. If it had retired this key, users are\n"+
		"warned of a changed key, and you should rotate again: moniker admin hostkey rotate\n", source)
}

// gapWarning returns the lines about the gaps and holes of an archive, which no node can fill in a new epoch. whose
// names it.
func gapWarning(ctx context.Context, a archivetext.Archive, c archival.Coverage, whose string) (lines string) {
	if len(c.Gaps) > 0 {
		lines = fmt.Sprintf("The archive of %s lacks messages %s.\nThat gap stays, and hides older messages, until you fill it or accept the loss on the running node.\n"+
			"Text that was deleted or erased in a lost time may come back.\n", whose, archivetext.When(ctx, a, c.Gaps))
	}
	if len(c.Holes) > 0 {
		lines += fmt.Sprintf("The archive of %s lacks damaged messages %s.\n", whose, archivetext.When(ctx, a, c.Holes))
	}
	if lines == "" {
		return ""
	}
	return lines + archivetext.WaysOut + "\n"
}

// printBegun prints how to continue with a folder after beginEpoch.
func printBegun(out io.Writer, dir string, r folder.Record) {
	arg := cli.QuoteArg(dir)
	fmt.Fprintf(out, "APPLIED in `admin status` jumps to about 16 digits, so that no event id is given out twice.\n"+
		"%s is a cluster of its own now. Start its service as usual, or:\n  moniker serve --dir %s\n"+
		"Other nodes join with an empty folder: by --peers and --secret, or with a token:\n  moniker admin --dir %s token create\n", r.Name, arg, arg)
}

// contents says what a state has with an archive of so many messages: "57 names, 1 room, 4,312 messages".
func contents(s *fsm.State, archived int64) string {
	names, _ := s.Lease().Counts()
	return render.Plural(names, "name") + ", " + render.Plural(len(s.Rooms().Rooms()), "room") + ", " + render.Plural(max(s.History().Len(), int(archived)), "message")
}

func day(t time.Time) string { return t.UTC().Format("2 Jan 2006 15:04:05 UTC") }
