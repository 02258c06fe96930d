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
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/reconnect"
	"moniker/sshfront/terminal/resume"
	"moniker/sshfront/text/lang"
)

const (
	proxyTimeout            = 15 * time.Second       // time allowed for a proxy to reach a node
	interactiveProxyTimeout = time.Minute            // time allowed for a proxy that may prompt the user
	promptPollInterval      = 100 * time.Millisecond // how often a waiting proxy looks whether another asks for a password
	maxStderrLines          = 5                      // max lines of a proxy's standard error to include in an error
)

// Terminal is an optional interface of a Prompter. It lets a proxy command prompt on the user's terminal during the
// first login, until Dialer.Settle is called.
type Terminal interface {
	// ShareWithProxy returns the terminal's output stream. The returned function restores the terminal's
	// mode and reports whether the mode had changed.
	ShareWithProxy() (screen io.Writer, restore func() (changed bool))
	// HidesInput reports whether a proxy has changed the terminal's mode, as it does to read a password.
	HidesInput() bool
}

// terminalForProxy returns the user's terminal, or nil if a proxy must not prompt.
func (d *Dialer) terminalForProxy() Terminal {
	if terminal, is := d.prompter.user.(Terminal); is && !d.prompter.firstLoginDone.Load() {
		return terminal
	}
	return nil
}

func (d *Dialer) proxyHidesInput() bool {
	terminal := d.terminalForProxy()
	return terminal != nil && terminal.HidesInput()
}

// proxyState holds what a Dialer remembers between the starts of one proxy.
type proxyState struct {
	limiter   *proxyLimiter
	hasWorked atomic.Bool // the proxy has reached a node
}

// proxyStateOf returns the state that all hosts with this proxy share.
func (d *Dialer) proxyStateOf(o proxyOption) *proxyState {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.proxies[o] == nil {
		d.proxies[o] = &proxyState{limiter: newProxyLimiter()}
	}
	return d.proxies[o]
}

// proxyMode says how a proxy runs.
type proxyMode int

const (
	detached    proxyMode = iota // it cannot prompt
	interactive                  // it has the user's terminal
	trial                        // it cannot prompt, and gets the terminal later if it does not reach its node
)

var errTrialFailed = errors.New("the proxy has not reached its node without the terminal")

// dialProxy logs in to a host through its proxy. One proxy at a time has the terminal. Whenever that proxy has gone a
// second without asking for a password, its node may be off, so this one is tried once without the terminal. It is not
// tried more often, because a bastion counts failed logins.
func (d *Dialer) dialProxy(ctx context.Context, h *host, o proxyOption, offer *keyOffer) (client *ssh.Client, err error) {
	if d.terminalForProxy() == nil {
		return d.runProxy(ctx, h, o, offer, detached)
	}
	quietSince, wasTried := time.Now(), false
	for !d.dials.terminal.takeWithin(ctx, promptPollInterval) {
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case d.isLoginProgressing():
			quietSince, wasTried = time.Now(), false
		case !wasTried && time.Since(quietSince) >= reconnect.Patience:
			wasTried = true
			d.reportWait()
			if client, err := d.runProxy(ctx, h, o, offer, trial); err != errTrialFailed {
				return client, err
			}
		}
	}
	defer func() { d.passOn(d.dials.terminal, client) }()
	return d.runProxy(ctx, h, o, offer, interactive)
}

// shareTerminal lends the terminal to a proxy. Its mode is not restored during a prompt of another dial.
func (d *Dialer) shareTerminal() (io.Writer, func() bool) {
	screen, restore := d.prompter.user.(Terminal).ShareWithProxy()
	return screen, func() bool {
		d.prompter.mu.Lock()
		defer d.prompter.mu.Unlock()
		return restore()
	}
}

// runProxy starts a proxy and logs in through it. If it returns an error, the proxy process has exited.
func (d *Dialer) runProxy(ctx context.Context, h *host, o proxyOption, offer *keyOffer, mode proxyMode) (*ssh.Client, error) {
	state := d.proxyStateOf(o)
	if err := state.limiter.wait(ctx); err != nil {
		return nil, err
	}
	canPrompt := mode == interactive
	cmd, err := o.command(h, canPrompt)
	if err != nil {
		return nil, &resume.RefusedError{Err: lang.New("%s: %s", o.name, err)}
	}
	stderr, restore := &stderrTail{screen: io.Discard}, func() bool { return false }
	if canPrompt {
		stderr.screen, restore = d.shareTerminal()
	}
	restore = sync.OnceValue(restore)
	defer restore()
	cmd.Stderr = stderr
	t, err := startTunnel(cmd)
	if err != nil {
		return nil, lang.New("%s: %s", o.name, err)
	}
	conn := notifyingConn{t, func() {
		atPassword := restore() // before the proxy is stopped, because it may undo its change of the mode when it exits
		t.mayBeShared.Store(canPrompt && !atPassword && state.hasWorked.Load())
	}}
	client, err := d.logIn(ctx, h, offer, pendingConn{conn: conn, local: h.configuredHost().hasLoopbackName(), timeout: h.proxyTimeout(canPrompt), onHostKey: func() {
		t.reachedNode.Store(true)
		stderr.mute()
		restore()
		state.hasWorked.Store(true)
		state.limiter.resetBackoff()
	}})
	if err == nil {
		d.running.Go(t.wait)
		return client, nil
	}
	t.wait()
	if mode == trial && !t.reachedNode.Load() {
		return nil, errTrialFailed
	}
	atPassword := restore()
	if atPassword && !t.reachedNode.Load() && (errors.Is(err, errNoResponse) || ctx.Err() != nil) {
		// The proxy has timed out, or another node has answered first. The user may still be typing its password. Read
		// and discard the remaining keystrokes, so that they reach neither the chat nor the shell.
		d.prompter.waitForEnter(d.prompter.lang.Text("%s has not reached %s in time. Press Enter to continue.", o.name, h.label))
	}
	lines := stderr.lastLines(maxStderrLines)
	if i := slices.IndexFunc(lines, loginDeniedPattern.MatchString); i >= 0 && !t.reachedNode.Load() {
		err = d.bastionLoginError(o, lines[i], canPrompt)
		state.limiter.recordLoginFailure(err)
		return nil, err
	}
	return nil, o.annotateError(err, lines, cmd.ProcessState)
}

// loginDeniedPattern matches the message that ssh prints for a failed login. The exit status cannot be used, because
// it is the same for all errors.
var loginDeniedPattern = regexp.MustCompile(`Permission denied \(|Too many authentication failures|^Host key verification failed`)

// bastionLoginError returns the error for a failed login at a bastion.
func (d *Dialer) bastionLoginError(o proxyOption, line string, canPrompt bool) error {
	err := lang.New("%s: %s", o.name, line)
	if !canPrompt {
		err = lang.New("%s. It cannot ask you here. Use an agent or ControlPersist for the bastion", err)
	}
	if d.prompter.firstLoginDone.Load() {
		return err // return a retryable error and not a RefusedError, because the user may unlock the agent or log in to the bastion again
	}
	return &resume.RefusedError{Err: err}
}

// annotateError adds the proxy's last stderr lines or its exit status to an error about a closed or timed-out
// connection. It returns other errors unchanged.
func (o proxyOption) annotateError(err error, lines []string, exit *os.ProcessState) error {
	ended, reason := errors.Is(err, errClosedByPeer), strings.Join(lines, "; ")
	switch {
	case !ended && !errors.Is(err, errNoResponse):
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

// proxyTimeout returns the time allowed for a proxy to reach the host. As in ssh, this includes time spent at the
// proxy's prompts.
func (h *host) proxyTimeout(canPrompt bool) time.Duration {
	if seconds, _ := strconv.Atoi(h.config.get("connecttimeout")); seconds > 0 {
		return time.Duration(seconds) * time.Second
	}
	if canPrompt {
		return interactiveProxyTimeout
	}
	return proxyTimeout
}

// hasLoopbackName reports whether the host name is localhost or a loopback IP address, which refers to the proxy's
// own machine. Other names are not checked, because only the proxy can resolve them.
func (h *host) hasLoopbackName() bool {
	return h.name == "localhost" || net.ParseIP(h.name).IsLoopback()
}
