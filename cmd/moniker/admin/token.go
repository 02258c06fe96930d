package admin

import (
	"context"
	"crypto/rand"
	"fmt"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/sshfront/render"
	"moniker/transport"
)

// tokenJSON is a join token without its secret.
type tokenJSON struct {
	ID      string `json:"id"`
	Role    string `json:"role"`
	Expires int64  `json:"expires_in_ms"`
	By      text   `json:"by"`
	Since   stamp  `json:"since"`
	Used    text   `json:"used_by"`
}

// madeTokenJSON is the answer to `token create`. Only this answer has the secret.
type madeTokenJSON struct {
	Token   string `json:"token"`
	ID      string `json:"id"`
	Role    string `json:"role"`
	Expires int64  `json:"expires_in_ms"`
}

func (c *call) tokenCommand() *cobra.Command {
	return cli.Group("token", "tokens with which new nodes join, each once, and the secret of --peers",
		c.tokenCreate(), c.secretCommand(),
		queryCommand("list", "list all tokens that have not expired", c.tokenList),
		cli.Command("revoke ID", "revoke a token; a node that has used it stays", func(cmd *cobra.Command, args []string) error {
			if err := c.changeBlind(cmd.Context()); err != nil {
				return err
			}
			return c.propose(cmd.Context(), fsm.RevokeToken{ID: args[0]}, "token "+args[0])
		}))
}

func (c *call) tokenCreate() *cobra.Command {
	var ttl string
	var nonVoter bool
	cmd := cli.Command("create", "print a new token; it is not shown again", func(cmd *cobra.Command, _ []string) error {
		span, err := spanFlag(cmd, "--ttl", ttl, 30*id.Day)
		if err != nil {
			return err
		}
		role := member.Voter
		if nonVoter {
			role = member.NonVoter
		}
		return c.makeToken(cmd.Context(), role, span)
	})
	cmd.Flags().StringVar(&ttl, "ttl", "1h", "how long it is valid")
	cmd.Flags().BoolVar(&nonVoter, "non-voter", false, "let the node join as a non-voter")
	return cmd
}

func (c *call) makeToken(ctx context.Context, role member.Role, ttl id.Duration) error {
	if err := c.changeBlind(ctx); err != nil {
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
		return c.showJSON(madeTokenJSON{Token: token.Text(), ID: token.ID, Role: roleName(role), Expires: ttl.Milliseconds()})
	}
	fmt.Fprintln(c.Stdout, token.Text())
	fmt.Fprintf(c.Stderr, "One node can join with this token within %s: moniker serve ... --join ADDR --token @FILE\n", exactSpan(ttl))
	return nil
}

func (c *call) tokenList(cmd *cobra.Command, _ []string) error {
	tokens := []tokenJSON{}
	err := c.read(cmd.Context(), func(s *fsm.State) {
		for _, k := range s.Members().Tokens() {
			if k.Expires <= s.Time() {
				continue
			}
			used := text(k.Used)
			if m, ok := s.Members().Member(k.Used); ok {
				used = text(m.Name)
			}
			tokens = append(tokens, tokenJSON{
				ID: k.ID, Role: roleName(k.Role), Expires: until(k.Expires, s.Time()), By: text(k.By), Since: stamp(k.Wall), Used: used,
			})
		}
	})
	if err != nil {
		return err
	}
	return c.show(tokens, func() render.Table {
		t := render.Table{Columns: []render.Column{{Title: "TOKEN"}, {Title: "ROLE"}, {Title: "LEFT"}, {Title: "USED BY"}, {Title: "BY"}}}
		for _, k := range tokens {
			t.Rows = append(t.Rows, []string{k.ID, k.Role, left(k.Expires), k.Used.orDash(), by(k.By)})
		}
		return t
	})
}
