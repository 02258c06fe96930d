package admin

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/crypto/ssh"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/fsm"
	"moniker/sshfront/render"
)

// hostKeysJSON has the fingerprints of the SSH host keys.
type hostKeysJSON struct {
	Now  string `json:"fingerprint"`
	Next text   `json:"next_fingerprint"` // null if there is none
}

func (c *call) hostKeyCommand() *cobra.Command {
	return cli.Group("hostkey", "the SSH host key, by which users recognise the cluster",
		queryCommand("show", "show the fingerprint of the key, and of the next one", c.hostKeyShow),
		c.hostKeyRotate())
}

func (c *call) hostKeyShow(*cobra.Command, []string) error {
	if err := c.permitted(); err != nil {
		return err
	}
	keys, err := fingerprints(c.cluster.HostKeys())
	if err != nil {
		return err
	}
	return c.show(keys, func() render.Table {
		t := render.Table{Columns: []render.Column{{Title: "HOST KEY"}, {Title: "FINGERPRINT"}}, Rows: [][]string{{"now", keys.Now}}}
		if keys.Next != "" {
			t.Rows = append(t.Rows, []string{"next", string(keys.Next)})
		}
		return t
	})
}

// fingerprints returns those of the public keys.
func fingerprints(keys cluster.HostKeys) (out hostKeysJSON, err error) {
	for _, k := range []struct {
		pem  []byte
		into func(string)
	}{{keys.Now, func(s string) { out.Now = s }}, {keys.Next, func(s string) { out.Next = text(s) }}} {
		if len(k.pem) == 0 {
			continue
		}
		signer, err := ssh.ParsePrivateKey(k.pem)
		if err != nil {
			return out, cli.Failf("", "the SSH host key cannot be read: %s.", err)
		}
		k.into(ssh.FingerprintSHA256(signer.PublicKey()))
	}
	return out, nil
}

// hostKeyRotate changes the key in two steps, because a client that does not know the new key
// refuses to connect.
func (c *call) hostKeyRotate() *cobra.Command {
	finish := false
	cmd := cli.Command("rotate", "make a new host key, which clients learn; with --finish: use it from now on", func(cmd *cobra.Command, _ []string) error {
		ctx := cmd.Context()
		if err := c.changeSecrets(ctx); err != nil {
			return err
		}
		if err := c.fetchHostKeys(ctx); err != nil {
			return err
		}
		keys := c.cluster.HostKeys()
		switch {
		case finish && len(keys.Next) == 0:
			return cli.Failf("To make one: moniker admin hostkey rotate", "there is no new host key yet.")
		case finish:
			keys.Now, keys.Next = keys.Next, nil
		case len(keys.Next) > 0:
			return cli.Failf("To use it from now on: moniker admin hostkey rotate --finish", "there is a new host key already, which clients are learning.")
		default:
			var err error
			if keys.Next, _, err = folder.NewHostKey(); err != nil {
				return err
			}
		}
		return c.setHostKeys(ctx, keys, finish)
	})
	cmd.Flags().BoolVar(&finish, "finish", false, "show the new key to clients, and forget the old one")
	return cmd
}

// fetchHostKeys brings this node's host keys up to date. A node that was cut off may have a retired key,
// and a rotation or a backup would bring that back.
func (c *call) fetchHostKeys(ctx context.Context) error {
	if c.config.FetchHostKeys == nil {
		return nil
	}
	within, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := c.config.FetchHostKeys(within)
	if errors.Is(err, cluster.ErrNoLeader) {
		return c.noLeader(ctx, seeNodes)
	}
	return err
}

// changeSecrets begins a change of the host key or the CA. It needs feature level 2, because
// nodes of release 0.1.0 would keep the old one.
func (c *call) changeSecrets(ctx context.Context) error {
	level := uint64(0)
	if err := c.change(ctx, func(s *fsm.State) { level = s.Level() }); err != nil {
		return err
	}
	if level < 2 {
		return refusal(fsm.Answer{Code: fsm.NeedsLevel, Refusal: &fsm.Refusal{Limit: 2}}, "this command")
	}
	return nil
}

func (c *call) setHostKeys(ctx context.Context, keys cluster.HostKeys, finish bool) error {
	within, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	missing, err := c.cluster.SetHostKeys(within, keys)
	if err != nil {
		return err
	}
	if len(missing) > 0 {
		fmt.Fprintf(c.Stderr, "Not reached: %s. They get the keys when they are back.\n", strings.Join(missing, ", "))
	}
	now, err := fingerprints(keys)
	switch {
	case err != nil:
		return err
	case c.json:
		return c.showJSON(now)
	case finish:
		fmt.Fprintf(c.Stdout, "All nodes show this host key from now on: %s\n", now.Now)
	default:
		fmt.Fprintf(c.Stdout, "The new host key is %s\nOpenSSH learns it at each login, if UpdateHostKeys is on. The nodes show the old one until all users had time for that and you run:\n  moniker admin hostkey rotate --finish\n", now.Next)
	}
	return nil
}
