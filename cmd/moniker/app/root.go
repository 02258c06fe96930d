package app

import (
	"bytes"
	"context"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/bridge"
	"moniker/cmd/moniker/chat"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/internal/adminclient"
	"moniker/cmd/moniker/internal/clierror"
	"moniker/cmd/moniker/internal/config"
	"moniker/cmd/moniker/internal/nodelog"
	"moniker/cmd/moniker/internal/recovery"
	"moniker/cmd/moniker/internal/stdio"
	"moniker/sshfront/amount"
)

// Main runs a command line and returns its exit status.
func Main(ctx context.Context, args []string, s Streams) int {
	exit := cli.Done
	out := &stdio.CheckedWriter{Writer: s.Out}
	root := newRootCommand(s, out, &exit)
	isServe := len(args) > 0 && args[0] == "serve"
	for _, warning := range cli.Overridden(root, args) {
		if isServe {
			s.Err.Write(logStyleFromArgs(args[1:]).FormatWarning(warning))
		} else {
			cli.Warn(s.Err, warning)
		}
	}
	if err := cli.Execute(ctx, root, args); err != nil {
		if isServe {
			return logStyleFromArgs(args[1:]).PrintError(s.Err, config.WithSystemdHint(err))
		}
		return cli.Print(s.Err, err)
	}
	if out.Err != nil {
		return cli.Print(s.Err, cli.Failf("", "cannot write to standard output: %s.", cli.Reason(out.Err)))
	}
	return exit
}

// Tree returns the program's command tree, from which the manual pages are generated. See admin.Tree for the admin
// subcommands.
func Tree() *cobra.Command { return newRootCommand(Streams{}, io.Discard, new(int)) }

// newRootCommand returns the root command, which prints to out. The admin, chat and serve subcommands store their
// exit status in *exit.
func newRootCommand(s Streams, out io.Writer, exit *int) *cobra.Command {
	root := cli.Group("moniker", "a chat server over SSH in which every name has exactly one owner",
		chat.Command(s.In, s.Out, exit), bridge.IRC(s.In, s.Out, s.Err), bridge.Webhook(s.In, s.Out, s.Err),
		demoCommand(s), serveCommand(s, exit), adminclient.Command(s, exit), recovery.RestoreCommand(s), recovery.RecoverCommand(s), versionCommand(out))
	root.SilenceErrors, root.SilenceUsage = true, true
	root.Version = versionLine()
	root.SetVersionTemplate("{{.Version}}\n")
	root.SetHelpCommand(cli.HelpCommand())
	root.SetFlagErrorFunc(cli.FlagError)
	root.SetIn(s.In)
	root.SetOut(out)
	root.SetErr(s.Err)
	return root
}

func serveCommand(s Streams, exit *int) *cobra.Command {
	var c config.Config
	var token string
	var fd, switchFD int
	cmd := cli.Command("serve", "run a node", func(cmd *cobra.Command, _ []string) error {
		var err error
		var unknown []string
		if fd == 0 { // only a node outside a demo reads options from the environment, because a demo's nodes would all inherit the same ports
			err = config.ReadEnvironment(cmd.Flags())
			unknown = config.UnknownEnvWarnings(cmd.Flags(), os.Environ())
		}
		signal.Ignore(syscall.SIGPIPE) // keep running if the process that reads the output exits
		hangup := make(chan os.Signal, 1)
		signal.Notify(hangup, syscall.SIGHUP)
		defer signal.Stop(hangup)
		c.Dir = c.ResolveDataDir()
		style := logStyleFromConfig(c)
		out, errs := nodelog.NewAsyncWriter(s.Out, style), nodelog.NewAsyncWriter(s.Err, style)
		c.Hangup = hangup
		c.Stdout = out
		c.Stderr = errs
		for _, warning := range append(config.EmptyOptionWarnings(cmd.Flags()), unknown...) {
			errs.Write(style.FormatWarning(warning))
		}
		var last bytes.Buffer
		if err == nil {
			err = serveWithFlags(cmd.Context(), c, s, token, fd, switchFD)
		}
		*exit = style.PrintError(&last, config.WithSystemdHint(err))
		out.Close(nil)
		errs.Close(last.Bytes())
		return nil
	})
	cmd.Long = "Run a node. The same command line works for the first start and for every later one.\n" +
		"The folder remembers the options, so this is enough later: moniker serve --dir DIR\n\n" +
		"--init alone runs a chat on this machine, on port 2222. Its folder is moniker/node in your\n" +
		"place for data, such as ~/.local/share. serve and admin find it there without --dir.\n\n" +
		"With --peers, all nodes have the same options, and start in any order. They found a\n" +
		"cluster once, and a node with an empty folder replaces itself. Such a command line is\n" +
		"complete: the options of earlier starts do not count.\n\n" +
		"Every option is also an environment variable: --metrics is MONIKER_METRICS, and\n" +
		"--advertise-ssh is MONIKER_ADVERTISE_SSH. The command line wins.\n\n" +
		"The log goes to standard error and to DIR/log, which is renamed to DIR/log.old at\n" +
		"8 MiB. SIGHUP reopens DIR/log, for logrotate. SIGTERM and Ctrl-C stop the node."
	cmd.Example = "  moniker serve --init                         # one server\n\n" +
		"  head -c 32 /dev/urandom | base64 > secret    # once; copy it to each machine\n" +
		"  moniker serve --dir data --peers chat1:7201,chat2:7201,chat3:7201 --secret @secret"
	flags := cmd.Flags()
	cli.PathVar(flags, &c.Dir, "dir", "folder for the data of the node; by default moniker/node in your place for data, with --init or if a node is there")
	c.DefineOptions(flags)
	flags.BoolVar(&c.Init, "init", false, "make a new cluster if the folder is empty, unless a cluster dials --peer already; with --peers, only to confirm a list of one")
	c.InitWait = defaultInitWait
	flags.Var((*amount.SpanFlag)(&c.InitWait), "init-wait", "how long a node listens for such a cluster before it makes one; 0: not at all")
	flags.Var((*config.ListValue)(&c.Join), "join",
		"join the cluster of the node whose --peer is HOST:PORT, or of the first of several that answers; a member looks there for nodes that have moved")
	flags.StringVar(&token, "token", "", "@FILE with the join token; MONIKER_TOKEN may have the token itself")
	flags.IntVar(&fd, "until-eof-of-fd", 0, "stop when this file descriptor reaches its end")
	flags.MarkHidden("until-eof-of-fd")
	flags.IntVar(&switchFD, "switch-fd", 0, "read commands that cut and heal links to other nodes from this file descriptor")
	flags.MarkHidden("switch-fd")
	cli.AllowEmpty(flags, "name", "ssh", "peer", "advertise-peer", "advertise-ssh", "metrics", "join", "token", "log-format", "ssh-config")
	return cmd
}

// serveWithFlags completes c from the remaining flags and the environment, and then runs the node.
func serveWithFlags(ctx context.Context, c config.Config, s Streams, token string, fd, switchFD int) (err error) {
	if c.Dir == "" && config.IsDirEnvSet() {
		return clierror.Usage("MONIKER_DIR is empty.", "Set it to the node's folder, or add --dir DIR.")
	}
	if c.Token, err = config.NewTokenLoader(token, config.Getenv("MONIKER_TOKEN"),
		func(path string) ([]byte, error) { return config.ReadTokenFile(ctx, s, path) }); err != nil {
		return err
	}
	if fd == 0 {
		c.ReadSecretFromEnv()
	} else {
		c.Stderr = nil // the demo that started this node reads the log file instead
		var stop func()
		ctx, stop = cancelOnPipeEOF(ctx, fd)
		defer stop()
	}
	if switchFD > 0 {
		var stop func()
		c.Network, stop = newPartitionableNetwork(switchFD)
		defer stop()
	}
	return Serve(ctx, Config(c))
}

// cancelOnPipeEOF returns a child context that is canceled when the pipe fd reaches EOF. This happens when the
// process at the other end exits for any reason.
func cancelOnPipeEOF(ctx context.Context, fd int) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	pipe := openInheritedPipe(fd, "until-eof-of-fd")
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer cancel()
		io.Copy(io.Discard, pipe)
	}()
	return ctx, func() {
		pipe.Close()
		<-done
	}
}
