package adminclient

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/admin/socket"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/config"
	"moniker/sshfront"
)

// Command returns the `moniker admin` command. It forwards its arguments to a running node, which parses them. Only
// --dir and the arguments that name local files are handled by the client.
func Command(s cmdio.Streams, exit *int) *cobra.Command {
	return &cobra.Command{
		Use: "admin [--dir DIR] COMMAND", Short: "inspect and change the cluster", DisableFlagParsing: true,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err := cli.CheckOptions(admin.Tree(), args); err != nil { // the client checks the flags too, because the node never sees --dir and cannot check it
				return err
			}
			rawArgs := args
			dir, args, err := extractDirOption(args)
			if err != nil {
				return err
			}
			if wantsHelp(args) {
				*exit = admin.Help(cmd.Context(), sshfront.AdminRequest{Args: rawArgs, Stdout: cmd.OutOrStdout(), Stderr: s.Err})
				return nil
			}
			warnOfRepeatedClientOptions(rawArgs, s)
			if dir == "" {
				if dir, err = defaultTargetDir(s.Err); err != nil {
					return err
				}
			}
			s, question := s, newPrompter(s)
			if args, s.In, err = readOperand(cmd.Context(), args, s); err != nil {
				return err
			}
			width, color := terminalCapabilities(s.Out, os.Getenv)
			call := socket.Call{Args: args, Width: width, Color: color, Ask: question}
			stdout := &cmdio.CheckedWriter{Writer: s.Out}
			s.Out = stdout
			switch {
			case admin.Endless(args):
				*exit, err = runWatch(cmd.Context(), dir, call, s)
			case admin.WritesFile(args):
				*exit, err = saveBackup(cmd.Context(), dir, call, s, stdout.Writer)
			case admin.IsSlow(args):
				*exit, err = callNodeWithProgress(cmd.Context(), dir, call, s)
			default:
				*exit, err = callNode(cmd.Context(), dir, call, s)
			}
			return resolveUnknownIfReadOnly(args, err, stdout.Count() > 0)
		},
		ValidArgsFunction: func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
			if n := len(args); n > 0 && args[n-1] == "--dir" {
				return nil, cobra.ShellCompDirectiveFilterDirs
			}
			dir, args, err := extractDirOption(args)
			if err != nil {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			if dir == "" {
				dir, _ = defaultTargetDir(io.Discard) // commands are completed without a node too
			}
			return append(admin.Complete(args, prefix), fetchCompletions(cmd.Context(), dir, args, prefix)...), cobra.ShellCompDirectiveNoFileComp
		},
	}
}

// warnOfRepeatedClientOptions warns if --dir, --to or --from is repeated. The node cannot warn about these flags,
// because the client does not forward them. Nothing is printed if the warning could end up inside a backup, as with
// 2>&1.
func warnOfRepeatedClientOptions(args []string, s cmdio.Streams) {
	_, rest, _ := extractDirOption(args)
	if !admin.WritesFile(rest) || cmdio.IsTerminal(s.Err) || !os.SameFile(statWriter(s.Out), statWriter(s.Err)) {
		cli.Warn(s.Err, cli.Overridden(admin.Tree(), args, "dir", "to", "from")...)
	}
}

// newPrompter returns a function that shows a node's question to the user and reads the answer. It returns nil unless
// standard input and standard error are both terminals. A terminal of width zero counts as non-interactive, because
// sshd allocates such a terminal when a script runs `ssh -tt`.
func newPrompter(s cmdio.Streams) func(context.Context, string) string {
	if width, _ := terminalCapabilities(s.Err, os.Getenv); width == 0 || !cmdio.IsTerminal(s.In) {
		return nil
	}
	return func(ctx context.Context, question string) string { return cli.Ask(ctx, s.In, s.Err, question) }
}

// completionTimeout is how long shell completion waits for a node.
const completionTimeout = time.Second

// fetchCompletions asks the node in dir for possible values of the next argument, such as node names, nicknames or
// rooms. It returns nil if no node answers.
func fetchCompletions(ctx context.Context, dir string, args []string, prefix string) (all []string) {
	list, ok := admin.Known(args)
	if !ok || strings.HasPrefix(prefix, "-") {
		return nil
	}
	conn, err := socket.Any(dir)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()
	var out bytes.Buffer
	var items []map[string]any
	exit, err := socket.Do(ctx, conn, socket.Call{Args: list.Args}, socket.Streams{Out: &out, Err: io.Discard})
	if err != nil || exit != cli.Done || json.Unmarshal(out.Bytes(), &items) != nil {
		return nil
	}
	for _, item := range items {
		if value, _ := item[list.Field].(string); strings.HasPrefix(value, prefix) {
			all = append(all, value)
		}
	}
	return all
}

// resolveUnknownIfReadOnly replaces the exit status cli.Unknown of a read-only command, because such a command cannot
// have taken effect. If its node has ended, the status is cli.NoLeader, after which a job may repeat the command. That
// does not apply once the command has printed something, because the job would append to the incomplete output.
func resolveUnknownIfReadOnly(args []string, err error, hasPrinted bool) error {
	var e *cli.Error
	switch {
	case !errors.As(err, &e) || e.Exit != cli.Unknown || admin.Changes(args):
		return err
	case hasPrinted:
		return cli.Failf("The output is incomplete.", "%s", e.What)
	case errors.Is(err, socket.ErrConnectionLost):
		return &cli.Error{Exit: cli.NoLeader, What: e.What}
	}
	return cli.Failf("", "%s", e.What)
}

// callNode sends an admin command to the node whose data directory is dir. If dir belongs to a demo, it tries each
// node until it finds a node that has a leader. Attempts on leaderless nodes change nothing, so only the last
// attempt's error is shown.
func callNode(ctx context.Context, dir string, call socket.Call, s cmdio.Streams) (exit int, err error) {
	asked := map[string]bool{}
	conn, name, demo := socket.Other(dir, asked)
	if !demo {
		if conn, err = socket.Any(dir); err != nil {
			return 0, err
		}
	}
	if s.In == nil {
		s.In = strings.NewReader("")
	}
	for {
		asked[name] = true
		in := cmdio.NewContextReader(context.WithoutCancel(ctx), s.In) // the reader ignores cancellation, because socket.Do detects and reports it
		var errs bytes.Buffer
		exit, err = socket.Do(ctx, conn, call, socket.Streams{In: in, Out: s.Out, Err: &errs})
		if err == nil && exit == cli.NoLeader && in.Count() == 0 && demo {
			conn, name, demo = socket.Other(dir, asked)
			if demo {
				continue
			}
		}
		s.Err.Write(errs.Bytes())
		return exit, err
	}
}

// runWatch runs a streaming call until ctx is done. If the node stops or crashes and dir is a demo directory, the
// call fails over to another node, trying each node once. Events that occur during a failover are missed, so the
// next node's table begins with the present owners again.
func runWatch(ctx context.Context, dir string, call socket.Call, s cmdio.Streams) (exit int, err error) {
	conn, err := socket.Last(dir) // a demo's user kills the first node, and the watch should miss nothing of that
	if err != nil {
		return 0, err
	}
	ended := map[string]bool{}
	for {
		exit, err = socket.Do(ctx, conn, call, socket.Streams{In: s.In, Out: s.Out, Err: s.Err})
		var stopping *socket.StoppingError
		var output *socket.OutputError
		reason := "the node ended"
		switch {
		case ctx.Err() != nil:
			return cli.Done, nil
		case err == nil || errors.As(err, &output):
			return exit, err
		case errors.As(err, &stopping):
			reason, ended[stopping.Node] = stopping.Error(), true
		}
		next, name, ok := socket.Other(dir, ended)
		switch {
		case !ok && stopping != nil:
			s.Err.Write(stopping.Said)
			return exit, nil
		case !ok:
			return 0, cli.Failf("Watch through another node.", "%s.", reason)
		}
		fmt.Fprintf(s.Err, "%s; watching through %s\n", reason, name)
		conn, ended[name] = next, true
	}
}

// extractDirOption removes --dir from args and returns its value. The value defaults to MONIKER_DIR, which may be
// empty.
func extractDirOption(args []string) (dir string, rest []string, err error) {
	dir, rest, err = extractPathOption(args, "--dir", "The data directory of a node or a demo: --dir DIR")
	return cmp.Or(dir, cli.ExpandPath(config.Getenv("MONIKER_DIR"))), rest, err
}

// extractPathOption removes a client-side option from args, anywhere before "--". It returns the option's value as an
// expanded path, or "" if the option is absent. If the option has no value, the error includes the given hint.
func extractPathOption(args []string, option, hint string) (path string, rest []string, err error) {
	rest = []string{}
	for i := 0; i < len(args); i++ {
		value, has := strings.CutPrefix(args[i], option+"=")
		switch {
		case args[i] == "--":
			return path, append(rest, args[i:]...), nil
		case has:
		case args[i] == option && i+1 < len(args):
			i++
			value = args[i]
		case args[i] == option:
			return "", nil, cmdio.UsageError(option+" requires a value.", hint)
		default:
			rest = append(rest, args[i])
			continue
		}
		path = cli.ExpandPath(value)
	}
	return path, rest, nil
}

// wantsHelp reports whether the call only asks for help, for which no node is needed.
func wantsHelp(args []string) bool {
	if end := slices.Index(args, "--"); end >= 0 {
		args = args[:end]
	}
	return len(args) == 0 || args[0] == "help" || slices.Contains(args, "--help") || slices.Contains(args, "-h")
}

// terminalCapabilities returns the terminal width of an output stream and whether to use color. The width is 0 if the
// stream is not a terminal.
func terminalCapabilities(out any, env func(string) string) (width int, color bool) {
	file, ok := out.(*os.File)
	if !ok {
		return 0, false
	}
	width, _, err := term.GetSize(int(file.Fd()))
	if err != nil {
		return 0, false
	}
	kind := env("TERM")
	return width, env("NO_COLOR") == "" && kind != "" && kind != "dumb"
}
