package bot_test

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
)

// pageBlocks returns the code blocks of docs/bots.md in a language. It fails if their number is not the expected one, so
// that no block stays untested.
func pageBlocks(t *testing.T, language string, want int) (blocks []string) {
	t.Helper()
	page, err := os.ReadFile("../../docs/bots.md")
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

func TestPageCommandsWorkWhenCopied(t *testing.T) {
	for _, tool := range []string{"ssh", "ssh-keygen", "python3"} {
		fronttest.Tool(t, tool)
	}
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	_, port, _ := net.SplitHostPort(h.Addr)
	commands := pageBlocks(t, "sh", 2)
	for i, command := range commands {
		before, after, found := strings.Cut(command, "-p 2222 ")
		if !found {
			t.Fatalf("the command lacks the port of moniker serve --init:\n%s", command)
		}
		commands[i] = before + "-4 -F /dev/null -o UserKnownHostsFile=known_hosts -p " + port + " " + after
	}

	dir := t.TempDir()
	reader := h.Bot("reader", "")
	for run := 1; run <= 2; run++ {
		first := exec.CommandContext(t.Context(), "sh", "-ec", commands[0])
		first.Dir = dir
		out, err := first.CombinedOutput()
		reader.Sends(`{"do":"sync"}`)
		reader.Gets("done")
		if said := strings.Count(reader.Out.String(), "The build is green."); err != nil || said != run {
			t.Fatalf("the room has %d messages after run %d: %v\n%s", said, run, err, out)
		}
	}

	h.Must(os.WriteFile(filepath.Join(dir, "pong.py"), []byte(pageBlocks(t, "python", 1)[0]), 0o600))
	starts(t, "sh", "-c", `cd "$0" && exec `+commands[1], dir)
	awaitBot(t, w, "builds")
	alice := h.InLobby("alice")
	alice.Types("builds: ping\r")
	alice.Sees("pong")
	answersOnlyPeople(t, h, "builds", "pong")
}

func TestPageObjectsFitTheProtocol(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	builds := h.Bot("builds", "")
	for line := range strings.Lines(strings.Join(pageBlocks(t, "json", 4), "")) {
		direction := fronttest.ToBot
		if strings.HasPrefix(line, `{"do":`) {
			direction = fronttest.FromBot
		}
		if err := fronttest.SchemaError(direction, line); err != nil {
			t.Errorf("%s%v", line, err)
		}
		if strings.HasPrefix(line, `{"do":"offer"`) {
			builds.Types(line)
		}
	}
	builds.Gets("done")
	h.InLobby("alice").Types("/deploy staging\r")
	if got := builds.Gets("called").Text; got != "staging" {
		t.Errorf("the bot is called with %q", got)
	}
}
