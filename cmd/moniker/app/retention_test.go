package app

import (
	"strings"
	"testing"

	"moniker/cmd/moniker/node/config"
)

func TestRestoringBackupOrRecoveringCopyClearsRetentionPeriods(t *testing.T) {
	t.Parallel()
	first := newBootstrapConfig(t, "n1")
	_, stop := startAndWait(t, first)
	allowAnyKey(t, first)
	mustRunAdmin(t, first, "room", "keep", "lobby", "3y")
	mustRunAdmin(t, first, "setting", "set", "retention.age", "6min")
	mustRunAdmin(t, first, "setting", "set", "retention.bytes", "1GB")
	second, output := restoreBackup(t, mustRunAdmin(t, first, "backup"))
	must(t, stop())
	for output, c := range map[string]config.Config{output: second, recoverFromCopy(t, first): first} {
		startAndWait(t, c)
		rules := func() string {
			return mustRunAdmin(t, c, "setting", "get", "retention.age", "--json") + mustRunAdmin(t, c, "setting", "get", "retention.bytes") + mustRunAdmin(t, c, "room", "show", "lobby", "--json")
		}
		wantContains(t, rules(), `"value":"0s"`, "\n1000000000\n", `"keeps_ms":null`)
		_, commands, _ := strings.Cut(output, "what it erases):\n")
		commands, _, isOpen := strings.Cut(commands, "Any key may log in.")
		if !isOpen {
			t.Errorf("the output does not say that the server is open:\n%s", output)
		}
		for line := range strings.Lines(strings.ReplaceAll(commands, "'", "")) {
			_, args, _ := strings.Cut(line, c.Dir)
			mustRunAdmin(t, c, strings.Fields(args)...)
		}
		wantContains(t, rules(), `"value":"6m0s"`, `"keeps_ms":360000`)
	}
}
