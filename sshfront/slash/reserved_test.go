package slash

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"
)

func TestNamesThatBotsMayNotOfferAreFrozen(t *testing.T) {
	const released = "1bf9d53efc96da05"
	if sum := sha256.Sum256(fmt.Append(nil, reservedNames, privateNames)); fmt.Sprintf("%x", sum[:8]) != released {
		t.Error("the lists in reserved.go have changed. Restore them: a running bot may offer any other name, and a new command needs no entry")
	}
}

func TestNewCommandTakesNoNameFromBots(t *testing.T) {
	before := commandTable
	t.Cleanup(func() { commandTable = before })
	lunch := Command{Name: "lunch", Also: []string{"eat"}, Synonyms: []string{"food"}, Private: true, Run: refuseWithUsage}
	commandTable = append(slices.Clone(before), lunch)

	w := newBotCluster(t)
	names := []string{"lunch", "eat", "food", "launch"}
	w.connectBot("cook", names...)
	for _, name := range names {
		if reason := OfferRefusal(name); reason != "" {
			t.Error(reason)
		}
		if line := "/" + name + "@cook"; w.receivingBot("alice", line) != "cook" {
			t.Errorf("%s does not reach the bot: %q", line, w.run("alice", line).Answer)
		}
	}
	for _, line := range []string{"/lunch secret", "/eat secret", "/launch secret"} {
		if w.receivingBot("alice", line) != "" {
			t.Errorf("%s reaches the bot, although it may be meant for the built-in command", line)
		}
	}
}
