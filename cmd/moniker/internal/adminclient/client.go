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
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/internal/clierror"
	"moniker/cmd/moniker/internal/config"
	"moniker/cmd/moniker/internal/stdio"
	"moniker/cmd/moniker/socket"
)

// Command passes its arguments to a running node, which parses them. Only --dir is
// parsed here.
func Command(s stdio.Streams, exit *int) *cobra.Command {
	return &cobra.Command{
		Use: "admin [--dir DIR] COMMAND", Short: "inspect and change the cluster", DisableFlagParsing: true,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err := cli.CheckOptions(admin.Tree(), args); err != nil { // the node does not see --dir
				return err
			}
			typed := args
			dir, args, err := takeDir(args)
			if err != nil {
				return err
			}
			if wantsHelp(args) {
				*exit = admin.Help(cmd.Context(), admin.Request{Args: typed, Stdout: cmd.OutOrStdout(), Stderr: s.Err})
				return nil
			}
			warnOfLocalOptions(typed, s)
			if dir == "" {
				dir = dirToAsk(s.Err)
			}
			s, question := s, questioner(s)
			if args, s.In, err = readOperand(cmd.Context(), args, s); err != nil {
				return err
			}
			width, color := terminal(s.Out, os.Getenv)
			call := socket.Call{Args: args, Width: width, Color: color, Ask: question}
			switch {
			case admin.Endless(args):
				*exit, err = watch(cmd.Context(), dir, call, s)
			case admin.WritesFile(args):
				*exit, err = save(cmd.Context(), dir, call, s)
			case admin.IsSlow(args):
				*exit, err = askSlow(cmd.Context(), dir, call, s)
			default:
				*exit, err = ask(cmd.Context(), dir, call, s)
				explainUnread(s, *exit)
			}
			return certainIfQuery(args, err)
		},
		ValidArgsFunction: func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
			if n := len(args); n > 0 && args[n-1] == "--dir" {
				return nil, cobra.ShellCompDirectiveFilterDirs
			}
			dir, args, err := takeDir(args)
			if err != nil {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			if dir == "" {
				dir = dirToAsk(io.Discard)
			}
			return append(admin.Complete(args, prefix), completions(cmd.Context(), dir, args, prefix)...), cobra.ShellCompDirectiveNoFileComp
		},
	}
}

// warnOfLocalOptions warns of the repeated options that the node does not see. It is silent if a backup
// goes where the warning would go, as after 2>&1.
func warnOfLocalOptions(args []string, s stdio.Streams) {
	_, rest, _ := takeDir(args)
	if !admin.WritesFile(rest) || stdio.IsTerminal(s.Err) || !os.SameFile(infoOf(s.Out), infoOf(s.Err)) {
		cli.Warn(s.Err, cli.Overridden(admin.Tree(), args, "dir", "to", "from")...)
	}
}

// questioner returns the function that asks a node's question. It is nil unless a user sees standard
// error and types standard input. A terminal without a size is a script's, as sshd makes one for `ssh -tt`.
func questioner(s stdio.Streams) func(context.Context, string) string {
	if width, _ := terminal(s.Err, os.Getenv); width == 0 || !stdio.IsTerminal(s.In) {
		return nil
	}
	return func(ctx context.Context, question string) string { return cli.Ask(ctx, s.In, s.Err, question) }
}

// completeWithin is how long Tab may wait for a node.
const completeWithin = time.Second

// completions returns the names of nodes, users, rooms and the like that the next argument can be, as the
// node of a folder knows them. Without a node there are none.
func completions(ctx context.Context, dir string, args []string, prefix string) (all []string) {
	list, ok := admin.Known(args)
	if !ok || strings.HasPrefix(prefix, "-") {
		return nil
	}
	conn, err := socket.Any(dir)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, completeWithin)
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

// certainIfQuery replaces the exit status Unknown by Failed if the command changes nothing.
func certainIfQuery(args []string, err error) error {
	var e *cli.Error
	if errors.As(err, &e) && e.Exit == cli.Unknown && !admin.Changes(args) {
		return cli.Failf("", "%s", e.What)
	}
	return err
}

// ask passes a call to the node of a folder. For a demo's folder it asks one node after the
// other until one has a leader. Only the last error is shown, because a node without a
// leader changes nothing.
func ask(ctx context.Context, dir string, call socket.Call, s stdio.Streams) (exit int, err error) {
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
		in := stdio.NewContextReader(context.WithoutCancel(ctx), s.In) // socket.Do reports a cancellation itself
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

// watch runs a call that ends when ctx does. If the node stops or dies and dir is a demo's
// folder, the call continues through another node, once through each. Events in between are
// not shown.
func watch(ctx context.Context, dir string, call socket.Call, s stdio.Streams) (exit int, err error) {
	conn, err := socket.Any(dir)
	if err != nil {
		return 0, err
	}
	ended := map[string]bool{}
	for {
		exit, err = socket.Do(ctx, conn, call, socket.Streams{In: s.In, Out: s.Out, Err: s.Err})
		var stopping *socket.StoppingError
		var output *socket.OutputError
		what := "the node ended"
		switch {
		case ctx.Err() != nil:
			return cli.Done, nil
		case err == nil || errors.As(err, &output):
			return exit, err
		case errors.As(err, &stopping):
			what, ended[stopping.Node] = stopping.Error(), true
		}
		next, name, ok := socket.Other(dir, ended)
		switch {
		case !ok && stopping != nil:
			s.Err.Write(stopping.Said)
			return exit, nil
		case !ok:
			return 0, cli.Failf("Watch through another node.", "%s.", what)
		}
		fmt.Fprintf(s.Err, "%s; watching through %s\n", what, name)
		conn, ended[name] = next, true
	}
}

// takeDir removes the option --dir from args. Without it, the folder is MONIKER_DIR, which may be empty.
func takeDir(args []string) (dir string, rest []string, err error) {
	dir, rest, err = takePath(args, "--dir", "The folder of a node or a demo: --dir DIR")
	return cmp.Or(dir, cli.ExpandPath(config.Getenv("MONIKER_DIR"))), rest, err
}

// takePath removes an option for this process from args, wherever it is before "--", and returns its value
// or "". hint is for the error if the value is missing.
func takePath(args []string, option, hint string) (path string, rest []string, err error) {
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
			return "", nil, clierror.Usage(option+" requires a value.", hint)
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

// terminal returns the width of the terminal that out is, and whether to use colour. If out
// is not a terminal, the width is 0.
func terminal(out any, env func(string) string) (width int, color bool) {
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
