package admin

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"moniker/cluster"
	"moniker/cmd/moniker/backup"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/sshfront"
)

// Node is the interface to the cluster node on which an admin command runs.
type Node interface {
	// View calls f with the state while holding a read lock. f must return quickly and copy any data that it needs
	// later.
	View(f func(*fsm.State))
	// Read is a read barrier. It blocks until the local state includes every write that was acknowledged before the
	// call.
	Read(ctx context.Context) error
	// Propose replicates c and returns the state machine's answer, or an error from package cluster.
	Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error)
}

// Cluster provides the status and the operations that involve all nodes.
type Cluster interface {
	// Status queries all nodes for their status. It takes at most about 1 s.
	Status(ctx context.Context) cluster.Status
	// Lead transfers leadership to target. It returns nil once target is the leader, or an error from package
	// cluster.
	Lead(ctx context.Context, target id.Node) error
	// AwaitNoVote waits until Raft no longer counts the vote of a removed or demoted node. It returns ctx's error if
	// ctx ends first.
	AwaitNoVote(ctx context.Context, node id.Node) error
	// RaiseLevel returns nil once the cluster has reached the given feature level, or an error from package cluster.
	RaiseLevel(ctx context.Context, level uint64, by id.Identity) error
	// HostKeys returns the SSH host keys.
	HostKeys() cluster.HostKeys
	// SetHostKeys replaces the SSH host keys on all nodes. It returns the names of the nodes that it cannot reach
	// before ctx ends.
	SetHostKeys(ctx context.Context, keys cluster.HostKeys) (missing []string, err error)
	// RotateCA gives the cluster a new CA. It returns the CA's fingerprint and the names of the nodes that it cannot
	// reach before ctx ends.
	RotateCA(ctx context.Context) (fingerprint string, missing []string, err error)
}

// Feed provides the events that the node has applied, in order. It retains a bounded number of events.
type Feed interface {
	// Head returns the cursor after the newest event.
	Head() uint64
	// Next returns up to limit events after the given cursor, and the cursor for the next call. The caller must not
	// modify the events. skipped is the number of events that were already discarded.
	Next(after uint64, limit int) (events []turn.Event, next uint64, skipped int)
	// Watch calls wake when there are new events. wake must not block.
	Watch(wake func()) (stop func())
}

// Archive is the node's on-disk store of all messages. Its methods read a file, so they must not be called inside
// View. They return archival.ErrNone until the node has an archive, and archival.ErrIncomplete while the archive has a gap.
type Archive interface {
	// Select returns a page of rows. The rows reflect every change that was visible through View before the call.
	Select(context.Context, archival.Query) (archival.Page, error)
	// Places returns the archive's usage for each place. It returns archival.ErrPurging while the counts would still
	// include erased rows.
	Places(context.Context) ([]archival.Usage, error)
}

type noArchive struct{}

func (noArchive) Select(context.Context, archival.Query) (archival.Page, error) {
	return archival.Page{}, archival.ErrNone
}

func (noArchive) Places(context.Context) ([]archival.Usage, error) { return nil, archival.ErrNone }

// Config configures New.
type Config struct {
	Self     string               // this node's name
	Age      func() time.Duration // time since this node's state was last known to be current
	Feed     Feed
	Archive  Archive               // nil if the node has no archive
	Stored   Archive               // archive that is used to count messages; it stays readable while the disk is full. Defaults to the Archive field.
	Secret   string                // fingerprint of this node's shared secret, if it has one
	PushURL  string                // this node's ntfy server; may be empty
	Backup   func(io.Writer) error // writes a backup of this node's applied state, without the archive
	Stopping <-chan struct{}       // closed when the node is about to stop; may be nil
	Logger   hclog.Logger          // logs each command that may have changed something; may be nil
	Resolver Resolver              // resolves the nodes' names for `card`; defaults to net.DefaultResolver

	// CaughtUp is closed when the node first catches up after starting. Until then the node's state may lack all entries
	// after its last snapshot, and Age is meaningless. A nil channel means that the node has caught up.
	CaughtUp <-chan struct{}

	// BackupAll writes a backup that includes the archive. While the archive is backfilling, it writes nothing and
	// returns archival.ErrIncomplete. If BackupAll is nil, Backup is used.
	BackupAll func(context.Context, io.Writer) error

	// BackupEnded is called when a backup finishes, with true if the backup succeeded. It is not called for backups
	// that use --stale or --without-archive. It may be nil.
	BackupEnded func(good bool)

	// FetchHostKeys fetches the cluster's newest SSH host keys, so that Cluster.HostKeys returns them. Its errors
	// come from package cluster. If FetchHostKeys is nil, this node's keys are assumed to be the newest.
	FetchHostKeys func(context.Context) error

	Repairer  Repairer                     // if nil, the `archive` commands fail
	Spool     func() (backup.Spool, error) // creates a temporary file; required if Repairer is set
	Ancestors func() []string              // returns the audit entries of past restores and recoveries, which the audit log may have dropped; required if Repairer is set
}

// Validate returns an error if a required field is missing.
func (c Config) Validate() error {
	if c.Self == "" || c.Age == nil || c.Feed == nil || c.Backup == nil {
		return errors.New("admin config: Self, Age, Feed or Backup is missing")
	}
	if c.Repairer != nil && (c.Spool == nil || c.Ancestors == nil) {
		return errors.New("admin config: Repairer needs Spool and Ancestors")
	}
	return nil
}

// Commands runs admin commands on a node. It is safe for concurrent use.
type Commands struct {
	node    Node
	cluster Cluster
	config  Config
	watches chan struct{} // semaphore with one element per running watch
}

// New returns the commands of a node. It panics if config is not valid.
func New(node Node, clusterAPI Cluster, config Config) *Commands {
	if err := config.Validate(); err != nil {
		panic(err)
	}
	if config.Logger == nil {
		config.Logger = hclog.NewNullLogger()
	}
	if config.Resolver == nil {
		config.Resolver = net.DefaultResolver
	}
	if config.Archive == nil {
		config.Archive = noArchive{}
	}
	if config.Stored == nil {
		config.Stored = config.Archive
	}
	return &Commands{node, clusterAPI, config, make(chan struct{}, maxWatches)}
}

// Run runs an admin command and returns its exit status. The caller, r.Who, must be an operator.
func (c *Commands) Run(ctx context.Context, r sshfront.AdminRequest) (exit int) {
	return cli.Print(r.Stderr, (&call{AdminRequest: r, Commands: c}).run(ctx))
}

// RunLocal runs an admin command that came through the local socket, which only the node's OS user can open. If the
// node shuts down during `admin watch`, RunLocal first invokes the stopping callback, and then reports the shutdown
// on Stderr.
func (c *Commands) RunLocal(ctx context.Context, r sshfront.AdminRequest, stopping func(node string)) (exit int) {
	return cli.Print(r.Stderr, (&call{AdminRequest: r, Commands: c, local: true, stopping: stopping}).run(ctx))
}

// Help prints the help text that r asks for and returns the exit status. It does not need a running node.
func Help(ctx context.Context, r sshfront.AdminRequest) int {
	c := &call{AdminRequest: r, localHelp: true}
	return cli.Print(r.Stderr, c.run(ctx))
}

// call holds the request, global flags and audit entry of one admin command invocation.
type call struct {
	sshfront.AdminRequest
	*Commands
	local     bool
	localHelp bool              // the help text includes --dir, which only the local client supports
	stopping  func(node string) // called if a watch ends because the node is shutting down; may be nil

	output string
	json   bool
	stale  bool
	yes    bool
	audit  auditEntry

	staleOnNode string // if not empty, this call may not use --stale, and the operator must run this command on the node

	onOldData  oldDataRule
	sawOldData bool // the state was below fsm.Oldest when the command last read it
}

func (c *call) run(ctx context.Context) error {
	root := c.rootCommand()
	root.SetOut(c.Stdout)
	root.SetErr(c.Stderr)
	root.SetIn(c.stdin())
	args := escapeKeyDashes(c.Args)
	cli.Warn(c.Stderr, cli.Overridden(root, args)...)
	err := cli.Execute(ctx, root, args)
	c.noteOldData(err)
	c.endAudit(ctx, err)
	if err == nil && c.Changed != nil && Changes(c.Args) {
		c.Changed()
	}
	return err
}

// Tree returns the full command tree, from which the manual pages are generated.
func Tree() *cobra.Command { return (&call{localHelp: true}).rootCommand() }

// rootCommand builds the command tree. To add a command, define it in the file for its subject and list it here.
func (c *call) rootCommand() *cobra.Command {
	root := cli.Group("admin", "inspect and change the cluster")
	root.Example = `  moniker admin status              # on a node's machine
  moniker admin nick list --json    # for a script
  ssh -p 2222 chat1 admin status    # from anywhere, with an operator's key`
	cli.AddSection(root, "Common commands", c.statusCommand(), c.nickCommand(), c.teamCommand(), c.cardCommand(), c.settingCommand(), c.backupCommand())
	cli.AddSection(root, "User commands", c.sessionCommand(), c.banCommand(), c.muteCommand(), c.keyCommand(), c.operatorCommand(),
		c.allowCommand(), c.botCommand(), c.watchCommand())
	cli.AddSection(root, "Room commands", c.roomCommand(), c.messageCommand(), c.motdCommand())
	cli.AddSection(root, "Cluster commands", c.nodeCommand(), c.upgradeCommand(), c.tokenCommand(), c.hostKeyCommand(), c.caCommand())
	cli.AddSection(root, "Data commands", c.auditCommand(), c.personCommand(), c.archiveCommand())
	addExamples(root, "")
	root.Annotations = map[string]string{cobra.CommandDisplayNameAnnotation: "moniker admin"}
	root.SilenceErrors, root.SilenceUsage = true, true
	root.CompletionOptions.DisableDefaultCmd = true
	root.SetHelpCommand(cli.HelpCommand())
	root.SetHelpFunc(cli.PrintHelp)
	root.SetFlagErrorFunc(cli.FlagError)
	flags := root.PersistentFlags()
	flags.StringVarP(&c.output, "output", "o", "table", "output format: table or json")
	flags.BoolVar(&c.json, "json", false, "same as -o json")
	flags.BoolVar(&c.stale, "stale", false, "read this node's own copy, which may be out of date; works without a majority")
	if c.localHelp {
		flags.String("dir", "", "data directory of the node or demo (default: MONIKER_DIR, or the first of these with a running node: ./moniker-demo, /var/lib/moniker, the directory of serve --init)")
	}
	root.PersistentPreRunE = func(cmd *cobra.Command, args []string) error {
		c.audit = newAuditEntry(cmd, args)
		c.onOldData = oldDataRuleOf(cmd)
		if err := c.restrictStale(cmd); err != nil {
			return err
		}
		return c.resolveOutputFormat(cmd)
	}
	return root
}

// commandName returns the words that select cmd, such as "ban add".
func commandName(cmd *cobra.Command) string {
	return strings.TrimPrefix(cmd.CommandPath(), cmd.Root().CommandPath()+" ")
}

// These constants are keys in cobra.Command.Annotations.
const (
	annotationReadOnly     = "query"   // the command changes nothing
	annotationStreaming    = "endless" // the command runs until the caller stops it
	annotationFileOutput   = "file"    // the command's output is a file, not text
	annotationExport       = "export"  // the command writes users' messages, and is audited
	annotationGrantsAccess = "grants"  // the command grants access to keys, which must pass pubkey.Key.Check

	annotationShowsProgress = "slow"         // the command writes its progress to standard error
	annotationReadsBackup   = "reads backup" // the command reads a backup from standard input
)

func markAsAccessGranting(cmd *cobra.Command) *cobra.Command {
	cmd.Annotations[annotationGrantsAccess] = "yes"
	return cmd
}

// queryCommand returns a command that changes nothing.
func queryCommand(use, short string, run func(cmd *cobra.Command, args []string) error) *cobra.Command {
	cmd := cli.Command(use, short, run)
	cmd.Annotations = map[string]string{annotationReadOnly: "yes"}
	return cmd
}

func (c *call) stdin() io.Reader {
	if c.Stdin == nil {
		return strings.NewReader("")
	}
	return c.Stdin
}

func (c *call) resolveOutputFormat(cmd *cobra.Command) error {
	if c.json && cmd.Flags().Changed("output") && c.output != "json" {
		cli.Warn(c.Stderr, "-o is ignored, because --json is given.")
	}
	switch {
	case c.json:
		c.output = "json"
	case c.output == "json":
		c.json = true
	case c.output != "table":
		return cli.UsageErrorf(cmd, "-o must be table or json, not %s.", c.output)
	}
	return nil
}

// restrictStale refuses --stale for a backup or an export, unless the call came through the local socket. A node
// without a majority cannot know who is still an operator, and these commands hand out the host key or users' messages.
func (c *call) restrictStale(cmd *cobra.Command) error {
	writesFile := cmd.Annotations[annotationFileOutput] != ""
	if c.local || (!writesFile && cmd.Annotations[annotationExport] == "") {
		return nil
	}
	c.staleOnNode = adminCommand + " " + c.audit.command + " --stale"
	if writesFile && !cmd.Flags().Changed("to") {
		c.staleOnNode += " --to FILE"
	}
	if !c.stale {
		return nil
	}
	return cli.Failf("Run this on the node's machine: "+c.staleOnNode,
		"%s takes no --stale over SSH, because a node without a majority cannot know who is still an operator.", c.audit.name)
}

// authorize returns an error unless the caller uses the local socket or is an operator.
func (c *call) authorize() error {
	if c.local {
		return nil
	}
	ok := false
	c.node.View(func(s *fsm.State) { ok = s.IsOperator(c.Who) })
	if ok && c.Who != "" {
		return nil
	}
	return cli.Failf("An operator can add your key: moniker admin operator add "+string(c.Who), "only operators may use admin.")
}
