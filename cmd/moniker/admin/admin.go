// Package admin is the operators' command line. Each call builds a tree of commands and
// runs it on a node. The local socket and SSH exec pass the same arguments and get the same
// answer.
//
// Scripts rely on this: answers go to Stdout; errors, hints and the age of stale data go to
// Stderr. Without --stale, a command reads everything that was acknowledged on any node
// before the call. The exit statuses are those of package cli. The fields of the types
// whose names end in JSON are the output of -o json.
//
// A call that does not come through the local socket must be by an operator.
package admin

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/sshfront"
)

// Node is the node that runs a call.
type Node interface {
	// View runs f under a short read lock. f copies what it needs.
	View(f func(*fsm.State))
	// Read returns when View shows everything that was acknowledged before Read was called.
	Read(ctx context.Context) error
	// Propose returns the state machine's answer to c, or one of cluster's errors.
	Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error)
}

// Cluster knows the condition of all nodes.
type Cluster interface {
	// Status asks all nodes. It takes about 1 s at most.
	Status(ctx context.Context) cluster.Status
	// Lead returns nil once target leads, or one of cluster's errors.
	Lead(ctx context.Context, target id.Node) error
	// AwaitNoVote returns nil once raft does not count the vote of a node that was removed
	// or demoted, and ctx's error if that is not known in time.
	AwaitNoVote(ctx context.Context, node id.Node) error
	// RaiseLevel returns nil once the cluster is at a feature level, or one of cluster's errors.
	RaiseLevel(ctx context.Context, level uint64, by id.Identity) error
	// HostKeys returns the SSH host keys.
	HostKeys() cluster.HostKeys
	// SetHostKeys changes them on all nodes, and returns the names of those that it cannot
	// reach before ctx ends.
	SetHostKeys(ctx context.Context, keys cluster.HostKeys) (missing []string, err error)
	// RotateCA gives the cluster a new CA. It returns its fingerprint, and the names of the
	// nodes that it cannot reach before ctx ends.
	RotateCA(ctx context.Context) (fingerprint string, missing []string, err error)
}

// Feed has the events that the node has applied, in order. It keeps a bounded number.
type Feed interface {
	// Head returns the cursor after the newest event.
	Head() uint64
	// Next returns up to limit events after a cursor, and the cursor after them. The
	// caller does not write to the events. skipped counts events that are gone already.
	Next(after uint64, limit int) (events []turn.Event, next uint64, skipped int)
	// Watch calls wake when there are new events. wake does not block.
	Watch(wake func()) (stop func())
}

// Archive is the node's archive, which has all messages. Its methods read a file, so they are never called
// inside View. They return archival.ErrNone below feature level 3, and archival.ErrIncomplete while it has a gap.
type Archive interface {
	// Select returns a page of rows, with every change that View has shown before the call.
	Select(context.Context, archival.Query) (archival.Page, error)
	// Places returns what it has of each place, or archival.ErrPurging while erased rows would still count.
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
	Age      func() time.Duration // time since this node last had the newest state for sure
	Feed     Feed
	Archive  Archive               // nil: the node has none
	Stored   Archive               // for counts; it also answers while the disk is full; nil: Archive
	Secret   string                // the fingerprint of this node's shared secret; empty: it has none
	Backup   func(io.Writer) error // writes a backup of what this node has applied, without the archive
	Stopping <-chan struct{}       // closed when the node is about to stop; nil: never
	Logger   hclog.Logger          // gets a line for each command that may have changed something; nil: none

	// Ready is closed when the node has caught up for the first time since its start. Until then its copy may lack
	// all entries after its last snapshot, and Age says nothing about it. nil: it has caught up.
	Ready <-chan struct{}

	// BackupAll is Backup with the archive. It writes nothing while that is being filled, and returns
	// archival.ErrIncomplete. nil: Backup is used.
	BackupAll func(context.Context, io.Writer) error

	// BackupEnded gets the result of each backup that was begun, except of one with --stale or --without-archive.
	// It may be nil.
	BackupEnded func(good bool)

	// FetchHostKeys returns nil once Cluster.HostKeys has the newest keys of the cluster, or one of cluster's
	// errors. If it is nil, this node's keys count as the newest.
	FetchHostKeys func(context.Context) error

	Repairer  Repairer              // nil: the commands of `archive` fail
	Spool     func() (Spool, error) // makes a temporary file; it is needed with Repairer
	Ancestors func() []string       // returns the audit's lines of restore and recover, which the state may have dropped; it is needed with Repairer
}

// Validate reports a missing field.
func (c Config) Validate() error {
	if c.Self == "" || c.Age == nil || c.Feed == nil || c.Backup == nil {
		return errors.New("admin config: Self, Age, Feed or Backup is missing")
	}
	if c.Repairer != nil && (c.Spool == nil || c.Ancestors == nil) {
		return errors.New("admin config: Repairer needs Spool and Ancestors")
	}
	return nil
}

// Request is one call. Without a terminal its Width is 0, and nothing is cut.
type Request = sshfront.AdminRequest

// Commands runs calls on a node. Its methods may be called from any goroutine.
type Commands struct {
	node    Node
	cluster Cluster
	config  Config
	watches chan struct{} // holds an element for each running watch
}

// New returns the commands of a node. It panics if config is not valid.
func New(node Node, whole Cluster, config Config) *Commands {
	if err := config.Validate(); err != nil {
		panic(err)
	}
	if config.Logger == nil {
		config.Logger = hclog.NewNullLogger()
	}
	if config.Archive == nil {
		config.Archive = noArchive{}
	}
	if config.Stored == nil {
		config.Stored = config.Archive
	}
	return &Commands{node, whole, config, make(chan struct{}, maxWatches)}
}

// Run runs a call and returns its exit status. r.Who must be an operator.
func (c *Commands) Run(ctx context.Context, r Request) (exit int) {
	return cli.Print(r.Stderr, (&call{Request: r, Commands: c}).run(ctx))
}

// RunLocal runs a call that came through the local socket, which only the node's user can
// open. stopping is called before a watch ends because this node is about to stop. The watch
// then writes that to Stderr.
func (c *Commands) RunLocal(ctx context.Context, r Request, stopping func(node string)) (exit int) {
	return cli.Print(r.Stderr, (&call{Request: r, Commands: c, local: true, stopping: stopping}).run(ctx))
}

// Help answers a call of the program that only asks for help, for which no node is needed.
func Help(ctx context.Context, r Request) int {
	c := &call{Request: r, program: true}
	return cli.Print(r.Stderr, c.run(ctx))
}

// call is one call and its options.
type call struct {
	Request
	*Commands
	local    bool
	program  bool              // the help is for the program, which has --dir, and not for SSH
	stopping func(node string) // may be nil

	output string
	json   bool
	stale  bool
	yes    bool
	act    act
}

func (c *call) run(ctx context.Context) error {
	root := c.tree()
	root.SetOut(c.Stdout)
	root.SetErr(c.Stderr)
	root.SetIn(c.stdin())
	args := shieldDashes(c.Args)
	cli.Warn(c.Stderr, cli.Overridden(root, args)...)
	err := cli.Execute(ctx, root, args)
	c.endAct(ctx, err)
	if err == nil && c.Changed != nil && Changes(c.Args) {
		c.Changed()
	}
	return err
}

// Tree returns all commands, for their manual pages.
func Tree() *cobra.Command { return (&call{program: true}).tree() }

// tree returns the root command. A new command is added here and in the file of its subject.
func (c *call) tree() *cobra.Command {
	root := cli.Group("admin", "inspect and change the cluster",
		c.statusCommand(), c.nickCommand(), c.personCommand(), c.keyCommand(), c.botCommand(), c.sessionCommand(), c.roomCommand(), c.messageCommand(),
		c.banCommand(), c.muteCommand(), c.allowCommand(), c.teamCommand(), c.motdCommand(),
		c.nodeCommand(), c.tokenCommand(), c.operatorCommand(), c.settingCommand(), c.hostKeyCommand(), c.caCommand(),
		c.upgradeCommand(), c.watchCommand(), c.auditCommand(), c.backupCommand(), c.archiveCommand())
	root.Annotations = map[string]string{cobra.CommandDisplayNameAnnotation: "moniker admin"}
	root.SilenceErrors, root.SilenceUsage = true, true
	root.CompletionOptions.DisableDefaultCmd = true
	root.SetHelpCommand(cli.HelpCommand())
	root.SetFlagErrorFunc(cli.FlagError)
	flags := root.PersistentFlags()
	flags.StringVarP(&c.output, "output", "o", "table", "output format: table or json")
	flags.BoolVar(&c.json, "json", false, "the same as -o json")
	flags.BoolVar(&c.stale, "stale", false, "read this node's own copy, which may be out of date; works without a majority")
	if c.program {
		flags.String("dir", "", "folder of the node to ask, or of a demo; without it, MONIKER_DIR, or else the first in which a node runs of ./moniker-demo, /var/lib/moniker and that of serve --init")
	}
	root.PersistentPreRunE = func(cmd *cobra.Command, args []string) error {
		c.act = describe(cmd, args)
		return c.checkOutput(cmd)
	}
	return root
}

// Annotations of commands.
const (
	query   = "query"   // it changes nothing
	endless = "endless" // it runs until the caller stops it
	file    = "file"    // its answer is a file, not text
	grants  = "grants"  // its keys get a right, so they must pass pubkey.Key.Check

	slow        = "slow"         // it writes its progress to standard error
	readsBackup = "reads backup" // from standard input
)

func granting(cmd *cobra.Command) *cobra.Command {
	cmd.Annotations[grants] = "yes"
	return cmd
}

// queryCommand returns a command that changes nothing.
func queryCommand(use, short string, run func(cmd *cobra.Command, args []string) error) *cobra.Command {
	cmd := cli.Command(use, short, run)
	cmd.Annotations = map[string]string{query: "yes"}
	return cmd
}

func (c *call) stdin() io.Reader {
	if c.Stdin == nil {
		return strings.NewReader("")
	}
	return c.Stdin
}

func (c *call) checkOutput(cmd *cobra.Command) error {
	if c.json && cmd.Flags().Changed("output") && c.output != "json" {
		cli.Warn(c.Stderr, "-o is ignored, because --json is given.")
	}
	switch {
	case c.json:
		c.output = "json"
	case c.output == "json":
		c.json = true
	case c.output != "table":
		return cli.UsageErrorf(cmd, "-o is table or json, not %s.", c.output)
	}
	return nil
}

// permitted returns an error if the caller is neither local nor an operator.
func (c *call) permitted() error {
	if c.local {
		return nil
	}
	ok := false
	c.node.View(func(s *fsm.State) { _, ok = s.Members().Operator(c.Who) })
	if ok && c.Who != "" {
		return nil
	}
	return cli.Failf("An operator can add your key: moniker admin operator add "+string(c.Who), "only operators may use admin.")
}
