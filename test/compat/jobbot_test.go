package compat

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"moniker/test/support/rig"
)

// echoBot is the example bot echo.py of the previous release, which repeats each direct message. The user ci sends it
// one question at a time.
type echoBot struct {
	questions []string // acknowledged
}

// startEchoBot runs the release's script with OpenSSH, and waits until it is connected.
func startEchoBot(t *testing.T, nodes []*node) *echoBot {
	rig.RequireTools(t, "ssh", "python3")
	source, err := exec.Command("git", "show", previousRelease().commit+":sshfront/bot/examples/echo.py").Output()
	must(t, err)
	dir := filepath.Join(createClientHome(t, "echo", nodes), ".ssh")
	config := fmt.Sprintf("IdentitiesOnly yes\nIdentityFile %s/id_ed25519\nUserKnownHostsFile %[1]s/known_hosts\n", dir)
	var names []string
	for _, n := range nodes {
		host, port, err := net.SplitHostPort(n.SSH)
		must(t, err)
		config += fmt.Sprintf("Host %s\n  HostName %s\n  Port %s\n", n.Name, host, port)
		names = append(names, n.Name)
	}
	script, configFile := filepath.Join(dir, "echo.py"), filepath.Join(dir, "config")
	must(t, os.WriteFile(script, source, 0o600))
	must(t, os.WriteFile(configFile, []byte(config), 0o600))
	p := startProcess(t, "python3", nil, script, "echo@"+strings.Join(names, ","), "-F", configFile)
	p.Out.Await(t, "connected to")
	return &echoBot{}
}

// ask sends the next question if the bot has answered all earlier ones.
func (b *echoBot) ask(j *job) error {
	answers, err := readEchoes(j)
	if err != nil {
		return err
	}
	if len(answers) < len(b.questions) {
		return errPostponed
	}
	text := fmt.Sprint("question-", len(b.questions))
	if err := j.ssh("ci", fmt.Sprintf("send --id %s @echo %[1]s", text), ""); err != nil {
		return err
	}
	b.questions = append(b.questions, text)
	return nil
}

// check waits for the last answer. Each node must have one answer to each question, in order.
func (b *echoBot) check(t *testing.T, nodes []*node) {
	t.Helper()
	for _, n := range nodes {
		script := &job{t: t, name: "echo check", nodes: []*node{n}}
		var answers []string
		rig.WaitUntil(waitTimeout, func() bool {
			var err error
			answers, err = readEchoes(script)
			must(t, err)
			return len(answers) >= len(b.questions)
		})
		checkSequence(t, "the bot's answers on "+n.Name, answers, b.questions)
	}
	t.Logf("the bot has answered %d questions", len(b.questions))
}

// readEchoes returns the texts that the bot has sent to ci.
func readEchoes(j *job) (texts []string, err error) {
	out, err := j.sshOutput("ci", "history --json @echo", "")
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(out) {
		e, err := parseEvent(line)
		if err != nil {
			return nil, err
		}
		if e.Nick == "echo" {
			texts = append(texts, e.Text)
		}
	}
	return texts, nil
}
