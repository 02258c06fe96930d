package chat

import (
	"context"
	"errors"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/internal/sshclient"
	"moniker/sshfront/resume"
)

// Command returns the command. It sets exit.
func Command(in io.Reader, out io.Writer, exit *int) *cobra.Command {
	var o sshclient.Options
	var printConfig bool
	cmd := cli.Command("chat USER@HOST,HOST,...", "chat in this terminal, through any node that is up", func(cmd *cobra.Command, args []string) error {
		nodes, err := sshclient.Find(args[0], o)
		if err != nil {
			return err
		}
		if printConfig {
			_, err = io.WriteString(out, nodes.SSHConfig())
			return err
		}
		*exit, err = talk(cmd.Context(), nodes, in, out)
		return err
	})
	cmd.Long = "Chat in this terminal. When a node dies, the terminal continues at another one, with what you have\n" +
		"typed. The first node that answers names the others. Your keys, known_hosts and ~/.ssh/config\n" +
		"are those of OpenSSH. USER@ can be left out, and a HOST can have a :PORT.\n\n" +
		"  moniker chat alice@chat1,chat2,chat3\n" +
		"  moniker chat ssh://alice@chat1:2222"
	o.AddFlags(cmd.Flags())
	cmd.Flags().BoolVar(&printConfig, "print-config", false, "print an ssh_config for ssh, with all nodes")
	return cmd
}

// talk carries the terminal until the user leaves.
func talk(ctx context.Context, nodes *sshclient.Nodes, in io.Reader, out io.Writer) (int, error) {
	t, ok := openTerminal(ctx, in, out)
	if !ok {
		return 0, &cli.Error{
			Exit: cli.Usage, What: "moniker chat needs a terminal.",
			Do: "To say each line of a file: ssh -T " + nodes.Destination() + " < FILE",
		}
	}
	d, err := nodes.Dialer(t)
	if err != nil {
		return 0, err
	}
	defer d.Wait()
	defer t.giveBack()
	status, err := resume.Run(ctx, resume.Config{Nodes: nodes.Names(), Learned: d.Learned, Dial: d.Dial, Open: func() (resume.Terminal, error) {
		d.Settle()
		return t.take()
	}})
	if err == nil {
		return status, nil
	}
	if ctx.Err() != nil {
		return status, cli.Failf("", "interrupted.")
	}
	return status, explain(err, d.Banner())
}

// explain returns an error of resume.Run for the user.
func explain(err error, banner string) error {
	var refused *resume.RefusedError
	if !errors.As(err, &refused) {
		return &cli.Error{Exit: cli.NoLeader, What: "No node answers.", Do: err.Error()}
	}
	return cli.Failf(strings.TrimSpace(err.Error()+"\n"+banner), "No node lets you in.")
}
