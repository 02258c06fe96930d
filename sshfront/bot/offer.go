package bot

import (
	"moniker/fsm"
	"moniker/fsm/bot"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/plain"
)

// offer marks the bot as one, with the slash commands that it offers.
func (j *job) offer() (step, error) {
	c := fsm.SetBot{Bot: j.Bot == nil || *j.Bot}
	for _, one := range j.Commands {
		o := bot.Command{Name: one.Name, Usage: plain.SafeLine(one.Usage), Help: plain.SafeLine(one.Help)}
		switch why := chat.OfferRefusal(o.Name); {
		case o.Name == "":
			return step{}, refusal{badRequest, "The field name of a command is missing."}
		case why != "":
			return step{}, refusal{badRequest, why}
		case len(o.Usage) > bot.MaxUsage || len(o.Help) > bot.MaxHelp:
			return step{}, refusal{tooLong, "The usage of a command has at most 160 bytes, and its help 480."}
		}
		if err := j.user.Actor().CheckNoCode(o.Name + " " + o.Usage + " " + o.Help); err != nil {
			return step{}, err
		}
		c.Commands = append(c.Commands, o)
	}
	if !bot.Whole(c.Commands) || (!c.Bot && len(c.Commands) > 0) {
		return step{}, refusal{badRequest, "A bot offers at most 16 commands. Their names differ, and have up to 24 of a-z, 0-9 and -, a letter first."}
	}
	return step{change: ops.Change{Command: c.By}}, nil
}
