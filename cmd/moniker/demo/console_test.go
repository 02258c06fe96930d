package demo_test

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"

	"moniker/cmd/moniker/admin/socket"
	"moniker/cmd/moniker/app"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/demo"
	"moniker/cmd/moniker/node/datadir"
	"moniker/test/support/long"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

const waitTimeout = 60 * time.Second

// ptyProcess is a program that runs in a pseudo-terminal.
type ptyProcess struct {
	t      *testing.T
	cmd    *exec.Cmd
	keys   *os.File
	output chan []byte // closed when the terminal is closed
	text   []byte      // output that the expect method has not consumed yet
}

// startInPTY starts a command in a new terminal.
func startInPTY(t *testing.T, role, term string, command ...string) *ptyProcess {
	t.Helper()
	s := &ptyProcess{t: t, cmd: exec.Command(command[0], command[1:]...), output: make(chan []byte, 1<<12)}
	s.cmd.Env = append(os.Environ(), demo.RoleVariable+"="+role, "TERM="+term, "NO_COLOR=1", "HOME="+t.TempDir(), "SSH_AUTH_SOCK=")
	tty, err := pty.StartWithSize(s.cmd, &pty.Winsize{Cols: 100, Rows: 40})
	if err != nil {
		t.Fatal(err)
	}
	s.keys = tty
	go func() {
		defer close(s.output)
		buf := make([]byte, 4096)
		for {
			n, err := tty.Read(buf)
			s.output <- bytes.Clone(buf[:n])
			if err != nil {
				return // all processes have closed the terminal
			}
		}
	}()
	t.Cleanup(func() {
		s.cmd.Process.Kill()
		for range s.output {
		}
		s.cmd.Wait()
		tty.Close()
	})
	return s
}

// expect waits until the output after the previous match matches pattern, and returns the matched text.
func (p *ptyProcess) expect(pattern string) string {
	p.t.Helper()
	re, late := regexp.MustCompile(pattern), time.After(waitTimeout)
	for {
		if at := re.FindIndex(p.text); at != nil {
			found := string(p.text[at[0]:at[1]])
			p.text = p.text[at[1]:]
			return found
		}
		select {
		case b, ok := <-p.output:
			p.text = append(p.text, b...)
			if !ok {
				p.t.Fatalf("it ended without %q: %q", pattern, p.text)
			}
		case <-late:
			p.t.Fatalf("no %q in %q", pattern, p.text)
		}
	}
}

func (p *ptyProcess) sendKeys(keys string) {
	p.t.Helper()
	if _, err := p.keys.WriteString(keys); err != nil {
		p.t.Fatal(err)
	}
}

// waitExit waits for the program to exit and returns its exit status.
func (p *ptyProcess) waitExit() int {
	p.t.Helper()
	late := time.After(waitTimeout)
	for {
		select {
		case _, ok := <-p.output:
			if !ok {
				p.cmd.Wait()
				return p.cmd.ProcessState.ExitCode()
			}
		case <-late:
			p.t.Fatal("it does not end")
		}
	}
}

// hasQuorum asks a node whether it reaches a majority.
func hasQuorum(t *testing.T, dir string) bool {
	t.Helper()
	conn, ok := socket.Dial(dir)
	if !ok {
		t.Fatalf("%s does not answer", dir)
	}
	var out bytes.Buffer
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	if _, err := socket.Do(ctx, conn, socket.Call{Args: []string{"status", "--json"}}, socket.Streams{Out: &out, Err: &out}); err != nil {
		t.Fatal(err)
	}
	return strings.Contains(out.String(), `"quorum":true`)
}

// TestPromptCommandsControlRealNodes runs the prompt's commands against a demo with real nodes.
func TestPromptCommandsControlRealNodes(t *testing.T) {
	long.Only(t, "it waits for node processes to restart and elect leaders")
	t.Parallel()
	dir := t.TempDir()
	port := ports.Free(t)
	s := startInPTY(t, "moniker", "xterm", os.Args[0], "demo", "--dir", dir, "--ssh-port", strconv.Itoa(port))
	const all, leads = `n1( leader)?, n2( leader)?, n3( leader)?> `, ` n\d is (still the leader|the new leader after \d+\.\d\d s)\.`
	s.expect(`Break  Type half a line as alice, and then type kill 1 here\.\r`)
	s.expect(`Check  SHA256:`)
	s.expect(all)

	s.sendKeys("kill 1\r")
	s.expect(`> kill 1\r`)
	s.expect(`n1 killed\.` + leads)
	s.expect(`n1 down, n2( leader)?, n3( leader)?> `)
	if _, ok := socket.Dial(filepath.Join(dir, "n1")); ok {
		t.Error("n1 is still there")
	}

	s.sendKeys("start 1\r")
	s.expect(`n1 is back after \d+\.\d s\.`)
	s.expect(all)

	s.sendKeys("cut 1\r")
	s.expect(`n1 cut off from all others\.` + leads)
	s.expect(`n1 cut, n2( leader)?, n3( leader)?> `)
	rig.Eventually(t, waitTimeout, "n1 notices", func() bool { return !hasQuorum(t, filepath.Join(dir, "n1")) })
	rig.Eventually(t, waitTimeout, "those that are together have a majority", func() bool {
		return hasQuorum(t, filepath.Join(dir, "n2")) || hasQuorum(t, filepath.Join(dir, "n3"))
	})
	// The admin command must not use n1. Although n1 is the demo's first node, it is partitioned from the leader.
	var out, errs bytes.Buffer
	change := []string{"admin", "--dir", dir, "setting", "set", "lease.grace", "9m"}
	if exit := app.Main(t.Context(), change, cmdio.Streams{Out: &out, Err: &errs}); exit != 0 || errs.Len() > 0 {
		t.Errorf("exit %d, %s%s", exit, out.String(), errs.String())
	}

	s.sendKeys("kil 2\r")
	s.expect(`unknown command: kil\. Did you mean kill\?`)
	s.sendKeys("heal\r")
	s.expect(`healed\. All running nodes are connected after \d+\.\d s, and n\d is the leader\.`)
	rig.Eventually(t, waitTimeout, "n1 is back", func() bool { return hasQuorum(t, filepath.Join(dir, "n1")) })
	s.expect(all)

	// Retry, because the chaos command requires a leader and the cluster may briefly have none.
	rig.Eventually(t, waitTimeout, "chaos begins", func() bool {
		s.sendKeys("chaos 1h 2\r") // with seed 2, the first fault is a partition
		return !strings.HasPrefix(s.expect(`chaos requires |0\.0 s  n3 cut off`), "chaos requires ")
	})
	s.sendKeys("\x03")
	s.expect(`n3 reconnected\r`)
	s.expect(`chaos is over, and all nodes are connected\.\r\nThe longest time without a majority was \d+\.\d s\.\r\n` +
		`No nickname had an owner before or after the chaos\. .*\r\nAll 3 nodes agree on the owners\.\r\n`)
	s.expect(all)

	s.sendKeys("pause 3\r")
	s.expect(`n3 paused\.` + leads)
	s.sendKeys("half\x03")
	s.expect(`> half\^C\r`)
	s.sendKeys("\x03")
	s.expect(`n1( leader)?, n2( leader)?, n3 paused> \^C  stopped\. To continue, run the same command again\.\r\n`)
	if exit := s.waitExit(); exit != 0 {
		t.Errorf("exit %d", exit)
	}
	for _, n := range []string{"n1", "n2", "n3"} {
		if pid, ok := datadir.PID(filepath.Join(dir, n)); ok {
			t.Errorf("%s (pid %d) has not ended as it should", n, pid)
		}
	}
}

// TestRemovedNodeIsNotRestarted removes a node while it is down. The node learns of its removal from its peers at its
// next start, and the demo never starts it again.
func TestRemovedNodeIsNotRestarted(t *testing.T) {
	long.Only(t, "it waits for node processes to restart and elect leaders")
	t.Parallel()
	dir := t.TempDir()
	command := []string{os.Args[0], "demo", "--dir", dir, "--ssh-port", strconv.Itoa(ports.Free(t))}
	s := startInPTY(t, "moniker", "xterm", command...)
	s.expect(`n1( leader)?, n2( leader)?, n3( leader)?> `)
	s.sendKeys("kill 1\r")
	s.expect(`n1 killed\. n\d is (still the leader|the new leader after \d+\.\d\d s)\.`)
	mustRunAdmin(t, filepath.Join(dir, "n2"), "node", "remove", "n1")
	s.sendKeys("start 1\r")
	s.expect(`n1 was removed from the cluster and is not started again\.\r`)
	s.expect(`\nn2( leader)?, n3( leader)?> `)
	s.sendKeys("start 1\r")
	s.expect(`> start 1\r`)
	s.expect(`n1 was removed from the cluster and is not started again\.\r`)
	s.sendKeys("\x04")
	s.expect(`stopped\. To continue, run the same command again\.\r\n`)
	s.waitExit()

	s = startInPTY(t, "moniker", "xterm", command...)
	s.expect(`n1 was removed from the cluster and is not started again\.\r\nTwo nodes, ready in`)
	s.expect(`type kill 2 here\.`)
	s.expect(`n2( leader)?, n3( leader)?> `)
	s.sendKeys("kill 1\r")
	s.expect(`n1 was removed from the cluster and is not started again\.\r`)
	s.sendKeys("\x04")
	s.waitExit()
}

// mustRunAdmin runs an admin command on a node.
func mustRunAdmin(t *testing.T, dir string, words ...string) {
	t.Helper()
	conn, ok := socket.Dial(dir)
	if !ok {
		t.Fatalf("no node answers in %s", dir)
	}
	var out bytes.Buffer
	if exit, err := socket.Do(t.Context(), conn, socket.Call{Args: words}, socket.Streams{Out: &out, Err: &out}); exit != 0 || err != nil {
		t.Fatalf("%v: exit %d, %v\n%s", words, exit, err, out.String())
	}
}

// TestTerminalIsRestored compares the output of stty before and after the demo, for each way of quitting.
func TestTerminalIsRestored(t *testing.T) {
	rig.RequireTools(t, "sh", "stty")
	ends := map[string]func(*ptyProcess, int){
		"Ctrl-C":        func(s *ptyProcess, _ int) { s.sendKeys("\x03") },
		"Ctrl-D":        func(s *ptyProcess, _ int) { s.sendKeys("\x04") },
		"the word quit": func(s *ptyProcess, _ int) { s.sendKeys("Quit\r") },
	}
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT} {
		if signal.Ignored(sig) {
			t.Logf("not tried: who started this test had %s ignored, and so the demo has too", sig)
			continue
		}
		ends[sig.String()] = func(_ *ptyProcess, pid int) { syscall.Kill(pid, sig) }
	}
	for how, end := range ends {
		for _, term := range []string{"xterm", "dumb"} {
			if term == "dumb" && how != "Ctrl-C" {
				continue
			}
			t.Run(how+" "+term, func(t *testing.T) { checkTerminalRestored(t, term, end) })
		}
	}
}

func checkTerminalRestored(t *testing.T, term string, end func(*ptyProcess, int)) {
	dir := t.TempDir()
	const script = `echo was $(stty -g); "$@" 2>/dev/null; echo is $(stty -g)`
	s := startInPTY(t, "demo", term, "sh", "-c", script, "sh", os.Args[0], dir, strconv.Itoa(ports.Free(t)))
	was := strings.TrimSpace(strings.TrimPrefix(s.expect(`was \S+\s`), "was "))
	s.expect(`n1 leader, n2> `)
	pid, ok := datadir.PID(dir)
	if !ok {
		t.Fatal("the demo has no pid")
	}
	end(s, pid)
	if is := strings.TrimSpace(strings.TrimPrefix(s.expect(`is \S+:\S+\s`), "is ")); is != was {
		t.Errorf("the terminal was %s, and is %s", was, is)
	}
	s.waitExit()
}
