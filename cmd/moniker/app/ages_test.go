package app

import (
	"strings"
	"testing"
)

func TestOldStateBeginsWithoutAges(t *testing.T) {
	t.Parallel()
	first := founder(t, "n1")
	_, stop := ready(t, first)
	adminOf(t, first, "room", "keep", "lobby", "3y")
	adminOf(t, first, "setting", "set", "retention.age", "6min")
	adminOf(t, first, "setting", "set", "retention.bytes", "1GB")
	second, said := restored(t, adminOf(t, first, "backup"))
	must(t, stop())
	for said, c := range map[string]Config{said: second, recovered(t, first): first} {
		ready(t, c)
		rules := func() string {
			return adminOf(t, c, "setting", "get", "retention.age", "--json") + adminOf(t, c, "setting", "get", "retention.bytes") + adminOf(t, c, "room", "show", "lobby", "--json")
		}
		wantIn(t, rules(), `"value":"0s"`, "\n1000000000\n", `"keeps_ms":null`)
		_, commands, _ := strings.Cut(said, "what it erases):\n")
		for line := range strings.Lines(strings.ReplaceAll(commands, "'", "")) {
			_, args, _ := strings.Cut(line, c.Dir)
			adminOf(t, c, strings.Fields(args)...)
		}
		wantIn(t, rules(), `"value":"6m0s"`, `"keeps_ms":360000`)
	}
}
