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
	"moniker/test/ledger"
	"moniker/test/long"
	"moniker/test/ports"
	"moniker/test/rig"
)

// TestLawsHoldWhenANodeIsKilled is a small chaos run on loopback, without package stage: ten
// clients and one killed node. CHAOS_PROGRAM names a program that is already built, CHAOS_RECORD a
// file for the record, and CHAOS_FOR the length of the run.
func TestLawsHoldWhenANodeIsKilled(t *testing.T) {
	long.Only(t, "ten clients use three node processes for 12 s")
	dir := t.TempDir()
	operator := ownKey(t, filepath.Join(dir, "home"))
	program := os.Getenv("CHAOS_PROGRAM")
	if program == "" {
		program = rig.Program(t, rig.Moniker)
	}
	port := ports.Free(t)
	demo := start(t, program, dir, "demo", "--dir", filepath.Join(dir, "d"), "--ssh-port", strconv.Itoa(port))
	if err := demo.AwaitOutput("Check  ", time.Minute); err != nil {
		t.Fatal(err)
	}
	run := &record.Run{
		Seed: 7, Began: time.Now(), Environment: "loopback",
		TTL: 4 * time.Second, Grace: 3 * time.Second, Silence: 3 * time.Second,
	}
	crowd, err := Start(t.Context(), Config{
		Nodes: func() []Node {
			var all []Node
			for i, name := range []string{"n1", "n2", "n3"} {
				all = append(all, Node{Name: name, SSH: net.JoinHostPort("127.0.0.1", strconv.Itoa(port+i))})
			}
			return all
		},
		Clients: envInt("CHAOS_CLIENTS", 10), Seed: run.Seed, Operator: operator, Began: run.Began, Lasts: time.Minute,
		Settings: map[string]string{"lease.ttl": "4s", "lease.grace": "3s", "keepalive.interval": "1s", "keepalive.misses": "3"},
	})
	if err != nil {
		t.Fatal(err)
	}
	span, kinds := 12*time.Second, []string{"cable"}
	if d, err := time.ParseDuration(os.Getenv("CHAOS_FOR")); err == nil {
		span, kinds = d, Kinds()
	}
	step := span / time.Duration(len(kinds)+3)
	sampleFor(t, run, crowd, step)
	for i, kind := range kinds {
		run.Faults = append(run.Faults, crowd.Inject(kind, int64(i)))
		sampleFor(t, run, crowd, step)
	}
	if len(kinds) > 1 {
		for _, n := range []string{"n1", "n3"} {
			pid := pidOf(t, filepath.Join(dir, "d", n))
			f := record.Fault{Kind: "pause", What: n + " is suspended", Node: []string{n}, From: time.Since(run.Began)}
			_ = syscall.Kill(pid, syscall.SIGSTOP)
			sampleFor(t, run, crowd, step)
			_ = syscall.Kill(pid, syscall.SIGCONT)
			f.To = time.Since(run.Began)
			run.Faults = append(run.Faults, f)
			sampleFor(t, run, crowd, step)
		}
	}
	f := record.Fault{Kind: "kill", What: "n2 is killed", Node: []string{"n2"}, From: time.Since(run.Began)}
	if err := syscall.Kill(pidOf(t, filepath.Join(dir, "d", "n2")), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	sampleFor(t, run, crowd, step)
	start(t, program, dir, "serve", "--dir", filepath.Join(dir, "d", "n2"))
	f.To = time.Since(run.Began)
	run.Faults = append(run.Faults, f)
	sampleFor(t, run, crowd, step)
	run.Ops, run.Lines, run.Skips = crowd.Stop()
	run.Took = time.Since(run.Began)
	run.Samples = append(run.Samples, crowd.Sample())
	saveRecord(t, run)
	t.Logf("%d ops, %d lines, %d skips", len(run.Ops), len(run.Lines), len(run.Skips))
	if err := verdict.Enough(run); err != nil {
		t.Error(err)
	}
	for _, f := range verdict.Judge(run, t.TempDir()) {
		t.Logf("%-28s %v  %s  %s", f.Law, f.Held, f.What, f.Numbers)
		switch f.Law {
		case "One log, one state", "One configuration", "Everything is bounded", "Acknowledged is kept", "Exactly once", ledger.Kept, ledger.Erased,
			"Status is true", "The log covers what is applied":
			continue // these laws need data from the nodes, which is not read here
		}
		if !f.Held {
			t.Errorf("%s is broken: %s", f.Law, f.What)
		}
	}
}

func envInt(env string, usual int) int {
	if n, err := strconv.Atoi(os.Getenv(env)); err == nil {
		return n
	}
	return usual
}

// sampleFor takes samples for the given time.
func sampleFor(t *testing.T, run *record.Run, crowd *Crowd, span time.Duration) {
	end := time.NewTimer(span)
	defer end.Stop()
	tick := time.NewTicker(250 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			run.Samples = append(run.Samples, crowd.Sample())
		case <-end.C:
			return
		case <-t.Context().Done():
			return
		}
	}
}

// pidOf returns the id of a node's process.
func pidOf(t *testing.T, dir string) int {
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

// start runs the program until the test ends, with a home folder in dir.
func start(t *testing.T, program, dir string, args ...string) *rig.Process {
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

// ownKey creates a key where the demo finds it, so that it becomes an operator's key.
func ownKey(t *testing.T, home string) ssh.Signer {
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
