package admin

import (
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/setting"
	"moniker/sshfront/plain"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
)

// motdJSON is the message of the day.
type motdJSON struct {
	Text   text  `json:"text"` // null: there is none
	By     text  `json:"by"`   // the operator; null for a local user
	ByNick text  `json:"by_nick"`
	Since  stamp `json:"since"`
}

func (c *call) motdCommand() *cobra.Command {
	set := takes(Text, cli.Command("set TEXT", "set it; connected users see it at once", func(cmd *cobra.Command, args []string) error {
		typed := strings.Join(args, " ")
		if c.piped(args) {
			if err := c.readInput(cmd, func(r io.Reader) (err error) {
				typed, err = ReadText(r)
				return err
			}); err != nil {
				return err
			}
			c.act.input = cli.QuoteArg(plain.SafeLine(typed))
		} else if len(args) == 0 {
			return missing(cmd)
		}
		if err := c.checkTogether(args); err != nil {
			return err
		}
		if len(args) > 1 && strings.Count(c.Line, "\n") > strings.Count(typed, "\n") {
			return &cli.Error{Exit: cli.Usage, What: "TEXT has line ends outside of quotes, which only separate words.", Do: "To keep them: " + withStdin(cmd)}
		}
		switch {
		case typed == "":
			fmt.Fprintln(c.Stderr, "TEXT is empty, which deletes the message of the day.")
		case len(args) > 1 && c.Line != "" && !strings.HasSuffix(c.Line, typed):
			fmt.Fprintf(c.Stderr, "Blanks, quotes and options were read as in a shell, so TEXT is: %s\nTo keep them: %s\n", plain.SafeLine(typed), withStdin(cmd))
		}
		return c.motdSet(cmd, typed)
	}))
	set.Long = "Set the message of the day. Connected users see it at once. Without TEXT, or with -, it is read\n" +
		"from standard input: moniker admin motd set < FILE. Indents are kept, and colours are removed."
	return cli.Group("motd", "the message of the day, shown at login",
		set,
		cli.Command("clear", "delete it", func(cmd *cobra.Command, _ []string) error { return c.motdSet(cmd, "") }),
		queryCommand("show", "show it, who set it and when", c.motdShow))
}

func (c *call) motdSet(cmd *cobra.Command, typed string) error {
	message := trimLines(safe.Text(plain.Text(typed)))
	if message == "" && typed != "" {
		return cli.UsageErrorf(cmd, "TEXT has no visible characters.")
	}
	var limit int64
	if err := c.change(cmd.Context(), func(s *fsm.State) { limit = s.Settings().Get(setting.LimitMotd) }); err != nil {
		return err
	}
	if n := int64(utf8.RuneCountInString(message)); n > limit {
		return cli.Failf("", "TEXT has %s characters, and the limit is %s.", render.Thousands(n), render.Thousands(limit))
	}
	return c.propose(cmd.Context(), fsm.SetMotd{Text: message, By: c.Who}, "message of the day")
}

// trimLines removes the empty lines around a text, and the blanks at its end. The indent stays.
func trimLines(text string) string {
	text = strings.TrimRightFunc(text, unicode.IsSpace)
	indent := len(text) - len(strings.TrimLeftFunc(text, unicode.IsSpace))
	return text[strings.LastIndexByte(text[:indent], '\n')+1:]
}

func (c *call) motdShow(cmd *cobra.Command, _ []string) error {
	var m setting.Motd
	var now stamp
	if err := c.read(cmd.Context(), func(s *fsm.State) { m, now = s.Settings().Motd(), stamp(s.Clock()) }); err != nil {
		return err
	}
	if m.Text == "" {
		m = setting.Motd{}
	}
	j := motdJSON{text(m.Text), text(m.By), text(m.Nick), stamp(m.Wall)}
	var rows []motdJSON
	if j.Text != "" {
		rows = append(rows, j)
	}
	return showTable(c, j, rows, []column[motdJSON]{
		{title: "SINCE (UTC)", cell: func(m motdJSON) string { return m.Since.clock(now) }},
		{title: "BY", cell: func(m motdJSON) string { return by(m.By) }},
		{title: "TEXT", cell: func(m motdJSON) string { return strings.ReplaceAll(string(m.Text), "\n", "⏎") }},
	})
}
