package admin

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
)

// nodeCAJSON describes, in JSON output, the certificate authority that a node uses.
type nodeCAJSON struct {
	Node        string     `json:"node"`
	Fingerprint nullString `json:"fingerprint"` // null if the node did not report it
	HasKey      bool       `json:"has_key"`
}

// caRotateJSON is the output of `ca rotate`.
type caRotateJSON struct {
	Fingerprint string   `json:"fingerprint"`
	NotReached  []string `json:"not_reached"`
}

func (c *call) caCommand() *cobra.Command {
	return cli.Group("ca", "show or rotate the CA that signs the nodes' certificates",
		queryCommand("show", "show which CA each node uses, and which nodes have its key", c.runCAShow),
		cli.Command("rotate", "create a new CA, and new certificates for all nodes", c.runCARotate))
}

func (c *call) runCAShow(cmd *cobra.Command, _ []string) error {
	if err := c.authorize(); err != nil {
		return err
	}
	var nodes []nodeCAJSON
	for _, n := range c.cluster.Status(cmd.Context()).Nodes {
		nodes = append(nodes, nodeCAJSON{n.Name, nullString(n.CA.Fingerprint), n.Admits})
	}
	if len(nodes) == 0 {
		return &cli.Error{
			Exit: cli.NoLeader, What: fmt.Sprintf("%s has not heard from a leader since it started, and knows no nodes yet.", c.config.Self),
			Do: "Try again in a moment, or ask another node.",
		}
	}
	return c.showList(nodes, []column[nodeCAJSON]{
		{title: "NODE", cell: func(n nodeCAJSON) string { return n.Node }},
		{title: "CA", cell: func(n nodeCAJSON) string { return n.Fingerprint.orDash() }},
		{title: "HAS KEY", cell: func(n nodeCAJSON) string {
			if !n.HasKey && n.Fingerprint == "" {
				return "-"
			}
			return yesNo(n.HasKey)
		}},
	})
}

func (c *call) runCARotate(cmd *cobra.Command, _ []string) error {
	ctx := cmd.Context()
	if err := c.beginAuditedChange(ctx); err != nil {
		return err
	}
	timeoutCtx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	fingerprint, missing, err := c.cluster.RotateCA(timeoutCtx)
	switch {
	case errors.Is(err, cluster.ErrNotVoter):
		return cli.Failf("Run this on a voter. To see them: moniker admin node list", "%s is a non-voter, and only voters have the key of the CA.", c.config.Self)
	case errors.Is(err, cluster.ErrNoLeader):
		return c.noLeaderError(ctx, statusHint)
	case err != nil:
		return cli.Failf("To see the CA of each node: moniker admin ca show", "%s cannot rotate the CA: %s.", c.config.Self, err)
	case c.json:
		return c.showJSON(caRotateJSON{fingerprint, append([]string{}, missing...)})
	}
	fmt.Fprintf(c.Stdout, "The new CA is %s\n", fingerprint)
	if len(missing) > 0 {
		fmt.Fprintf(c.Stderr, "Not reached: %s. They change to it when they are back. To see that: moniker admin ca show\n", strings.Join(missing, ", "))
	}
	return nil
}
