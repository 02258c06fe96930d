package app

import (
	"errors"
	"net"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/go-hclog"

	"moniker/cmd/moniker/cli"
	"moniker/test/support/cmdtest"
	"moniker/transport"
)

// permissionDeniedNetwork is a network whose Listen always fails with EACCES.
type permissionDeniedNetwork struct{ transport.Network }

func (permissionDeniedNetwork) Listen(string) (net.Listener, error) {
	return nil, &net.OpError{Op: "listen", Err: os.NewSyscallError("bind", syscall.EACCES)}
}

func TestPrivilegedPortErrorHasHint(t *testing.T) {
	_, err := listen(permissionDeniedNetwork{}, "10.0.0.1:22", "--ssh")
	cmdtest.WantError(t, err, cli.Failed, "cannot listen on 10.0.0.1:22: permission denied.")
	want := "root"
	if runtime.GOOS == "linux" {
		program, err := os.Executable()
		must(t, err)
		want = "sudo setcap cap_net_bind_service=+ep " + cli.QuoteArg(program)
	}
	var e *cli.Error
	if !errors.As(err, &e) || !strings.Contains(e.Do, want) || !strings.Contains(e.Do, "--ssh HOST:PORT") {
		t.Errorf("the error is %+v, want a hint with %q and --ssh HOST:PORT", err, want)
	}
}

func TestHostnameResolvingToLoopbackLogsWarning(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	const warning = "chat1 is 127.0.0.1 here, so other machines cannot connect to chat1:22. To listen on all addresses: --ssh :22 --advertise-ssh chat1:22"
	for addr, want := range map[string]string{"chat1:22": warning, "localhost:22": "", "127.0.0.1:22": ""} {
		var log strings.Builder
		warnIfResolvedToLoopback(hclog.New(&hclog.LoggerOptions{Output: &log}), l, addr, "--ssh")
		if (log.Len() == 0) != (want == "") || !strings.Contains(log.String(), want) {
			t.Errorf("%s: %q", addr, log.String())
		}
	}
}
