package bot

import (
	"moniker/fsm"
	"moniker/fsm/bot"
	"moniker/sshfront/chat"
	"moniker/sshfront/slash"
	"moniker/sshfront/text/plain"
)

// registerCommands handles the "offer" request. It sets the user's bot flag and registers the slash commands that the
// bot offers.
func (j *requestJob) registerCommands() (requestPlan, error) {
	c := fsm.SetBot{Bot: j.Bot == nil || *j.Bot}
	for _, one := range j.Commands {
		o := bot.Command{Name: one.Name, Usage: plain.SafeLine(one.Usage), Help: plain.SafeLine(one.Help)}
		switch reason := slash.OfferRefusal(o.Name); {
		case o.Name == "":
			return requestPlan{}, refusal{codeBadRequest, "The field name of a command is missing."}
		case reason != "":
			return requestPlan{}, refusal{codeBadRequest, reason}
		case len(o.Usage) > bot.MaxUsage || len(o.Help) > bot.MaxHelp:
			return requestPlan{}, refusal{codeTooLong, "The usage of a command has at most 160 bytes, and its help 480."}
		}
		if err := j.user.Actor().CheckNoKeyCodeLeak(o.Name + " " + o.Usage + " " + o.Help); err != nil {
			return requestPlan{}, err
		}
		c.Commands = append(c.Commands, o)
	}
	if !bot.ValidCommands(c.Commands) || (!c.Bot && len(c.Commands) > 0) {
		return requestPlan{}, refusal{codeBadRequest, "A bot offers at most 16 commands. Their names differ, and have up to 24 of a-z, 0-9 and -, a letter first."}
	}
	return requestPlan{change: chat.Change{Command: c.By}}, nil
}
