package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"moniker/test/support/long"
	"moniker/test/support/rig"
)

// TestGoBotBuildsInItsOwnModule follows "Write a bot in Go" in docs/bots.md.
func TestGoBotBuildsInItsOwnModule(t *testing.T) {
	long.Only(t, "go mod tidy may download modules")
	build, rest := cutFirstExample(readSection(t, "docs/bots.md", "Write a bot in Go"))
	start, _ := cutFirstExample(rest)
	d := startDemo(t)
	clone, err := filepath.Abs(filepath.Join("..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(clone, filepath.Join(d.base, "moniker")); err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(d.base, "mybot")
	run(t, os.Environ(), "", "sh", "-ec", "mkdir \"$0\"; cd \"$0\"\n"+build, dir).Want(t, exitOK)

	start = strings.NewReplacer("./mybot", "exec ./mybot", "-F none -p 2222", "-F "+d.keylessConfig(t), "@chat1", "@n1").Replace(start)
	d.launch(t, "sh", "-ec", "cd \"$0\"\n"+start, dir)
	rig.Eventually(t, waitTimeout, "the bot offers its command", func() bool {
		return strings.Contains(d.mustAdmin(t, "bot", "list", "--json").Out, `"commands":["remind"]`)
	})
	alice := d.logIn(t, "alice", "n2")
	alice.runStep(commandStep{"/remind 0s tea", "alice: tea"})
}
