package slash

import (
	"moniker/fsm"
	"moniker/fsm/setting"
)

func newSlashForgetCommand() Command {
	return Command{
		Name: "forget", Usage: "[CODE]", isUseless: isForgetOff,
		Help: "permanently erase yourself from this server, if its operators allow that: your nicknames, keys, preferences, messages " +
			"and DMs. It first shows what would be erased, and a CODE to continue",
		Run:      runSlashForget,
		Synonyms: []string{"forgetme", "erase"},
	}
}

func isForgetOff(c Call) bool { return fsm.QuerySetting(c.View, setting.Forget) == 0 }

// runSlashForget implements /forget. Without arguments, it shows what would be erased and a confirmation code. Given
// that code, it erases the user.
func runSlashForget(c Call) Outcome {
	if c.Args != "" {
		return c.toOutcome(c.EraseAccount(c.Args))
	}
	text, question, err := c.EraseAccountPrompt()
	if err != nil {
		return c.errorOutcome(err)
	}
	return Outcome{Answer: text, ConfirmationKey: question}
}
