package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

func TestNodesJoinManuallyWithTokens(t *testing.T) {
	d := prepareDemo(t)
	port := ports.Free(t)
	sshAddr := func(i int) string { return fmt.Sprintf("127.0.0.1:%d", port+i) }
	peerAddr := func(i int) string { return fmt.Sprintf("127.0.0.1:%d", port+ports.PeerOffset+i) }
	line := func(i int, more ...string) []string {
		name := nodeNames()[i]
		return append([]string{"serve", "--dir", d.path(name), "--name", name, "--ssh", sshAddr(i), "--peer", peerAddr(i)}, more...)
	}
	start := func(i int, more ...string) *rig.Process {
		t.Helper()
		ready := fmt.Sprintf("%s is ready: ssh -p %d 127.0.0.1\n", nodeNames()[i], port+i)
		return d.launchAndAwaitOutput(t, ready, append([]string{program}, line(i, more...)...)...)
	}
	token := func(file string, more ...string) string {
		t.Helper()
		r := d.runAdmin(t, append([]string{"n1", "token", "create"}, more...)...).Want(t, 0)
		if strings.Count(r.Out, "\n") != 1 || !strings.HasPrefix(r.Err, "One node can join with this token within ") {
			t.Fatalf("token create gave %s, want one line with the token, and a hint on stderr", r)
		}
		path := filepath.Join(d.base, file)
		if err := os.WriteFile(path, []byte(r.Out), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	refused := func(i int, file string) {
		t.Helper()
		runMoniker(t, d.env, line(i, "--join", peerAddr(0), "--token", "@"+file)...).Want(t, 1,
			"moniker: "+peerAddr(0)+" does not ", "token", "used", "expired", "admin token create")
	}

	runMoniker(t, d.env, line(0)...).Want(t, 2, "moniker: n1 is not in a cluster yet.\n  To create a new cluster: --init\n")
	n1 := start(0, "--init")
	first := token("first")
	n2 := start(1, "--join", peerAddr(0), "--token", "@"+first)
	rig.Eventually(t, waitTimeout, "n2 counts", func() bool {
		s := runAdminJSON[statusJSON](t, d, "n1", "status")
		return len(s.Nodes) == 2 && s.Nodes[1].Voter && s.Nodes[1].Reachable
	})

	refused(2, first)
	expired := token("expired", "--ttl", "1s")
	rig.Eventually(t, waitTimeout, "the token has expired", func() bool {
		return len(runAdminJSON[[]map[string]any](t, d, "n1", "token", "list")) == 1
	})
	refused(2, expired)
	good := token("good")
	data, err := os.ReadFile(good)
	if err != nil {
		t.Fatal(err)
	}
	mistyped := filepath.Join(d.base, "mistyped")
	if err := os.WriteFile(mistyped, swapCharacters(data), 0o600); err != nil {
		t.Fatal(err)
	}
	runMoniker(t, d.env, line(2, "--join", peerAddr(0), "--token", "@"+mistyped)...).Want(t, 1, "mistyped is mistyped or incomplete.", "admin token create")
	runMoniker(t, d.env, line(2, "--join", peerAddr(0), "--token", "@"+filepath.Join(d.base, "none"))...).Want(t, 1,
		"cannot read ", "none: no such file or directory.")
	runMoniker(t, d.env, line(2, "--join", peerAddr(0), "--token", strings.TrimSpace(string(data)))...).Want(t, 2,
		"moniker: --token requires a file: --token @FILE.\n")
	runMoniker(t, d.env, line(2, "--join", peerAddr(0))...).Want(t, 2, "moniker: --join requires a join token.\n")
	runMoniker(t, d.env, line(2, "--advertise-peer", "127.0.0.1:1", "--join", peerAddr(0), "--token", "@"+good)...).Want(t, 1,
		"moniker: "+peerAddr(0)+" refused the join: n1 cannot reach n3 at 127.0.0.1:1; ", "use the same join token")
	// After the failed joins, the data directory and the valid token can still be used.
	n3 := start(2, "--join", peerAddr(0), "--token", "@"+good)
	d.awaitConvergence(t)
	for _, n := range nodeNames() {
		if got, want := fingerprint(t, d.path(n, "ssh_host_key")), fingerprint(t, d.path("n1", "ssh_host_key")); got != want {
			t.Errorf("%s shows the host key %s, want %s", n, got, want)
		}
	}

	// Stop all nodes in any order, and start them with the same commands.
	for _, c := range []*rig.Process{n3, n1, n2} {
		c.Signal(syscall.SIGTERM)
	}
	for _, c := range []*rig.Process{n1, n2, n3} {
		if exit, ok := c.Wait(stopLimit); !ok || exit != 0 {
			t.Fatalf("exit %d, %v: %s", exit, ok, c.Err.String())
		}
	}
	restarted := make([]*rig.Process, 3)
	for i, more := range [][]string{{"--init"}, {"--join", peerAddr(0), "--token", "@" + first}, {"--join", peerAddr(0), "--token", "@" + good}} {
		restarted[i] = d.launch(t, append([]string{program}, line(i, more...)...)...)
	}
	for i, c := range restarted {
		if err := c.AwaitOutput(nodeNames()[i]+" is ready", waitTimeout); err != nil {
			t.Fatal(err)
		}
	}
	d.awaitConvergence(t)
}

// swapCharacters returns a token with two characters exchanged.
func swapCharacters(token []byte) []byte {
	out := append([]byte{}, token...)
	for i := len(out) / 2; i+1 < len(out); i++ {
		if out[i] != out[i+1] && out[i+1] > ' ' {
			out[i], out[i+1] = out[i+1], out[i]
			break
		}
	}
	return out
}
