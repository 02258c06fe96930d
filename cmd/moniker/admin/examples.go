package admin

import (
	"strings"

	"github.com/spf13/cobra"
)

// addExamples sets the examples of all commands below parent. The prefix is the start of their keys in examples.
func addExamples(parent *cobra.Command, prefix string) {
	for _, cmd := range parent.Commands() {
		path := prefix + cmd.Name()
		if lines, ok := examples[path]; ok {
			cmd.Example = "  " + strings.Join(lines, "\n  ")
		}
		addExamples(cmd, path+" ")
	}
}

// examples holds the examples for the help of each command that has arguments or options.
var examples = map[string][]string{
	"allow add": {
		"moniker admin allow add alice.pub",
		"moniker admin allow add --note laptop bob.pub",
		"ssh -T -p 2222 chat1 admin allow add < alice.pub",
	},
	"allow remove": {"moniker admin allow remove alice.pub"},
	"allow sync": {
		"moniker admin allow sync --dry-run authorized_keys",
		"moniker admin allow sync < authorized_keys",
	},
	"archive accept-loss": {
		"moniker admin archive accept-loss",
		"moniker admin archive accept-loss --yes",
	},
	"archive fill": {
		"moniker admin archive fill --from chat.backup",
		"ssh -T -p 2222 chat1 admin archive fill < chat.backup",
	},
	"audit": {
		"moniker admin audit --last 20",
		"moniker admin audit --by alice --since 7d",
	},
	"backup": {
		"moniker admin backup --to chat.backup",
		"ssh -T -p 2222 chat1 admin backup > NEW-FILE    # run umask 077 first",
	},
	"ban add": {
		"moniker admin ban add mallory --for 7d --reason spam",
		"moniker admin ban add mallory --address --dry-run",
		"moniker admin ban add 192.0.2.0/24",
	},
	"ban remove": {
		"moniker admin ban remove mallory",
		"moniker admin ban remove 192.0.2.0/24",
	},
	"bot add":    {"moniker admin bot add deploybot"},
	"bot remove": {"moniker admin bot remove deploybot"},
	"card": {
		"moniker admin card > card.txt",
		"ssh -T -p 2222 chat1 admin card",
	},
	"hostkey rotate": {
		"moniker admin hostkey rotate",
		"moniker admin hostkey rotate --finish",
	},
	"key add": {
		"moniker admin key add alice new-laptop.pub",
		"ssh -T -p 2222 chat1 admin key add alice < new-laptop.pub",
	},
	"key list":   {"moniker admin key list alice"},
	"key remove": {"moniker admin key remove alice old-laptop.pub"},
	"message delete": {
		"moniker admin message delete mallory",
		"moniker admin message delete mallory --room '#lobby'",
	},
	"motd set": {
		"moniker admin motd set 'Maintenance on Friday at 18:00 UTC'",
		"moniker admin motd set < motd.txt",
	},
	"mute add":        {"moniker admin mute add mallory --for 2h --reason flooding"},
	"mute remove":     {"moniker admin mute remove mallory"},
	"nick history":    {"moniker admin nick history alice"},
	"nick permit":     {"moniker admin nick permit support"},
	"nick refuse":     {"moniker admin nick refuse support"},
	"nick register":   {"moniker admin nick register alice"},
	"nick release":    {"moniker admin nick release alice"},
	"nick rename":     {"moniker admin nick rename bob robert"},
	"nick reserve":    {"moniker admin nick reserve alice alice.pub"},
	"nick show":       {"moniker admin nick show alice"},
	"nick unregister": {"moniker admin nick unregister alice"},
	"node demote":     {"moniker admin node demote chat3"},
	"node lead":       {"moniker admin node lead chat2"},
	"node promote":    {"moniker admin node promote chat3"},
	"node remove":     {"moniker admin node remove chat3"},
	"operator add": {
		"moniker admin operator add alice",
		"ssh -T -p 2222 chat1 admin operator add < bob.pub",
	},
	"operator remove": {"moniker admin operator remove alice", "moniker admin operator remove bob.pub"},
	"person export":   {"moniker admin person export alice > alice.jsonl"},
	"person forget":   {"moniker admin person forget mallory"},
	"room default": {
		"moniker admin room default '#announce'",
		"moniker admin room default '#announce' --off",
	},
	"room delete": {
		"moniker admin room delete '#ops'",
		"moniker admin room delete '#ops' --closed",
	},
	"room export": {"moniker admin room export '#ops' --since 7d > ops.jsonl"},
	"room keep": {
		"moniker admin room keep '#ops' 30d",
		"moniker admin room keep '#ops' default",
	},
	"room list": {
		"moniker admin room list",
		"moniker admin room list --closed",
	},
	"room show":    {"moniker admin room show '#ops'"},
	"session kick": {"moniker admin session kick chat2-4fc1"},
	"setting get":  {"moniker admin setting get lease.grace"},
	"setting set": {
		"moniker admin setting set lease.grace 30min",
		"moniker admin setting set retention.age 90d",
	},
	"status": {
		"moniker admin status",
		"moniker admin status --strict",
	},
	"team list": {
		"moniker admin team list",
		"moniker admin team list --json",
		"moniker admin team list --file > team.txt",
	},
	"team sync": {
		"moniker admin team sync --dry-run team.txt",
		"moniker admin team sync team.txt",
		"moniker admin team sync --confirm bob team.txt",
		"ssh -T -p 2222 chat1 admin team sync < team.txt",
	},
	"token create": {
		"moniker admin token create",
		"moniker admin token create --ttl 2h --non-voter",
	},
	"token revoke":        {"moniker admin token revoke 3f9a1c07b2e45d68"},
	"token secret permit": {"moniker admin token secret permit chat3"},
	"watch": {
		"moniker admin watch",
		"moniker admin watch alice bob --json",
	},
}
