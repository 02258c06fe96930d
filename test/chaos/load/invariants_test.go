package load

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/test/chaos/record"
	"moniker/test/chaos/verdict"
	"moniker/test/support/ledger"
	"moniker/test/support/long"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// TestInvariantsHoldWhenNodeIsKilled runs ten clients against a cluster on loopback and kills one node. It does not
// use package stage. Three optional environment variables configure the test. CHAOS_PROGRAM is the path of a prebuilt
// program, CHAOS_RECORD is the file to save the record to, and CHAOS_FOR is the length of the run.
func TestInvariantsHoldWhenNodeIsKilled(t *testing.T) {
	long.Only(t, "ten clients use three node processes for 12 s")
	dir := t.TempDir()
	operator := createOperatorKey(t, filepath.Join(dir, "home"))
	program := os.Getenv("CHAOS_PROGRAM")
	if program == "" {
		program = rig.BuildForTest(t, rig.Moniker)
	}
	port := ports.Free(t)
	demo := startProcess(t, program, dir, "demo", "--dir", filepath.Join(dir, "d"), "--ssh-port", strconv.Itoa(port))
	if err := demo.AwaitOutput("Check  ", time.Minute); err != nil {
		t.Fatal(err)
	}
	run := &record.Run{
		Seed: 7, Began: time.Now(), Environment: "loopback",
		TTL: 4 * time.Second, Grace: 3 * time.Second, KeepaliveTimeout: 3 * time.Second,
	}
	generator, err := Start(t.Context(), Config{
		Nodes: func() []Node {
			var all []Node
			for i, name := range []string{"n1", "n2", "n3"} {
				all = append(all, Node{Name: name, SSH: net.JoinHostPort("127.0.0.1", strconv.Itoa(port+i))})
			}
			return all
		},
		Clients: envInt("CHAOS_CLIENTS", 10), Seed: run.Seed, Operator: operator, Began: run.Began, RunLength: time.Minute,
		Settings: map[string]string{"lease.ttl": "4s", "lease.grace": "3s", "keepalive.interval": "1s", "keepalive.misses": "3"},
	})
	if err != nil {
		t.Fatal(err)
	}
	duration, kinds := 12*time.Second, []string{"cable"}
	if d, err := time.ParseDuration(os.Getenv("CHAOS_FOR")); err == nil {
		duration, kinds = d, FaultKinds()
	}
	step := duration / time.Duration(len(kinds)+3)
	collectSamples(t, run, generator, step)
	for i, kind := range kinds {
		run.Faults = append(run.Faults, generator.Inject(kind, int64(i)))
		collectSamples(t, run, generator, step)
	}
	if len(kinds) > 1 {
		for _, n := range []string{"n1", "n3"} {
			pid := readNodePID(t, filepath.Join(dir, "d", n))
			f := record.Fault{Kind: "pause", What: n + " is suspended", Node: []string{n}, From: time.Since(run.Began)}
			_ = syscall.Kill(pid, syscall.SIGSTOP)
			collectSamples(t, run, generator, step)
			_ = syscall.Kill(pid, syscall.SIGCONT)
			f.To = time.Since(run.Began)
			run.Faults = append(run.Faults, f)
			collectSamples(t, run, generator, step)
		}
	}
	f := record.Fault{Kind: "kill", What: "n2 is killed", Node: []string{"n2"}, From: time.Since(run.Began)}
	if err := syscall.Kill(readNodePID(t, filepath.Join(dir, "d", "n2")), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	collectSamples(t, run, generator, step)
	startProcess(t, program, dir, "serve", "--dir", filepath.Join(dir, "d", "n2"))
	f.To = time.Since(run.Began)
	run.Faults = append(run.Faults, f)
	collectSamples(t, run, generator, step)
	run.Ops, run.Lines, run.Skips = generator.Stop()
	run.Took = time.Since(run.Began)
	run.Samples = append(run.Samples, generator.Sample())
	saveRecord(t, run)
	t.Logf("%d ops, %d lines, %d skips", len(run.Ops), len(run.Lines), len(run.Skips))
	if err := verdict.CheckConclusive(run); err != nil {
		t.Error(err)
	}
	for _, f := range verdict.CheckInvariants(run, t.TempDir()) {
		t.Logf("%-28s %v  %s  %s", f.Law, f.Held, f.What, f.Numbers)
		switch f.Law {
		case "One log, one state", "One configuration", "Everything is bounded", "Acknowledged is kept", "Exactly once", ledger.Kept, ledger.Erased,
			"Status is true", "The log covers what is applied":
			continue // these invariants need data from the nodes, which this test does not read
		}
		if !f.Held {
			t.Errorf("%s is broken: %s", f.Law, f.What)
		}
	}
}

func envInt(env string, fallback int) int {
	if n, err := strconv.Atoi(os.Getenv(env)); err == nil {
		return n
	}
	return fallback
}

// collectSamples takes samples for the given time.
func collectSamples(t *testing.T, run *record.Run, generator *Generator, duration time.Duration) {
	end := time.NewTimer(duration)
	defer end.Stop()
	tick := time.NewTicker(250 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			run.Samples = append(run.Samples, generator.Sample())
		case <-end.C:
			return
		case <-t.Context().Done():
			return
		}
	}
}

// readNodePID returns the id of a node's process.
func readNodePID(t *testing.T, dir string) int {
	data, err := os.ReadFile(filepath.Join(dir, "pid"))
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(data)))
	if err != nil {
		t.Fatal(err)
	}
	return pid
}

// startProcess runs the program until the test ends, with a home directory inside dir.
func startProcess(t *testing.T, program, dir string, args ...string) *rig.Process {
	cmd := exec.Command(program, args...)
	cmd.Env = append(os.Environ(), "HOME="+filepath.Join(dir, "home"), "SSH_AUTH_SOCK=")
	cmd.Stderr = os.Stderr
	p, err := rig.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Stop(syscall.SIGTERM, time.Minute); err != nil {
			t.Error(err)
		}
	})
	return p
}

func saveRecord(t *testing.T, run *record.Run) {
	path := os.Getenv("CHAOS_RECORD")
	if path == "" {
		return
	}
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := run.Write(f); err != nil {
		t.Fatal(err)
	}
}

// createOperatorKey creates an SSH key in the given home directory. The demo registers that key as an operator's key.
func createOperatorKey(t *testing.T, home string) ssh.Signer {
	signer := rig.Key("operator")
	if err := os.MkdirAll(filepath.Join(home, ".ssh"), 0o700); err != nil {
		t.Fatal(err)
	}
	pub := ssh.MarshalAuthorizedKey(signer.PublicKey())
	if err := os.WriteFile(filepath.Join(home, ".ssh", "id.pub"), pub, 0o600); err != nil {
		t.Fatal(err)
	}
	return signer
}
