package demo

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

func TestStartupSkipsRemovedNodes(t *testing.T) {
	dir, port := t.TempDir(), ports.Free(t)
	start := func() string {
		t.Helper()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		out := new(rig.Output)
		done := make(chan error, 1)
		c := Config{Dir: dir, Program: os.Args[0], Stdout: out, env: []string{roleVariable + "=node"}}
		if !exists(filepath.Join(dir, planFile)) {
			c.Nodes, c.SSHPort = 3, port
		}
		go func() { done <- Run(ctx, c) }()
		out.Await(t, "Check  SHA256:")
		cancel()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		return out.String()
	}
	if got := start(); !strings.Contains(got, "Three nodes, ready in") || strings.Contains(got, "removed") {
		t.Fatalf("at first\n%s", got)
	}
	simulateRemoval := func(n string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, n, "leave"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	simulateRemoval("n1")
	for _, when := range []string{"when it says so", "and ever after"} {
		got := start()
		if !strings.Contains(got, "n1 was removed from the cluster and is not started again.\nTwo nodes, ready in") ||
			strings.Contains(got, "  n1   ") || !strings.Contains(got, "host key of both") {
			t.Errorf("%s\n%s", when, got)
		}
		config, _ := os.ReadFile(filepath.Join(dir, configFile))
		if strings.Contains(string(config), "Host n1\n") || !strings.Contains(string(config), "Host n2\n") {
			t.Errorf("%s, ssh_config is\n%s", when, config)
		}
	}
	simulateRemoval("n2")
	simulateRemoval("n3")
	_, err := runWithFakeNodes(t.Context(), Config{Dir: dir})
	checkCLIError(t, err, "all nodes of "+dir+" were removed from their cluster.", "To create a new cluster, use another directory: --dir OTHER")
	if _, err := runWithFakeNodes(t.Context(), Config{Dir: dir}); err == nil {
		t.Error("a cluster was bootstrapped again in a data directory that had one")
	}
}
