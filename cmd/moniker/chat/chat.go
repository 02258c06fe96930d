package chat

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/sshfront/resume"
)

// Command returns the command. It sets exit.
func Command(in io.Reader, out io.Writer, exit *int) *cobra.Command {
	var o options
	cmd := cli.Command("chat USER@HOST,HOST,...", "chat in this terminal, through any node that is up", func(cmd *cobra.Command, args []string) (err error) {
		*exit, err = run(cmd.Context(), args[0], o, in, out)
		return err
	})
	cmd.Long = "Chat in this terminal. When a node dies, the terminal goes on at the next one of the list, with\n" +
		"what you have typed. Your keys, known_hosts and ~/.ssh/config are those of OpenSSH.\n" +
		"USER@ can be left out, and a HOST can have a :PORT.\n\n" +
		"  moniker chat alice@chat1,chat2,chat3"
	flags := cmd.Flags()
	flags.StringVarP(&o.key, "identity", "i", "", "key file to log in with")
	flags.StringVarP(&o.config, "config", "F", "", "ssh_config to use in place of ~/.ssh/config")
	flags.BoolVar(&o.print, "print-config", false, "print an ssh_config for ssh, with all nodes")
	return cmd
}

func run(ctx context.Context, arg string, o options, in io.Reader, out io.Writer) (int, error) {
	as, list, err := parseHosts(arg)
	if err != nil {
		return 0, err
	}
	var hosts []host
	for _, h := range list {
		found, err := look(as, h[0], h[1], o)
		if err != nil {
			return 0, err
		}
		hosts = append(hosts, found)
	}
	if o.key != "" {
		if o.key, err = filepath.Abs(o.key); err != nil {
			return 0, cli.Failf("", "%s cannot be used: %s.", o.key, err)
		}
	}
	if o.print {
		_, err := io.WriteString(out, sshConfig(hosts, o.key))
		return cli.Done, err
	}
	t, ok := openTerminal(in, out)
	if !ok {
		return 0, &cli.Error{
			Exit: cli.Usage, What: "moniker chat needs a terminal.",
			Do: "To say each line of a file: ssh -T " + hosts[0].user + "@" + hosts[0].typed + " < FILE",
		}
	}
	return talk(ctx, t, hosts, o.key)
}

// talk carries the terminal until the user leaves.
func talk(ctx context.Context, t *terminal, hosts []host, key string) (int, error) {
	keys := &keyring{ask: t.askSecret, only: hosts[0].only}
	if key != "" {
		if err := keys.load(key, true); err != nil {
			return 0, cli.Failf("", "%s.", err)
		}
	}
	d := &dialer{hosts: map[string]*host{}, known: &hostKeys{hosts: hosts, ask: t.ask}, keys: keys}
	var names []string
	for i := range hosts {
		names = append(names, hosts[i].typed)
		d.hosts[hosts[i].typed] = &hosts[i]
		for _, path := range hosts[i].keys {
			_ = keys.load(path, false) // only files that were named give errors
		}
	}
	if err := keys.checkNamed(func() (io.ReadWriteCloser, error) { return dialAgent(hosts[0].agent) }); err != nil {
		return 0, cli.Failf("Add it with ssh-add, or name a private key.", "%s.", err)
	}
	defer t.giveBack()
	status, err := resume.Run(ctx, resume.Config{Nodes: names, Dial: d.dial, Open: func() (resume.Terminal, error) {
		d.known.seal()
		keys.seal()
		return t.take()
	}})
	if err == nil {
		return status, nil
	}
	return status, d.explain(err)
}

// explain returns an error for the user.
func (d *dialer) explain(err error) error {
	var reasons []string
	for line := range strings.Lines(err.Error()) {
		reasons = append(reasons, strings.TrimSpace(line))
	}
	var refused *resume.RefusedError
	if !errors.As(err, &refused) {
		return &cli.Error{Exit: cli.NoLeader, What: "No node answers.", Do: strings.Join(reasons, "\n")}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.banner != "" {
		reasons = append(reasons, strings.Split(d.banner, "\n")...)
	}
	return &cli.Error{Exit: cli.Failed, What: "No node lets you in.", Do: strings.Join(reasons, "\n")}
}
