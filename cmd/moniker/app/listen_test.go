package app

import (
	"errors"
	"net"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/transport"
)

// forbidden is a network on which no port may be used.
type forbidden struct{ transport.Network }

func (forbidden) Listen(string) (net.Listener, error) {
	return nil, &net.OpError{Op: "listen", Err: os.NewSyscallError("bind", syscall.EACCES)}
}

func TestForbiddenPortHasHint(t *testing.T) {
	_, err := listen(forbidden{}, "10.0.0.1:22", "--ssh")
	wantTrouble(t, err, cli.Failed, "cannot listen on 10.0.0.1:22: permission denied.")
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
