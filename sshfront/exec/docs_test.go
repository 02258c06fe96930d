package exec_test

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"moniker/sshfront/chat/record"
	"moniker/sshfront/text/words"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

// TestDocumentedExampleCommandsWork runs the examples in the section "Without a terminal" of docs/scripts.md, in
// order. It splits their arguments as a shell would.
func TestDocumentedExampleCommandsWork(t *testing.T) {
	page, err := os.ReadFile("../../docs/scripts.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Without a terminal\n")
	_, examples, _ := strings.Cut(section, "```\n")
	examples, section, _ = strings.Cut(examples, "```")
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.LogInToLobby("bob")
	bob.Type("/join #ops\r")
	bob.WaitForText("#ops bob> ")
	alice := h.LogInToLobby("alice")
	alice.Type("/private #team\r")
	alice.WaitForText("#team alice> ")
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
		if words[0] != "-p" || words[1] != "2222" {
			t.Fatalf("the example does not use the default port: %s", line)
		}
		words = words[2:]
		user, _, _ := strings.Cut(words[0], "@")
		status, out, stderr := 0, "", ""
		if plain {
			p := h.LogInWithKey(user, user, false)
			p.Type("from a file\n")
			p.In.Close()
			status, out = p.WaitExit(), p.Out.String()
		} else {
			status, out, stderr = h.ExecWithInput(user, strings.Join(words[1:], " "), input)
		}
		if status != 0 || stderr != "" && words[1] != "search" || out == "" && words[1] != "send" && words[1] != "join" && words[1] != "mentions" {
			t.Errorf("%s%d %q\n%s", line, status, stderr, out)
		}
		ran++
	}
	if said := strings.Join(w.PostedTexts("#ops"), "|"); ran < 8 || said != "Build 214 is done|from a program" {
		t.Errorf("%d commands have run, and in #ops stands %s", ran, said)
	}
	_, section, _ = strings.Cut(section, "\n## JSON output\n")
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
