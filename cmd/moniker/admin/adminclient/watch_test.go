package adminclient

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/datadir"
	"moniker/sshfront"
	"moniker/test/support/cmdtest"
	"moniker/test/support/rig"
	"moniker/transport"
)

// stoppingNodeHandler returns an admin handler that responds like a node that is shutting down.
func stoppingNodeHandler(name string) func(context.Context, sshfront.AdminRequest, func(string)) int {
	return func(_ context.Context, r sshfront.AdminRequest, stopping func(string)) int {
		fmt.Fprintf(r.Stderr, "1 event skipped\n")
		fmt.Fprintf(r.Stdout, "from %s: %s\n", name, strings.Join(r.Args, " "))
		stopping(name)
		return cli.Print(r.Stderr, cli.Failf("Watch through another node.", "%s is stopping.", name))
	}
}

func TestWatchFailsOverToAnotherNode(t *testing.T) {
	dir := t.TempDir()
	cmdtest.StartFakeNode(t, dir, "n3", stoppingNodeHandler("n3"))
	exit, out, errs := adminOutput(t, "--dir", dir, "watch", "bob")
	if exit != 1 || out != "from n3: watch bob\n" || errs != "1 event skipped\nmoniker: n3 is stopping.\n  Watch through another node.\n" {
		t.Errorf("alone: exit %d\n%s%s", exit, out, errs)
	}
	cmdtest.StartFakeNode(t, dir, "n2", func(_ context.Context, r sshfront.AdminRequest, _ func(string)) int {
		fmt.Fprintln(r.Stdout, "from n2")
		return cli.Print(r.Stderr, cli.Failf("End one of them.", "16 watches run on n2."))
	})
	exit, out, errs = adminOutput(t, "--dir", dir, "watch", "bob")
	if exit != 1 || out != "from n3: watch bob\nfrom n2\n" ||
		errs != "1 event skipped\nn3 is stopping; watching through n2\nmoniker: 16 watches run on n2.\n  End one of them.\n" {
		t.Errorf("with n2: exit %d\n%s%s", exit, out, errs)
	}
	exit, _, errs = adminOutput(t, "--dir", filepath.Join(dir, "n3"), "watch")
	if exit != 1 || strings.Contains(errs, "through n2") {
		t.Errorf("of n3 alone: exit %d\n%s", exit, errs)
	}
}

func TestWatchBeginsAtLastNodeAndContinuesWhenSeveralNodesStop(t *testing.T) {
	dir := t.TempDir()
	for _, n := range []string{"n1", "n2", "n3"} {
		cmdtest.StartFakeNode(t, dir, n, stoppingNodeHandler(n))
	}
	exit, out, errs := adminOutput(t, "--dir", dir, "watch")
	const skipped = "1 event skipped\n"
	if exit != 1 || out != "from n3: watch\nfrom n1: watch\nfrom n2: watch\n" ||
		errs != skipped+"n3 is stopping; watching through n1\n"+skipped+"n1 is stopping; watching through n2\n"+skipped+
			"moniker: n2 is stopping.\n  Watch through another node.\n" {
		t.Errorf("exit %d\n%s%s", exit, out, errs)
	}
}

// startDyingNode starts a fake node in dir. It sends the given output in answer to its first call, and then drops
// the connection, as if it were killed. dir must be short enough for a socket.
func startDyingNode(t *testing.T, dir, name, output string) {
	path := filepath.Join(dir, name, datadir.SocketName)
	if err := errors.Join(os.Mkdir(filepath.Dir(path), 0o700), os.WriteFile(filepath.Join(dir, name, datadir.RecordFile), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	dead := make(chan struct{})
	go func() {
		defer close(dead)
		const out, here = 3, 9
		conn, err := l.Accept()
		if err == nil {
			transport.WriteFrame(conn, here, nil)
			transport.ReadFrame(conn, 1<<10, nil)
			transport.WriteFrame(conn, out, []byte(output))
		}
		l.Close() // close the listener first, so that the client cannot reconnect
		conn.Close()
	}()
	t.Cleanup(func() { <-dead })
}

// A killed node drops the connection without a shutdown notice. The watch must still fail over.
func TestWatchContinuesWhenNodeDies(t *testing.T) {
	dir := rig.SocketDir(t)
	startDyingNode(t, dir, "n3", "")
	ctx, cancel := context.WithCancel(t.Context())
	cmdtest.StartFakeNode(t, dir, "n2", func(ctx context.Context, r sshfront.AdminRequest, _ func(string)) int {
		fmt.Fprintln(r.Stdout, "from n2")
		cancel() // simulates Ctrl-C
		<-ctx.Done()
		return 0
	})
	var out, errs bytes.Buffer
	exit := runAdmin(ctx, []string{"--dir", dir, "watch"}, cmdio.Streams{In: strings.NewReader(""), Out: &out, Err: &errs})
	if exit != 0 || errs.String() != "the node ended; watching through n2\n" {
		t.Errorf("exit %d\n%s%s", exit, out.String(), errs.String())
	}
}
