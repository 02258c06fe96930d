package admin

import (
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/nick"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
)

// operatorJSON is an operator.
type operatorJSON struct {
	Identity id.Identity `json:"identity"`
	Note     text        `json:"note"`
	By       text        `json:"by"`
	Since    stamp       `json:"since"`
}

func (c *call) operatorCommand() *cobra.Command {
	return cli.Group("operator", "keys that may use admin over SSH",
		queryCommand("list", "list all operators", c.operatorList),
		c.addKey("make a key an operator's", "", func(cmd *cobra.Command, who id.Identity, note string) error {
			return c.propose(cmd.Context(), fsm.AddOperator{Identity: who, Note: note, By: c.Who}, "operator "+short(who))
		}),
		c.removeKey("remove an operator", func(cmd *cobra.Command, who id.Identity) error {
			return c.propose(cmd.Context(), fsm.RemoveOperator{Identity: who}, "operator "+short(who))
		}))
}

// addKey returns a command that adds a key and a note to a list.
func (c *call) addKey(description, more string, add func(cmd *cobra.Command, who id.Identity, note string) error) *cobra.Command {
	var note string
	cmd := cli.Command("add KEY", description, func(cmd *cobra.Command, args []string) error {
		who, comment, err := parseKey(cmd, args)
		if err != nil {
			return err
		}
		if note == "" {
			note = comment
		}
		if note = safe.Line(note); len(note) > fsm.MaxNote {
			return tooLong("the note", fsm.MaxNote)
		}
		if err := c.changeBlind(cmd.Context()); err != nil {
			return err
		}
		return add(cmd, who, note)
	})
	cmd.Long = "KEY is a fingerprint (SHA256:...) or the line of a .pub file." + more
	cmd.Args = cobra.ArbitraryArgs // a .pub line without quotes arrives as several arguments
	cmd.Flags().StringVar(&note, "note", "", "a note about the key; without it, the comment of the .pub line")
	cli.AllowEmpty(cmd.Flags(), "note")
	return cmd
}

// removeKey returns a command that removes a key from a list.
func (c *call) removeKey(description string, remove func(cmd *cobra.Command, who id.Identity) error) *cobra.Command {
	return cli.Command("remove KEY", description, func(cmd *cobra.Command, args []string) error {
		who, _, err := parseKey(cmd, args)
		if err != nil {
			return err
		}
		if err := c.changeBlind(cmd.Context()); err != nil {
			return err
		}
		return remove(cmd, who)
	})
}

func (c *call) operatorList(cmd *cobra.Command, _ []string) error {
	operators := []operatorJSON{}
	var now stamp
	err := c.read(cmd.Context(), func(s *fsm.State) {
		now = stamp(s.Clock())
		for _, o := range s.Members().Operators() {
			operators = append(operators, operatorJSON{Identity: o.ID, Note: text(o.Note), By: text(o.By), Since: stamp(o.Wall)})
		}
	})
	if err != nil {
		return err
	}
	return c.show(operators, func() render.Table {
		t := render.Table{Columns: []render.Column{{Title: "KEY"}, {Title: "NOTE"}, {Title: "SINCE (UTC)"}, {Title: "BY"}}}
		for _, o := range operators {
			t.Rows = append(t.Rows, []string{string(o.Identity), o.Note.orDash(), o.Since.clock(now), by(o.By)})
		}
		return t
	})
}

// parseKey parses a fingerprint, or the line of a .pub file, whose comment it returns.
func parseKey(cmd *cobra.Command, args []string) (id.Identity, string, error) {
	line := strings.TrimSpace(strings.Join(args, " "))
	if strings.HasPrefix(line, "SHA256:") {
		who, err := fingerprint(line)
		return who, "", err
	}
	if line == "" {
		return "", "", cli.UsageErrorf(cmd, "KEY is missing.")
	}
	pub, comment, _, _, err := ssh.ParseAuthorizedKey([]byte(line))
	if name, notName := nick.Parse(line); err != nil && notName == nil {
		return "", "", &cli.Error{Exit: cli.Usage, What: name.Display + " is a name, not a key.", Do: "To see its key: moniker admin nick show " + name.Display}
	}
	if err != nil {
		return "", "", &cli.Error{Exit: cli.Usage, What: "this is not a key.", Do: "KEY is a fingerprint (SHA256:...) or the line of a .pub file."}
	}
	return id.Identity(ssh.FingerprintSHA256(pub)), comment, nil
}

// fingerprint checks that a fingerprint is complete.
func fingerprint(line string) (id.Identity, error) {
	const sha256Length = 43 // 32 bytes in unpadded base64
	if rest := strings.TrimPrefix(line, "SHA256:"); len(rest) == sha256Length && !strings.ContainsFunc(rest, notBase64) {
		return id.Identity(line), nil
	}
	return "", &cli.Error{Exit: cli.Usage, What: "this fingerprint is not complete.", Do: "To see a complete one: ssh-keygen -lf FILE.pub"}
}

func notBase64(r rune) bool {
	return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '+' && r != '/'
}
