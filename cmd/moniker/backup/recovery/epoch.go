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
	"moniker/cmd/moniker/cli/accesstext"
	"moniker/cmd/moniker/cli/archivetext"
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/datadir"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/audit"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/render"
	"moniker/sshfront/text/safe"
	"moniker/transport"
)

// epochData holds the initial data of a new cluster.
type epochData struct {
	record   datadir.Record // the node record; its ArchiveOwner field must match the archive in the data directory or staging directory
	state    *fsm.State
	pending  cluster.Sequel // changes that bring the archive up to date with the state
	hostKeys cluster.HostKeys
	command  string             // the command to record in the audit log
	staging  *datadir.Directory // staging directory for the new files; nil if not created yet
	cleared  *retentionCommands // if not nil, the state is outdated: its retention periods are cleared and saved here
	erased   archival.Batch     // deletions and erasures in the archive that are newer than the state
}

// beginEpoch makes the node in f the only member of a new cluster, which inherits the state and SSH host keys of an
// old cluster. The new cluster has its own CA, so it rejects the old cluster's nodes. The new files are verified by
// reading them back, and then replace the old files atomically. Gaps in the archive remain until an operator
// backfills them or accepts the loss. Logins to a closed server are suspended, because even the last survivor of a
// cluster may have missed the removal of a key.
func beginEpoch(ctx context.Context, f *datadir.Directory, e epochData, errs io.Writer) error {
	began := time.Now()
	r := e.record
	state := e.state
	host := e.hostKeys
	defer cli.ProgressContext(ctx, errs, func() string { return "writing the new cluster: " + render.Ago(time.Since(began)) + " so far" })()
	signers, err := datadir.ParseHostKeys(host)
	if err != nil {
		return cli.Failf("", "the SSH host key cannot be read: %s.", err)
	}
	keys := datadir.Keys{Host: signers[0], HostPEM: host.Now, NextPEM: host.Next, Version: host.Version}
	if len(host.Next) > 0 {
		keys.Version = max(keys.Version, 1) // give the host keys a non-zero version, because joining nodes do not fetch unversioned keys
	}
	if keys.Node, err = transport.NewNodeKey(rand.Reader); err != nil {
		return err
	}
	r.Node = keys.Node.ID()
	keys.Members = []id.Node{id.Node(r.Node)} // replaces the list of the old cluster, which may be damaged
	r.Initialised = true
	r.Level = state.Level()
	if r, keys, err = datadir.GenerateClusterKeys(r, keys); err != nil {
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
		e.cleared.captureAndClear(state)
	}
	state.SuspendLogins()
	state.RecordAuditEntry(newLocalAuditEntry(e.command, r.Name, began))
	e.pending.Extend(changes, state)
	if e.staging == nil {
		if e.staging, err = f.Replacement(); err != nil {
			return err
		}
	}
	if state.HasArchive() {
		err = writePendingChanges(e.staging, e.pending)
	} else {
		r.ArchiveOwner = ""
	}
	if err == nil {
		err = writeEpoch(e.staging, r, keys, state)
	}
	if err != nil {
		os.RemoveAll(e.staging.Dir()) // if this fails, the next process deletes the staging directory
		return err
	}
	if err := f.Replace(e.staging); err != nil {
		return err
	}
	db, err := OpenArchive(f, r, hclog.NewNullLogger())
	if err != nil {
		return cli.Failf("The new cluster exists. Remove the cause and start the node, which tries again.", "%s.", err)
	}
	return db.Close()
}

// newLocalAuditEntry returns the audit entry for a command that this process ran successfully.
func newLocalAuditEntry(command, node string, began time.Time) audit.Entry {
	line := func(text string, limit int) string {
		text = safe.Line(text)
		return strings.ToValidUTF8(text[:min(len(text), limit)], "")
	}
	a := audit.Entry{Wall: fsmtime.FromTime(began), UID: uint32(os.Geteuid()), Node: node, Command: line(command, audit.MaxCommand), Ended: true}
	if u, err := user.Current(); err == nil {
		a.Name = line(u.Username, audit.MaxName)
	}
	return a
}

// writeEpoch writes the files of a new cluster, and verifies them by reading them back as a starting node would.
func writeEpoch(files *datadir.Directory, r datadir.Record, keys datadir.Keys, state *fsm.State) error {
	if err := cluster.WriteStore(files.Dir(), state); err != nil {
		return err
	}
	if err := files.SetKeys(keys); err != nil {
		return err
	}
	if err := files.SetRecord(r); err != nil {
		return err
	}
	r, _, err := datadir.ReadRecord(files.Dir())
	if err != nil {
		return err
	}
	if keys, err = files.Keys(); err != nil {
		return err
	}
	return keys.Credentials(r.Cluster).Validate()
}

// printHostKeys prints the fingerprints of the SSH host keys that a restored or recovered cluster will use, so that
// the operator can check that the keys are not outdated. The source argument names the node or backup that the keys
// came from.
func printHostKeys(out io.Writer, host cluster.HostKeys, source string) {
	signers, err := datadir.ParseHostKeys(host)
	if err != nil {
		return // beginEpoch reports this error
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

// gapWarning returns a warning if an archive has missing or corrupt messages, and "" otherwise. A restored or
// recovered cluster has no peer from which to backfill such messages. The owner argument names the node or backup
// that the archive belongs to.
func gapWarning(ctx context.Context, a archivetext.Archive, c archival.Coverage, owner string) (lines string) {
	if len(c.Gaps) > 0 {
		lines = fmt.Sprintf("The archive of %s lacks messages %s.\nThat gap stays, and hides older messages, until you fill it or accept the loss on the running node.\n"+
			"Text that was edited, deleted or erased during the lost period may come back.\n", owner, archivetext.FormatPeriods(ctx, a, c.Gaps))
	}
	if len(c.Holes) > 0 {
		lines += fmt.Sprintf("The archive of %s lacks damaged messages %s.\n", owner, archivetext.FormatPeriods(ctx, a, c.Holes))
	}
	if lines == "" {
		return ""
	}
	return lines + archivetext.MissingMessagesHint + "\n"
}

// printNextSteps prints how to start the node and add members after beginEpoch.
func printNextSteps(out io.Writer, dir string, r datadir.Record) {
	arg := cli.QuoteArg(dir)
	fmt.Fprintf(out, "APPLIED in `admin status` jumps to about 16 digits, so that no event id is given out twice.\n"+
		"%s is a cluster of its own now. Start its service as usual, or:\n  moniker serve --dir %s\n"+
		"Other nodes join with an empty data directory: by --peers and --secret, or with a join token:\n  moniker admin --dir %s token create\n", r.Name, arg, arg)
}

// printAccessAdvice says if the node in dir admits nobody or any key. The second matters too, because a server may
// have been closed only after its data was saved. It names the operators in both cases.
func printAccessAdvice(out io.Writer, dir string, s *fsm.State) {
	fmt.Fprintln(out, strings.Join(accesstext.NewEpoch(s, "moniker admin --dir "+cli.QuoteArg(dir)), "\n  "))
}

// summarizeContents returns a summary such as "57 names, 1 room, 4,312 messages", given a state and the number of
// archived messages.
func summarizeContents(s *fsm.State, archived int64) string {
	names, _ := s.Lease().Counts()
	return render.Plural(names, "name") + ", " + render.Plural(len(s.Rooms().Rooms()), "room") + ", " + render.Plural(max(s.History().Len(), int(archived)), "message")
}

func formatTimestamp(t time.Time) string { return t.UTC().Format("2 Jan 2006 15:04:05 UTC") }
