package overssh

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

// docCodeBlocks returns the code blocks in docs/bots.md that use the given language. It fails the test unless the
// number of blocks equals want, so that a new block cannot go untested.
func docCodeBlocks(t *testing.T, language string, want int) (blocks []string) {
	t.Helper()
	page, err := os.ReadFile("../../../docs/bots.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, found := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		blocks = append(blocks, found[1])
	}
	if len(blocks) != want {
		t.Fatalf("the page has %d blocks of %s, want %d", len(blocks), language, want)
	}
	return blocks
}

func TestDocumentedShellCommandsWork(t *testing.T) {
	for _, tool := range []string{"ssh", "ssh-keygen", "python3"} {
		fronttest.RequireTool(t, tool)
	}
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	_, port, _ := net.SplitHostPort(h.Addr)
	commands := docCodeBlocks(t, "sh", 4)[:2] // TestGoBotBuildsInItsOwnModule in test/e2e runs the other two.
	for i, command := range commands {
		before, after, found := strings.Cut(command, "-p 2222 ")
		if !found {
			t.Fatalf("the command lacks the port of moniker serve --init:\n%s", command)
		}
		commands[i] = before + "-4 -o HostName=localhost -o UserKnownHostsFile=known_hosts -p " + port + " " + after
	}

	dir := t.TempDir()
	reader := h.LogInBot("reader", "")
	for run := 1; run <= 2; run++ {
		first := exec.CommandContext(t.Context(), "sh", "-ec", commands[0])
		first.Dir = dir
		out, err := first.CombinedOutput()
		reader.Send(`{"do":"sync"}`)
		reader.WaitForEvent("done")
		if said := strings.Count(reader.Out.String(), "The build is green."); err != nil || said != run {
			t.Fatalf("the room has %d messages after run %d: %v\n%s", said, run, err, out)
		}
	}

	h.Must(os.WriteFile(filepath.Join(dir, "pong.py"), []byte(docCodeBlocks(t, "python", 1)[0]), 0o600))
	startProcess(t, "sh", "-c", `cd "$0" && exec `+commands[1], dir)
	awaitBot(t, w, "builds")
	alice := h.LogInToLobby("alice")
	alice.Type("builds: ping\r")
	alice.WaitForText("pong")
	assertRepliesOnlyToHumans(t, h, "builds", "pong")
}

func TestDocumentedJSONMatchesSchema(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	builds := h.LogInBot("builds", "")
	for line := range strings.Lines(strings.Join(docCodeBlocks(t, "json", 5), "")) {
		direction := fronttest.ToBot
		if strings.HasPrefix(line, `{"do":`) {
			direction = fronttest.FromBot
		}
		if err := fronttest.ValidateSchema(direction, line); err != nil {
			t.Errorf("%s does not match the schema: %v", line, err)
		}
		if strings.HasPrefix(line, `{"do":"offer"`) {
			builds.Type(line)
		}
	}
	builds.WaitForEvent("done")
	h.LogInToLobby("alice").Type("/deploy staging\r")
	if got := builds.WaitForEvent("called").Text; got != "staging" {
		t.Errorf("the bot is called with %q", got)
	}
}
