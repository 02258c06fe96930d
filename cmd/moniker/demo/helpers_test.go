package demo

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/admin/socket"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/datadir"
	"moniker/sshfront"
)

// roleVariable is the environment variable that selects what the test binary runs when a test starts it as a child
// process.
const roleVariable = "MONIKER_DEMO_TEST_ROLE"

// runFakeNode runs a fake node, which locks its data directory, serves its admin socket and exits when the demo
// closes its pipe.
func runFakeNode(args []string) error {
	flags := map[string]string{}
	for i, a := range args {
		if strings.HasPrefix(a, "--") && i+1 < len(args) {
			flags[a] = args[i+1]
		}
	}
	if _, err := os.Stat(filepath.Join(flags["--dir"], "die")); err == nil {
		return cli.Failf("Look there: moniker recover --help", "the store is gone.")
	}
	if _, err := os.Stat(filepath.Join(flags["--dir"], "leave")); err == nil {
		if err := os.WriteFile(filepath.Join(flags["--dir"], datadir.RemovedFile), nil, 0o600); err != nil {
			return err
		}
		return cli.Failf("", "it was removed.")
	}
	f, err := datadir.Open(flags["--dir"], datadir.Node)
	if err != nil {
		return err
	}
	defer f.Close()
	r := datadir.Record{Name: flags["--name"], SSH: flags["--ssh"], Peer: flags["--peer"], Initialised: true}
	if token, ok := strings.CutPrefix(flags["--token"], "@"); ok {
		if data, err := os.ReadFile(token); err != nil || string(data) != "the token\n" {
			return cli.Failf("", "the token is %q, %v.", data, err)
		}
	}
	if err := f.SetRecord(r); err != nil {
		return err
	}
	if _, ok, _ := f.Read(datadir.HostKeyFile); !ok {
		_, private, _ := ed25519.GenerateKey(rand.Reader)
		block, _ := ssh.MarshalPrivateKey(private, "")
		if err := f.Write(datadir.HostKeyFile, pem.EncodeToMemory(block)); err != nil {
			return err
		}
	}
	l, err := socket.Listen(f)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		io.Copy(io.Discard, os.NewFile(3, "pipe"))
		cancel()
	}()
	ready := make(chan struct{})
	close(ready)
	return socket.Server{Run: fakeAdminHandler, Ready: ready}.Serve(ctx, l)
}

// fakeAdminHandler writes canned responses to the admin commands that the demo sends.
func fakeAdminHandler(_ context.Context, r sshfront.AdminRequest, _ func(string)) int {
	switch line := strings.Join(r.Args, " "); line {
	case "status --json":
		io.WriteString(r.Stdout, `{"leader":"n1","quorum":true,"nodes":[{"name":"n1","voter":true,"reachable":true},{"name":"n2","voter":true,"reachable":true},{"name":"n3","voter":true,"reachable":true}]}`)
	case "token create --ttl 10m":
		io.WriteString(r.Stdout, "the token\n")
	case "operator list --json":
		io.WriteString(r.Stdout, `[{"identity":"SHA256:rrNFuuTnph4X/SBHjP0/eiPmH+OH+Thn91poLnFiYu4"}]`)
	case "setting get allowlist --json":
		io.WriteString(r.Stdout, `{"value":"0"}`)
	case "nick list --json":
		io.WriteString(r.Stdout, `[{"nick":"alice"},{"nick":"bob"}]`)
	case "room list --json":
		io.WriteString(r.Stdout, `[{"messages":200},{"messages":1012}]`)
	default:
		fmt.Fprintf(r.Stderr, "moniker: what is %s?\n", line)
		return 1
	}
	return 0
}

func runChildDemo(dir, port string) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	var n int
	fmt.Sscan(port, &n)
	return Run(ctx, Config{
		Dir: dir, Nodes: 2, SSHPort: n, Program: os.Args[0], Stdin: os.Stdin, Stdout: os.Stdout, env: []string{roleVariable + "=node"},
	})
}

// isDirUnlocked reports whether no process holds the lock on the data directory.
func isDirUnlocked(dir string) bool {
	f, err := datadir.Open(dir, datadir.Node)
	if err != nil {
		return false
	}
	f.Close()
	return true
}
