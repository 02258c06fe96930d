package admin

import (
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
)

// botJSON describes a bot in JSON output.
type botJSON struct {
	Nick             nullString  `json:"nick"` // the bot's latest nickname
	Identity         id.Identity `json:"identity"`
	MarkedByOperator bool        `json:"marked_by_operator"` // an operator marked the user as a bot; false if the bot marked itself
	Online           bool        `json:"online"`
	Commands         []string    `json:"commands"`
}

func (c *call) botCommand() *cobra.Command {
	add := cli.Command("add NAME", "mark a user as a bot", func(cmd *cobra.Command, args []string) error { return c.markBot(cmd, args[0], true) })
	remove := cli.Command("remove NAME", "remove a bot's mark and the commands that it offers", func(cmd *cobra.Command, args []string) error {
		return c.markBot(cmd, args[0], false)
	})
	group := cli.Group("bot", "list bots, and mark users as bots", queryCommand("list", "list the bots", c.runBotList), withOperand(User, add), withOperand(User, remove))
	group.Long = "List bots, and mark users as bots. A bot has a mark after its nickname. It can\n" +
		"set the mark itself, but cannot remove a mark that an operator has set." + userArgHelp + userKeyHelp
	return group
}

func (c *call) markBot(cmd *cobra.Command, arg string, isBot bool) error {
	who, err := c.parseUserArg(cmd, arg)
	if err != nil {
		return err
	}
	found, err := who.resolve(cmd.Context(), c.readForAuditedChange, nil)
	if err != nil {
		return err
	}
	return c.propose(cmd.Context(), fsm.MarkBot{Who: id.Identity(found.subject), Bot: isBot, By: c.Who}, "bot "+found.shortName())
}

func (c *call) runBotList(cmd *cobra.Command, _ []string) error {
	bots := []botJSON{}
	if err := c.readState(cmd.Context(), func(s *fsm.State) {
		for _, b := range s.Bots().Bots() {
			p, _ := s.Users().Get(b.ID)
			j := botJSON{nullString(p.Nick), b.ID, b.Marked, s.Lease().Present(b.ID), []string{}}
			for _, o := range b.Commands {
				j.Commands = append(j.Commands, o.Name)
			}
			bots = append(bots, j)
		}
	}); err != nil {
		return err
	}
	return c.showList(bots, []column[botJSON]{
		{title: "NAME", cell: func(b botJSON) string { return string(b.Nick) }},
		{title: "KEY", cell: func(b botJSON) string { return shortKey(b.Identity) }},
		{title: "ONLINE", cell: func(b botJSON) string { return yesNo(b.Online) }},
		{title: "COMMANDS", cell: func(b botJSON) string { return strings.Join(b.Commands, " ") }},
	})
}
