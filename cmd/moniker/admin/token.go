package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/transport"
)

// tokenJSON is a join token without its secret.
type tokenJSON struct {
	ID      string     `json:"id"`
	Role    string     `json:"role"`
	Expires int64      `json:"expires_in_ms"`
	By      nullString `json:"by"`
	Since   timestamp  `json:"since"`
	UsedBy  nullString `json:"used_by"`
}

// tokenCreateJSON is the output of `token create`. It is the only output that includes the token's secret.
type tokenCreateJSON struct {
	Token   string `json:"token"`
	ID      string `json:"id"`
	Role    string `json:"role"`
	Expires int64  `json:"expires_in_ms"`
}

func (c *call) tokenCommand() *cobra.Command {
	return cli.Group("token", "manage single-use join tokens and the secret of --peers",
		c.tokenCreateCommand(), c.secretCommand(),
		queryCommand("list", "list all join tokens that have not expired", c.runTokenList),
		cli.Command("revoke ID", "revoke a join token; a node that has used it stays", func(cmd *cobra.Command, args []string) error {
			if recorded := transport.HideSecrets(args[0]); cli.Redact(recorded) != recorded { // the argument looks like a secret, which must stay out of the audit log
				return cli.Failf("To revoke the secret of --peers: moniker admin token secret revoke", "this is not the ID of a join token.")
			}
			if err := c.beginAuditedChange(cmd.Context()); err != nil {
				return err
			}
			return c.propose(cmd.Context(), fsm.RevokeToken{ID: args[0]}, "token "+args[0])
		}))
}

func (c *call) tokenCreateCommand() *cobra.Command {
	var ttl string
	var nonVoter bool
	cmd := cli.Command("create", "print a new join token; it is not shown again", func(cmd *cobra.Command, _ []string) error {
		span, err := parseDurationFlag(cmd, "--ttl", ttl, 30*id.Day)
		if err != nil {
			return err
		}
		role := member.Voter
		if nonVoter {
			role = member.NonVoter
		}
		return c.runTokenCreate(cmd.Context(), role, span)
	})
	cmd.Flags().StringVar(&ttl, "ttl", "1h", "how long the join token is valid")
	cmd.Flags().BoolVar(&nonVoter, "non-voter", false, "let the node join as a non-voter")
	return cmd
}

func (c *call) runTokenCreate(ctx context.Context, role member.Role, ttl id.Duration) error {
	var self member.Member
	if err := c.readForAuditedChange(ctx, func(s *fsm.State) { self, _ = s.Members().Named(c.config.Self) }); err != nil {
		return err
	}
	token, err := transport.NewJoinToken(rand.Reader)
	if err != nil {
		return cli.Failf("", "%s could not get random numbers.", c.config.Self)
	}
	made := fsm.MakeToken{ID: token.ID, Key256: token.Key(), Role: role, TTL: ttl, By: c.Who}
	if err := c.propose(ctx, made, "token "+token.ID); err != nil {
		return err
	}
	if c.json {
		return c.showJSON(tokenCreateJSON{Token: token.Text(), ID: token.ID, Role: roleName(role), Expires: ttl.Milliseconds()})
	}
	fmt.Fprintln(c.Stdout, token.Text())
	fmt.Fprintf(c.Stderr, "One node can join with this token within %s: moniker serve ... --join ADDR --token @FILE\n", formatExactDuration(ttl))
	if host, port, _ := net.SplitHostPort(self.Peer); host == "localhost" || net.ParseIP(host).IsLoopback() {
		fmt.Fprintf(c.Stderr, "Other machines cannot reach %s at %s. For a node there, first restart %[1]s with: --peer :%[3]s --advertise-peer HOST:%[3]s\n", self.Name, self.Peer, port)
	}
	return nil
}

func (c *call) runTokenList(cmd *cobra.Command, _ []string) error {
	tokens := []tokenJSON{}
	err := c.readState(cmd.Context(), func(s *fsm.State) {
		for _, k := range s.Members().Tokens() {
			if k.Expires <= s.Time() {
				continue
			}
			used := nullString(k.Used)
			if m, ok := s.Members().Member(k.Used); ok {
				used = nullString(m.Name)
			}
			tokens = append(tokens, tokenJSON{
				ID: k.ID, Role: roleName(k.Role), Expires: millisUntil(k.Expires, s.Time()), By: nullString(k.By), Since: timestamp(k.Wall), UsedBy: used,
			})
		}
	})
	if err != nil {
		return err
	}
	return c.showList(tokens, []column[tokenJSON]{
		{title: "TOKEN", cell: func(k tokenJSON) string { return k.ID }},
		{title: "ROLE", cell: func(k tokenJSON) string { return k.Role }},
		{title: "LEFT", cell: func(k tokenJSON) string { return formatTimeLeft(k.Expires) }},
		{title: "USED BY", cell: func(k tokenJSON) string { return k.UsedBy.orDash() }},
		{title: "BY", cell: func(k tokenJSON) string { return formatActor(k.By) }},
	})
}

// secretJSON describes the secret that the nodes share.
type secretJSON struct {
	State           string     `json:"state"`            // "registered", "revoked" or "none"
	Fingerprint     nullString `json:"fingerprint"`      // fingerprint of the cluster's secret; null unless the state is "registered"
	Since           *timestamp `json:"since"`            // when the secret was registered or revoked; null if the state is "none"
	NodeFingerprint nullString `json:"node_fingerprint"` // fingerprint of the queried node's own secret; null if it has none
	BannedNodes     []string   `json:"barred_nodes"`
}

func (c *call) secretCommand() *cobra.Command {
	set := cli.Command("set", "let nodes join with this node's --secret, and no other", func(cmd *cobra.Command, _ []string) error {
		if err := c.beginAuditedChange(cmd.Context()); err != nil {
			return err
		}
		if c.config.Secret == "" {
			return cli.Failf("Start it with --secret @FILE first.", "%s has no secret.", c.config.Self)
		}
		return c.changeJoinSecret(cmd, fsm.SetSecret{Fingerprint: c.config.Secret, By: c.Who}, "the secret",
			"Nodes can join by the secret of "+c.config.Self+" now.")
	})
	set.Long = "Register the secret with which this node was started. To replace a secret, give\n" +
		"all nodes the new one, restart them one after the other, and run this. Nodes\n" +
		"that have joined stay in the cluster."
	return cli.Group("secret", "manage the secret that nodes with --peers use to join",
		queryCommand("show", "show whether nodes can join by the secret", c.runSecretShow),
		set,
		cli.Command("revoke", "stop nodes from joining by a secret; current nodes stay", func(cmd *cobra.Command, _ []string) error {
			return c.changeJoinSecret(cmd, fsm.SetSecret{By: c.Who}, "the secret", "No node can join by a secret now, not even one that has lost its disk.")
		}),
		cli.Command("permit NAME", "let a removed node rejoin by the secret", func(cmd *cobra.Command, args []string) error {
			return c.changeJoinSecret(cmd, fsm.PermitNode{Name: args[0]}, "removed node "+args[0], args[0]+" can join by the secret now, with an empty data directory.")
		}))
}

func (c *call) changeJoinSecret(cmd *cobra.Command, change fsm.Command, subject, done string) error {
	if err := c.beginAuditedChange(cmd.Context()); err != nil {
		return err
	}
	if err := c.propose(cmd.Context(), change, subject); err != nil {
		return err
	}
	fmt.Fprintln(c.Stderr, done)
	return nil
}

func (c *call) runSecretShow(cmd *cobra.Command, _ []string) error {
	j := secretJSON{State: "none", NodeFingerprint: nullString(c.config.Secret), BannedNodes: []string{}}
	err := c.readState(cmd.Context(), func(s *fsm.State) {
		if secret, had := s.Members().Secret(); had {
			j.State = "registered"
			j.Fingerprint = nullString(secret.Fingerprint)
			j.Since = new(timestamp(secret.Wall))
			j.BannedNodes = append(j.BannedNodes, secret.BlockedNames...)
			if secret.Fingerprint == "" {
				j.State = "revoked"
			}
		}
	})
	if err != nil {
		return err
	}
	own := "another secret"
	switch j.NodeFingerprint {
	case "":
		own = "no secret"
	case j.Fingerprint:
		own = "this secret"
	default:
		if j.Fingerprint == "" {
			own = "a secret"
		}
	}
	return c.showTable(j, []secretJSON{j}, []column[secretJSON]{
		{title: "SECRET", cell: func(s secretJSON) string { return s.State }},
		{title: "THIS NODE HAS", cell: func(secretJSON) string { return own }},
		{title: "REMOVED NAMES", cell: func(s secretJSON) string { return cmp.Or(strings.Join(s.BannedNodes, ", "), "-") }},
		{title: "FINGERPRINT", cell: func(s secretJSON) string { return s.Fingerprint.orDash() }},
	})
}
