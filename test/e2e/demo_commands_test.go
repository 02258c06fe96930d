package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"moniker/test/support/ports"
)

// TestDemoCommandsRunAsPrinted follows the demo's first screen as a user who has an SSH key and no moniker on the
// PATH. The script .ci/smoke runs the commands that the demo prints under go run.
func TestDemoCommandsRunAsPrinted(t *testing.T) {
	d := prepareDemo(t)
	d.dir = filepath.Join(d.base, "moniker-demo")
	keygen(t, filepath.Join(d.base, "home", ".ssh", "id_ed25519"))
	var err error
	d.port, d.releasePorts, err = ports.Reserve()
	if err != nil {
		t.Fatal(err)
	}
	sshProgram, err := exec.LookPath("ssh")
	if err != nil {
		t.Fatal(err)
	}
	bin := t.TempDir()
	for link, target := range map[string]string{filepath.Join(bin, "ssh"): sshProgram, filepath.Join(d.base, "my moniker"): program} {
		if err := os.Symlink(target, link); err != nil {
			t.Fatal(err)
		}
	}
	env := append(slices.Clone(d.env), "PATH="+bin)
	open := func(name, command string) *terminal {
		return newTerminalOfWidth(t, 100, name, env, "/bin/sh", "-c", `cd "$0" && exec `+command, d.base)
	}
	runToEnd := func(command, want string) {
		t.Helper()
		run(t, env, "", "/bin/sh", "-c", `cd "$0" && `+command, d.base).Want(t, exitOK, want)
	}

	prompt := open("the demo's user", "'./my moniker' demo --ssh-port "+strconv.Itoa(d.port))
	prompt.waitForMatch(0, `n3( leader)?> `, waitTimeout)
	alice := open("alice", prompt.printedCommand(`Talk +(.+)`))
	alice.waitForPrompt("#lobby alice>")
	bob := open("bob", prompt.printedCommand(`Talk .*\n +(.+)`))
	bob.waitForPrompt("#lobby bob>")
	watch := open("the operator", prompt.printedCommand(`Watch +(.+)`))
	watch.waitFor("EVENT", waitTimeout)

	alice.typeKeys("half a li")
	alice.waitForPrompt("#lobby alice> half a li")
	prompt.runStep(commandStep{prompt.printedCommand(`Break .*(kill \d)`), `killed\. .*leader`})
	alice.waitForMatch(0, "reconnected to n[23]", waitTimeout)
	alice.sendLine("ne")
	bob.waitForMessage("alice", "half a line", waitTimeout)
	watch.waitForMatch(0, `alice .* n[23] `, waitTimeout)
	runToEnd(prompt.printedCommand(`Look +(.+)`), "alice")

	prompt.runStep(commandStep{"nick show bob", `run this in .*\n`})
	runToEnd(prompt.printedCommand(`run this in another terminal: (.+)`), "bob")
	prompt.runStep(commandStep{"help", `another terminal: .*watch`})
	runToEnd(prompt.printedCommand(`status +the same as (.+)`), "leader n")
	prompt.runStep(commandStep{prompt.printedCommand(`Type (start \d)`), `is back`})

	// bob's node names the way back when it stops. With the user's own key, bob would be refused there.
	prompt.typeKeys("\x03")
	prompt.waitForExit()
	bob.waitFor("ssh -F moniker-demo/ssh_config bob@n", waitTimeout)
}

// printedCommand returns the first group of the pattern's first match in the terminal's output.
func (p *terminal) printedCommand(pattern string) string {
	p.t.Helper()
	m := regexp.MustCompile(pattern).FindStringSubmatch(strings.ReplaceAll(p.transcript(), "\r", ""))
	if m == nil {
		p.t.Fatalf("%s is not shown %q, but\n%s", p.name, pattern, p.transcript())
	}
	return m[1]
}
