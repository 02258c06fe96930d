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
	"moniker/cmd/moniker/internal/cmdtest"
	"moniker/transport"
)

// forbidden is a network on which no port may be used.
type forbidden struct{ transport.Network }

func (forbidden) Listen(string) (net.Listener, error) {
	return nil, &net.OpError{Op: "listen", Err: os.NewSyscallError("bind", syscall.EACCES)}
}

func TestForbiddenPortHasHint(t *testing.T) {
	_, err := listen(forbidden{}, "10.0.0.1:22", "--ssh")
	cmdtest.WantError(t, err, cli.Failed, "cannot listen on 10.0.0.1:22: permission denied.")
	want := "root"
	if runtime.GOOS == "linux" {
		program, err := os.Executable()
		must(t, err)
		want = "sudo setcap cap_net_bind_service=+ep " + cli.QuoteArg(program)
	}
	var e *cli.Error
	if !errors.As(err, &e) || !strings.Contains(e.Do, want) || !strings.Contains(e.Do, "--ssh HOST:PORT") {
		t.Errorf("%+v", err)
	}
}

func TestNameOfALoopbackAddressGetsAWarning(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	const warning = "chat1 is 127.0.0.1 here, so other machines cannot connect to chat1:22. To listen on all addresses: --ssh :22 --advertise-ssh chat1:22"
	for addr, want := range map[string]string{"chat1:22": warning, "localhost:22": "", "127.0.0.1:22": ""} {
		var log strings.Builder
		warnOfLoopback(hclog.New(&hclog.LoggerOptions{Output: &log}), l, addr, "--ssh")
		if (log.Len() == 0) != (want == "") || !strings.Contains(log.String(), want) {
			t.Errorf("%s: %q", addr, log.String())
		}
	}
}
