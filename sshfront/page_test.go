package sshfront

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"moniker/sshfront/internal/words"
	"moniker/sshfront/record"
)

// TestCommandsOfThePage runs the examples of "Without a terminal" in the page for users, in their
// order, as the shell of a user passes them on.
func TestCommandsOfThePage(t *testing.T) {
	page, err := os.ReadFile("../docs/scripts.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Without a terminal\n")
	_, examples, _ := strings.Cut(section, "```\n")
	examples, section, _ = strings.Cut(examples, "```")
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	bob := h.inLobby("bob")
	bob.types("/join #ops\r")
	bob.sees("#ops bob> ")
	ran := 0
	for line := range strings.Lines(examples) {
		command, _, _ := strings.Cut(line, "  #")
		command, _, _ = strings.Cut(command, " < ")
		input := ""
		if _, piped, is := strings.Cut(command, " | "); is {
			command, input = piped, "from a program\n"
		}
		words, err := words.Split(command)
		if err != nil || words[0] != "ssh" {
			t.Fatalf("%s: %v", line, err)
		}
		words = words[1:]
		plain := words[0] == "-T"
		if plain {
			words = words[1:]
		}
		user, _, _ := strings.Cut(words[0], "@")
		status, out, stderr := 0, "", ""
		if plain {
			p := h.come(user, user, false)
			p.types("from a file\n")
			p.in.Close()
			status, out = p.ends(), p.out.String()
		} else {
			status, out, stderr = h.pipes(user, strings.Join(words[1:], " "), input)
		}
		if status != 0 || stderr != "" && words[1] != "search" || out == "" && words[1] != "send" && words[1] != "join" && words[1] != "mentions" {
			t.Errorf("%s%d %q\n%s", line, status, stderr, out)
		}
		ran++
	}
	if said := strings.Join(w.said("#ops"), "|"); ran < 8 || said != "Build 214 is done|from a program" {
		t.Errorf("%d commands have run, and in #ops stands %s", ran, said)
	}
	_, example, _ := strings.Cut(section, "```json\n")
	example, _, _ = strings.Cut(example, "\n")
	var e record.Event
	if err := json.Unmarshal([]byte(example), &e); err != nil {
		t.Fatal(err)
	}
	if b, _ := json.Marshal(e); string(b) != example {
		t.Errorf("the page shows %s\nand it is      %s", example, b)
	}
}
