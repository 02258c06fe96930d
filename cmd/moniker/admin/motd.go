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
	"moniker/sshfront/text/plain"
	"moniker/sshfront/text/render"
	"moniker/sshfront/text/safe"
)

// motdJSON is the message of the day.
type motdJSON struct {
	Text   nullString `json:"text"` // null if no message is set
	By     nullString `json:"by"`   // the operator; null for a local user
	ByNick nullString `json:"by_nick"`
	Since  timestamp  `json:"since"`
}

func (c *call) motdCommand() *cobra.Command {
	set := withOperand(Text, cli.Command("set TEXT", "set the message of the day", func(cmd *cobra.Command, args []string) error {
		input := strings.Join(args, " ")
		if c.isStdinOperand(args) {
			if err := c.readInput(cmd, func(r io.Reader) (err error) {
				input, err = ReadText(r)
				return err
			}); err != nil {
				return err
			}
			c.audit.input = cli.QuoteArg(plain.SafeLine(input))
		} else if len(args) == 0 {
			return missingOperandError(cmd)
		}
		if err := c.checkOperandContiguous(args); err != nil {
			return err
		}
		if len(args) > 1 && strings.Count(c.Line, "\n") > strings.Count(input, "\n") {
			return &cli.Error{Exit: cli.Usage, What: "TEXT has line ends outside of quotes, which only separate words.", Do: "To keep them: " + stdinUsage(cmd)}
		}
		switch {
		case input == "":
			fmt.Fprintln(c.Stderr, "TEXT is empty, which deletes the message of the day.")
		case len(args) > 1 && c.Line != "" && !strings.HasSuffix(c.Line, input):
			fmt.Fprintf(c.Stderr, "Spaces, quotes and options were read as in a shell, so TEXT is: %s\nTo keep them: %s\n", plain.SafeLine(input), stdinUsage(cmd))
		}
		return c.runMotdSet(cmd, input)
	}))
	set.Long = "Set the message of the day. Connected users see it at once. Without TEXT, or\n" +
		"with -, it is read from standard input. Indents are kept, and colours are\n" +
		"removed."
	return cli.Group("motd", "manage the message of the day, shown at login",
		set,
		cli.Command("clear", "delete the message of the day", func(cmd *cobra.Command, _ []string) error { return c.runMotdSet(cmd, "") }),
		queryCommand("show", "show the message of the day, who set it and when", c.runMotdShow))
}

func (c *call) runMotdSet(cmd *cobra.Command, input string) error {
	message := trimBlankLines(safe.Text(plain.Text(input)))
	if message == "" && input != "" {
		return cli.UsageErrorf(cmd, "TEXT has no visible characters.")
	}
	var limit int64
	if err := c.readForAuditedChange(cmd.Context(), func(s *fsm.State) { limit = s.Settings().Get(setting.LimitMotd) }); err != nil {
		return err
	}
	if n := int64(utf8.RuneCountInString(message)); n > limit {
		return cli.Failf("", "TEXT has %s characters, and the limit is %s.", render.Thousands(n), render.Thousands(limit))
	}
	return c.propose(cmd.Context(), fsm.SetMotd{Text: message, By: c.Who}, "message of the day")
}

// trimBlankLines removes leading blank lines and trailing whitespace. It preserves the indentation of the first
// remaining line.
func trimBlankLines(text string) string {
	text = strings.TrimRightFunc(text, unicode.IsSpace)
	indent := len(text) - len(strings.TrimLeftFunc(text, unicode.IsSpace))
	return text[strings.LastIndexByte(text[:indent], '\n')+1:]
}

func (c *call) runMotdShow(cmd *cobra.Command, _ []string) error {
	var m setting.Motd
	var now timestamp
	if err := c.readState(cmd.Context(), func(s *fsm.State) { m, now = s.Settings().Motd(), timestamp(s.Clock()) }); err != nil {
		return err
	}
	if m.Text == "" {
		m = setting.Motd{}
	}
	j := motdJSON{nullString(m.Text), nullString(m.By), nullString(m.Nick), timestamp(m.Wall)}
	var rows []motdJSON
	if j.Text != "" {
		rows = append(rows, j)
	}
	return c.showTable(j, rows, []column[motdJSON]{
		{title: "SINCE (UTC)", cell: func(m motdJSON) string { return m.Since.format(now) }},
		{title: "BY", cell: func(m motdJSON) string { return formatActor(m.By) }},
		{title: "TEXT", cell: func(m motdJSON) string { return strings.ReplaceAll(string(m.Text), "\n", "⏎") }},
	})
}
