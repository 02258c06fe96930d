package chat

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/client/sshclient"
	"moniker/sshfront/terminal/resume"
	"moniker/sshfront/text/lang"
)

// Command returns the command moniker chat. Running the command stores the session's exit status in *exit.
func Command(in io.Reader, out io.Writer, exit *int) *cobra.Command {
	var o sshclient.Options
	var printConfig bool
	cmd := cli.Command("chat USER@HOST,HOST,...", "chat in this terminal, through any node that is up", func(cmd *cobra.Command, args []string) error {
		nodes, err := sshclient.Resolve(args[0], o)
		if err != nil {
			return err
		}
		if printConfig {
			_, err = io.WriteString(out, nodes.SSHConfig())
			return err
		}
		*exit, err = runChat(cmd.Context(), nodes, in, out)
		return err
	})
	cmd.Long = "Chat in this terminal. When a node fails, the session continues on another node,\n" +
		"with what you have typed. The first node that answers reports the others.\n\n" +
		"The command uses OpenSSH's keys, known_hosts and ~/.ssh/config. USER@ is\n" +
		"optional, and each HOST can have a :PORT."
	cmd.Example = "  moniker chat -p 2222 alice@chat1,chat2,chat3\n" +
		"  moniker chat ssh://alice@chat1:2222"
	o.AddFlags(cmd.Flags())
	cli.AllowEmpty(cmd.Flags(), "identity", "config")
	cmd.Flags().BoolVar(&printConfig, "print-config", false, "print an ssh_config for ssh, with all nodes")
	return cmd
}

// runChat connects the terminal to the cluster until the user quits, and returns the exit status.
func runChat(ctx context.Context, nodes *sshclient.Nodes, in io.Reader, out io.Writer) (int, error) {
	l := localeLanguage()
	t, ok := openTerminal(ctx, in, out)
	if !ok {
		return 0, &cli.Error{
			Exit: cli.Usage, What: l.Text("moniker chat needs a terminal."),
			Do: l.Text("To send each line of a file: ssh -T %s < FILE", nodes.Destination()),
		}
	}
	nodes.Lang = l
	d, err := nodes.Dialer(t)
	if err != nil {
		return 0, err
	}
	defer d.Wait()
	defer t.restoreMode()
	status, err := resume.Run(ctx, resume.Config{
		Nodes: nodes.Names(), Learned: d.Learned, Dial: d.Dial, Waiting: d.Waiting,
		Open: func(name string) (resume.Terminal, error) {
			d.Settle(name)
			return t.enterRawMode(append(os.Environ(), nodes.Env()...))
		},
	})
	if err == nil {
		return status, nil
	}
	if ctx.Err() != nil {
		return status, cli.Failf("", "%s", l.Text("interrupted."))
	}
	return status, toCLIError(l, err, d.Banner())
}

// localeLanguage returns the language of the client's locale.
func localeLanguage() lang.Lang { return lang.Choose("", displayEnv(os.Environ())) }

// toCLIError converts an error from resume.Run to a user-facing error.
func toCLIError(l lang.Lang, err error, banner string) error {
	var refused *resume.RefusedError
	switch {
	case errors.As(err, &refused):
		return cli.Failf(strings.TrimSpace(l.Error(err)+"\n"+banner), "%s", l.Text("No node accepts your login."))
	case errors.As(err, new(resume.DisconnectError)):
		return &cli.Error{Exit: cli.NoLeader, What: l.Text("No node accepts your login."), Do: l.Error(err)}
	}
	return &cli.Error{Exit: cli.NoLeader, What: l.Text("No node answers."), Do: l.Error(err)}
}
