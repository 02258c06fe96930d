package sshclient

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/lang"
	"moniker/sshfront/resume"
)

const (
	proxyTimeout  = 15 * time.Second // for a proxy to reach a node
	askingTimeout = time.Minute      // for one that may ask the user
	reasonLines   = 5                // of its standard error, in an error
)

// Terminal is a Prompter at which a proxy may ask its own questions until Dialer.Settle.
type Terminal interface {
	// Lend returns the screen, and a function that restores the terminal's present mode and reports whether it had changed.
	Lend() (screen io.Writer, restore func() (changed bool))
}

// dialProxy logs in at a host through its proxy. After an error the proxy has ended.
func (d *Dialer) dialProxy(ctx context.Context, h *host, o proxyOption) (*ssh.Client, error) {
	pace := d.pacers[o]
	if err := pace.wait(ctx); err != nil {
		return nil, err
	}
	terminal, mayAsk := d.user.Prompter.(Terminal)
	mayAsk = mayAsk && !d.user.settled.Load()
	cmd, err := o.command(h, mayAsk)
	if err != nil {
		return nil, &resume.RefusedError{Err: lang.New("%s: %s", o.name, err)}
	}
	stderr, restore := &stderrTail{screen: io.Discard}, func() bool { return false }
	if mayAsk {
		stderr.screen, restore = terminal.Lend()
	}
	restore = sync.OnceValue(restore)
	defer restore()
	cmd.Stderr = stderr
	t, err := startTunnel(cmd)
	if err != nil {
		return nil, lang.New("%s: %s", o.name, err)
	}
	conn := notifyingConn{t, func() { restore() }} // before the proxy ends, and restores the mode itself
	client, err := d.logIn(ctx, h, route{conn: conn, local: h.named().namesLoopback(), timeout: h.proxyTimeout(mayAsk), answered: func() {
		t.answered.Store(true)
		stderr.mute()
		restore()
		pace.admitted()
	}})
	if err == nil {
		d.running.Go(t.wait)
		return client, nil
	}
	t.wait()
	atPassword := restore()
	if atPassword && !t.answered.Load() && errors.Is(err, errSilent) {
		// The user may still be typing a password, whose rest must reach neither the chat nor the shell.
		_, _ = d.user.AskSecret(d.user.lang.Text("%s has not reached %s in time. Press Enter to continue.", o.name, h.typed))
	}
	lines := stderr.lastLines(reasonLines)
	if i := slices.IndexFunc(lines, denial.MatchString); i >= 0 && !t.answered.Load() {
		err = d.denialError(o, lines[i], mayAsk)
		pace.denied(err)
		return nil, err
	}
	return nil, o.explain(err, lines, cmd.ProcessState)
}

// denial matches the line with which ssh reports that a login has failed. Its exit status is the same for all errors.
var denial = regexp.MustCompile(`Permission denied \(|Too many authentication failures|^Host key verification failed`)

// denialError returns the error for a failed login at a bastion.
func (d *Dialer) denialError(o proxyOption, line string, mayAsk bool) error {
	err := lang.New("%s: %s", o.name, line)
	if !mayAsk {
		err = lang.New("%s. It cannot ask you here. Use an agent or ControlPersist for the bastion", err)
	}
	if d.user.settled.Load() {
		return err // no refusal, because the user may unlock the agent, or log in at the bastion again
	}
	return &resume.RefusedError{Err: err}
}

// explain adds a proxy's last lines or exit status to an error of the connection. It returns other errors as they are.
func (o proxyOption) explain(err error, lines []string, exit *os.ProcessState) error {
	ended, reason := errors.Is(err, errEnded), strings.Join(lines, "; ")
	switch {
	case !ended && !errors.Is(err, errSilent):
		return err
	case ended && reason != "":
		return lang.New("%s: %s", o.name, reason)
	case ended && exit.ExitCode() > 0:
		return lang.New("%s: %s", o.name, exit.String())
	case reason != "":
		err = lang.New("%s: %s", err, reason)
	}
	return lang.New("%s: %s", o.name, err)
}

// proxyTimeout returns the time in which a proxy must reach the host. As with ssh, it includes the proxy's questions.
func (h *host) proxyTimeout(mayAsk bool) time.Duration {
	if seconds, _ := strconv.Atoi(h.config.get("connecttimeout")); seconds > 0 {
		return time.Duration(seconds) * time.Second
	}
	if mayAsk {
		return askingTimeout
	}
	return proxyTimeout
}

// namesLoopback reports whether the host is on its proxy's own machine. Only the proxy can resolve other names.
func (h *host) namesLoopback() bool { return h.name == "localhost" || net.ParseIP(h.name).IsLoopback() }
