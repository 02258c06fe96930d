package admin

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/sshfront/render"
)

// secretJSON is what the cluster knows of the secret that its nodes share.
type secretJSON struct {
	State       string   `json:"state"`            // registered, revoked or none
	Fingerprint text     `json:"fingerprint"`      // null unless it is registered
	Since       *stamp   `json:"since"`            // null if there is none
	OfNode      text     `json:"node_fingerprint"` // of the secret of the node that answers; null if it has none
	Barred      []string `json:"barred_nodes"`
}

func (c *call) secretCommand() *cobra.Command {
	set := cli.Command("set", "let nodes join by the --secret of this node, and by no other", func(cmd *cobra.Command, _ []string) error {
		if c.config.Secret == "" {
			return cli.Failf("Start it with --secret @FILE first.", "%s has no secret.", c.config.Self)
		}
		return c.changeSecret(cmd, fsm.SetSecret{Fingerprint: c.config.Secret, By: c.Who}, "the secret",
			"Nodes can join by the secret of "+c.config.Self+" now.")
	})
	set.Long = "Register the secret with which this node was started. To replace a secret, give all nodes the\n" +
		"new one, restart them one after the other, and run this. Members stay members in any case."
	return cli.Group("secret", "the secret by which nodes with --peers join",
		queryCommand("show", "show whether nodes can join by the secret", c.secretShow),
		set,
		cli.Command("revoke", "let no node join by a secret; members stay", func(cmd *cobra.Command, _ []string) error {
			return c.changeSecret(cmd, fsm.SetSecret{By: c.Who}, "the secret", "No node can join by a secret now, also not one that has lost its disk.")
		}),
		cli.Command("permit NAME", "let a node that was removed return by the secret", func(cmd *cobra.Command, args []string) error {
			return c.changeSecret(cmd, fsm.PermitNode{Name: args[0]}, "removed node "+args[0], args[0]+" can join by the secret now, with an empty folder.")
		}))
}

func (c *call) changeSecret(cmd *cobra.Command, change fsm.Command, subject, done string) error {
	if err := c.changeBlind(cmd.Context()); err != nil {
		return err
	}
	if err := c.propose(cmd.Context(), change, subject); err != nil {
		return err
	}
	fmt.Fprintln(c.Stderr, done)
	return nil
}

func (c *call) secretShow(cmd *cobra.Command, _ []string) error {
	j := secretJSON{State: "none", OfNode: text(c.config.Secret), Barred: []string{}}
	err := c.read(cmd.Context(), func(s *fsm.State) {
		if secret, had := s.Members().Secret(); had {
			j.State, j.Fingerprint, j.Since, j.Barred = "registered", text(secret.Fingerprint), new(stamp(secret.Wall)), append(j.Barred, secret.Barred...)
			if secret.Fingerprint == "" {
				j.State = "revoked"
			}
		}
	})
	if err != nil {
		return err
	}
	own := "another secret"
	switch j.OfNode {
	case "":
		own = "no secret"
	case j.Fingerprint:
		own = "this secret"
	default:
		if j.Fingerprint == "" {
			own = "a secret"
		}
	}
	return c.show(j, func() render.Table {
		return render.Table{
			Columns: []render.Column{{Title: "SECRET"}, {Title: "THIS NODE HAS"}, {Title: "REMOVED NAMES"}, {Title: "FINGERPRINT"}},
			Rows:    [][]string{{j.State, own, cmp.Or(strings.Join(j.Barred, ", "), "-"), j.Fingerprint.orDash()}},
		}
	})
}
