package demo

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/datadir"
	"moniker/test/support/long"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// startDemoProcess starts a demo in a child process.
func startDemoProcess(t *testing.T, dir string, port int) (*exec.Cmd, *rig.Output) {
	t.Helper()
	cmd := exec.Command(os.Args[0], dir, strconv.Itoa(port))
	cmd.Env = append(os.Environ(), roleVariable+"=demo")
	out := new(rig.Output)
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	return cmd, out
}

func TestNodesExitWhenDemoIsKilled(t *testing.T) {
	long.SkipIfShort(t, "it starts processes")
	for _, sig := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM, syscall.SIGHUP} {
		t.Run(sig.String(), func(t *testing.T) {
			if signal.Ignored(sig) {
				t.Logf("not tried: who started this test had %s ignored, as nohup does, and so the demo has too", sig)
				return
			}
			dir := t.TempDir()
			cmd, out := startDemoProcess(t, dir, ports.Free(t))
			out.Await(t, "Check  SHA256:")
			pid, ok := datadir.PID(filepath.Join(dir, "n2"))
			if group, err := syscall.Getpgid(pid); !ok || err != nil || group != pid {
				t.Errorf("n2 (pid %d) is in the process group %d, %v", pid, group, err)
			}
			cmd.Process.Signal(sig)
			for _, n := range []string{"n1", "n2"} {
				rig.Eventually(t, time.Minute, n+" ends", func() bool { return isDirUnlocked(filepath.Join(dir, n)) })
			}
			cmd.Wait()
			if printed := strings.Contains(out.String(), "stopped. To continue, run the same command again.\n"); printed != (sig == syscall.SIGTERM) {
				t.Errorf("it printed %q", out.String())
			}
		})
	}
}

func TestKilledNodesAreNotRestarted(t *testing.T) {
	dir := t.TempDir()
	cmd, out := startDemoProcess(t, dir, ports.Free(t))
	out.Await(t, "Check  SHA256:")
	if strings.Contains(out.String(), "join-token") || exists(filepath.Join(dir, "n2", tokenFile)) {
		t.Error("the join token is left behind")
	}
	for _, n := range []string{"n1", "n2"} {
		pid, _ := datadir.PID(filepath.Join(dir, n))
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
		out.Await(t, n+" killed.\n")
	}
	out.Await(t, "moniker: all nodes have ended.\n  The same command starts them again.\n")
	cmd.Wait()
	if got := cmd.ProcessState.ExitCode(); got != 1 {
		t.Errorf("exit %d", got)
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// runWithFakeNodes runs a demo with fake nodes in the test process until ctx is done, and returns its output.
func runWithFakeNodes(ctx context.Context, c Config) (string, error) {
	out := new(rig.Output)
	c.Program, c.Stdout, c.env = os.Args[0], out, []string{roleVariable + "=node"}
	err := Run(ctx, c)
	return out.String(), err
}

func TestRestartedDemoReusesItsPorts(t *testing.T) {
	dir, port := t.TempDir(), ports.Free(t)
	for _, c := range []struct {
		port  int
		state string
	}{{port, "(new)"}, {0, "(2 nicknames, 1,212 messages, since "}} {
		ctx, cancel := context.WithCancel(t.Context())
		out := new(rig.Output)
		done := make(chan error, 1)
		config := Config{Dir: dir, SSHPort: c.port, Program: os.Args[0], Stdout: out, env: []string{roleVariable + "=node"}}
		if c.port > 0 {
			config.Nodes = 2
		}
		go func() { done <- Run(ctx, config) }()
		out.Await(t, "Check  SHA256:")
		cancel()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{c.state, fmt.Sprintf("  Port %d\n", port)} {
			config, _ := os.ReadFile(filepath.Join(dir, configFile))
			if !strings.Contains(out.String()+string(config), want) {
				t.Errorf("no %q in\n%s%s", want, out.String(), config)
			}
		}
	}
}

func TestStartupFailuresAreReported(t *testing.T) {
	dir, port := t.TempDir(), ports.Free(t)
	l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil {
		t.Fatal(err)
	}
	_, err = runWithFakeNodes(t.Context(), Config{Dir: dir, Nodes: 2, SSHPort: port})
	checkCLIError(t, err, fmt.Sprintf("127.0.0.1:%d is in use by another program.", port), "")
	l.Close()

	busy, err := datadir.Open(dir, datadir.Demo)
	if err != nil {
		t.Fatal(err)
	}
	_, err = runWithFakeNodes(t.Context(), Config{Dir: dir, Nodes: 2, SSHPort: port})
	checkCLIError(t, err, fmt.Sprintf("%s is in use by a running demo (pid %d).", dir, os.Getpid()),
		"Stop it with Ctrl-C there, or use another directory: --dir OTHER")
	busy.Close()

	if err := os.MkdirAll(filepath.Join(dir, "n2"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "n2", "die"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = runWithFakeNodes(t.Context(), Config{Dir: dir, Nodes: 2, SSHPort: port})
	program := findUserShell(Config{Program: os.Args[0]}).program
	checkCLIError(t, err, "n2 ended while it was starting: the store is gone.", "Look there: "+program+" recover --help")
	if !isDirUnlocked(filepath.Join(dir, "n1")) {
		t.Error("n1 goes on without a demo")
	}

	const damaged = `{"made":"2026-01-06T10:31:00Z","nodes":[{"name":"n7","ssh_port":1,"peer_port":2}]}`
	if err := os.WriteFile(filepath.Join(dir, planFile), []byte(damaged), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = runWithFakeNodes(t.Context(), Config{Dir: dir})
	checkCLIError(t, err, filepath.Join(dir, planFile)+` is damaged: it has a node "n7" at ports 1 and 2.`, "")
	if data, _ := os.ReadFile(filepath.Join(dir, planFile)); string(data) != damaged {
		t.Errorf("the damaged file is %s now", data)
	}
}

func TestDirWithConflictingFilesIsRejected(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // a demo that wrongly starts would otherwise run forever
	defer cancel()
	for _, name := range []string{"known_hosts", "ssh_config", "node.json"} {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, []byte("precious"), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := runWithFakeNodes(ctx, Config{Dir: filepath.Dir(path), Nodes: 1, SSHPort: ports.Free(t)})
		checkCLIError(t, err, path+" exists and was not created by a demo.", "Nothing was changed. Use another directory: --dir OTHER")
		if data, _ := os.ReadFile(path); string(data) != "precious" {
			t.Errorf("%s is %q now", path, data)
		}
	}
}

func checkCLIError(t *testing.T, err error, what, hint string) {
	t.Helper()
	var e *cli.Error
	if !errors.As(err, &e) || e.What != what || hint != "" && e.Do != hint || e.Exit != cli.Failed {
		t.Errorf("got %+v\nwant %s / %s", err, what, hint)
	}
}

func TestLastErrorIsReadFromStderrOrLog(t *testing.T) {
	dir := t.TempDir()
	errs, log := filepath.Join(dir, "stderr"), filepath.Join(dir, "log")
	p := &process{logs: []string{errs, log}, logOffset: 4}
	write := func(path, text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ errs, log, want string }{
		{"", "", ""},
		{"", "old\n", ""},
		{"", "old\nnew 1\nnew 2\n", "new 2"},
		{"moniker: a\n  b\n", "old\nnew\n", "a\n  b"},
		{"noise\nmoniker: a\n  b\n", "", "a\n  b"},
		{"panic: x\n\ngoroutine 1\n", "", "goroutine 1"},
	} {
		write(errs, c.errs)
		write(log, c.log)
		if got := p.lastError(); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
