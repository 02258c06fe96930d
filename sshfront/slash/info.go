package slash

import (
	"strings"

	"moniker/fsm"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/search"
	"moniker/sshfront/chat/texts"
)

// infoCommands returns the commands for history, search, cluster status and help.
func infoCommands() []Command {
	return []Command{
		historyCommand(),
		{
			Name: "search", Usage: "[all] WORDS", FreeText: true,
			NeedsPlace: func(args string) bool {
				_, everywhere := search.CutAllKeyword(args)
				return args != "" && !strings.EqualFold(args, moreWord) && !everywhere && !strings.Contains(args, "in:")
			},
			Reads: alwaysTrue,
			Help: "show the last 50 messages here that have all WORDS, in any order and case, also inside longer words. Quotes " +
				"make a phrase. /search all WORDS searches all your rooms and DMs, and /search more shows the next page. Filters: " +
				"from:NAME, in:#ROOM, in:@NAME, and before:, after: or on: with 2026-03-05, 2026-03, today, yesterday, mon or 2d",
			Run:      runSearch,
			Complete: completeSearch,
			Synonyms: []string{"grep"},
		},
		{
			Name: "context", Usage: "[N]",
			Reads: alwaysTrue,
			Help:  "show the messages around the message that your last /search has marked [N]. The newest one is 1",
			Run:   showSearchHitContext,
		},
		mentionsCommand(),
		{
			Name:  "motd",
			Reads: alwaysTrue,
			Help:  "show the message of the day, which the operators write for everybody",
			Run:   showMotd,
		},
		{
			Name:     "cluster",
			Reads:    alwaysTrue,
			Help:     "list the nodes, which of them leads, and how many users are on each, as far as your node knows",
			Run:      runSlashCluster,
			Synonyms: []string{"nodes", "servers"},
		},
		{
			Name: "help", Usage: "[COMMAND|keys]", MaxWords: unlimitedWords,
			Reads: alwaysTrue,
			Help:  "list the commands, explain COMMAND, or list the keyboard shortcuts. /help call and /help push explain how to reach phones",
			Run:   runHelp,
			Complete: func(c Call, before, word string) []string {
				found := completeCommandName(c, before, word)
				switch {
				case before != "" || word == "":
				case word[0] == '/':
					found = append(found, completeBotCommand(c, word)...)
				default:
					found = append(found, filterByPrefix([]string{"keys", "push"}, word)...)
				}
				return found
			},
			Also:     []string{"h", "?", "commands"},
			Synonyms: []string{"man", "usage"},
		},
	}
}

func showMotd(c Call) Outcome {
	m := fsm.Query(c.View, func(st *fsm.State) setting.Motd { return st.Settings().Motd() })
	if m.Text == "" {
		return answer(c.staleStateWarning() + c.Lang.Text("There is no message of the day."))
	}
	return answer(c.staleStateWarning() + texts.FormatMotd(c.Lang, m.Nick, m.Text))
}
