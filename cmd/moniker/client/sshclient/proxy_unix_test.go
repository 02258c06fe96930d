//go:build !windows

package sshclient

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"moniker/sshfront/reconnect"
	"moniker/test/support/cmdtest"
	"moniker/test/support/long"
	"moniker/test/support/rig"
	"moniker/transport/dnscache"
)

// fakeTerminal is a fake Prompter that also implements Terminal and captures a proxy's output.
type fakeTerminal struct {
	fakePrompter
	screen          bytes.Buffer
	pendingRestores int
	onShare         func()    // may be nil
	typedUntil      time.Time // when the user has typed a proxy's password
}

func (f *fakeTerminal) HidesInput() bool { return time.Now().Before(f.typedUntil) }

func (f *fakeTerminal) ShareWithProxy() (io.Writer, func() bool) {
	f.pendingRestores++
	if f.onShare != nil {
		f.onShare()
	}
	return &f.screen, func() bool {
		f.pendingRestores--
		return f.HidesInput()
	}
}

// relayProxyCommand returns a ProxyCommand option that connects to n regardless of the host name dialed.
func relayProxyCommand(t *testing.T, n *fakeNode) string {
	rig.RequireTools(t, "bash")
	return "ProxyCommand bash -c 'exec 3<>/dev/tcp/127.0.0.1/" + n.port + " 2>&-; cat <&3 & trap \"kill $!\" EXIT; cat >&3'"
}

func TestProxyJumpIsConvertedToSSHArguments(t *testing.T) {
	for options, want := range map[string]string{
		"ProxyJump gate":                      "-- gate",
		"ProxyJump 10.0.0.1":                  "-- 10.0.0.1",
		"ProxyJump a,b@c:1,bob@corp@[::1]:22": "-J a,b@c:1 -l bob@corp -p 22 -- ::1",
		"ProxyJump ssh://bob@gate:2200":       "-l bob -p 2200 -- gate",
		"ProxyJump %r@gate-%h":                "-l alice -- gate-chat",
		"ProxyJump gate\nProxyCommand false":  "-- gate",
		"ProxyJump gate\nProxyUseFdpass yes":  "-- gate",
		"ProxyJump none\nProxyJump gate":      "",
		"ProxyCommand none\nProxyJump gate":   "",
	} {
		dir := t.TempDir()
		h := (&referringNode{host: newTestDialer(t, &fakePrompter{}, dir, "chat", options).hostByName("chat")}).newLearnedHost("[2001:db8::2]:2222")
		got := ""
		if o, ok := h.proxy(); ok {
			cmd, err := o.command(h, true)
			must(t, err)
			got = strings.TrimPrefix(strings.Join(cmd.Args, " "), "ssh -W [2001:db8::2]:2222 -F "+dir+"/config ")
		}
		if got != want {
			t.Errorf("%q: %q, want %q", options, got, want)
		}
	}
}

func TestHostnameFromNodeCannotInjectIntoProxyCommand(t *testing.T) {
	t.Setenv("WORD", "word")
	const odd = `a'"; echo $WORD *`
	named := newTestDialer(t, &fakePrompter{}, t.TempDir(), "chat", "HostName real",
		`ProxyCommand printf '%%s|' %h '[%h]:%p' "it's %nx" \"%k %r ${WORD}`).hostByName("chat")
	learned := (&referringNode{host: named}).newLearnedHost("other:2222")
	learned.name = odd // set directly, because newLearnedHost would reject this name
	for h, want := range map[*host]string{
		named:   `real|[real]:22|it's chatx|"chat|alice|word|`,
		learned: strings.ReplaceAll(`N|[N]:2222|it's Nx|"N|alice|word|`, "N", odd),
	} {
		o, _ := h.proxy()
		cmd, err := o.command(h, false)
		must(t, err)
		if got, err := cmd.Output(); string(got) != want {
			t.Errorf("%q prints %q, want %q: %v", cmd.Args, got, want, err)
		}
	}
}

func TestProxyReachesHostsThatDoNotResolveLocally(t *testing.T) {
	n := fakeNode{key: "host", peers: []string{"two.invalid:22", "127.0.0.1:1", "$(true):22", "a;b:22", "-oX:22"}}.start(t)
	dir := t.TempDir()
	writeFile(t, dir, "known_hosts", "*,!*.invalid "+formatKey(testPublicKey("other"))+"\n")
	d := newTestDialer(t, &fakePrompter{}, dir, "one.invalid", relayProxyCommand(t, n), acceptNew, "CheckHostIP yes")
	var dns cmdtest.Resolver
	d.addresses = dnscache.New(&dns)
	defer func() {
		if dns.HasResolved("one.invalid") || dns.HasResolved("two.invalid") {
			t.Error("a name behind the proxy was resolved")
		}
	}()
	for _, name := range []string{"one.invalid", "two.invalid:22"} {
		_, err := dialAndClose(t, d, name, n)
		must(t, err)
	}
	if got := d.Learned(); len(got) != 1 {
		t.Errorf("learned %q", got)
	}
}

func TestLocalhostHostKeyIsVerifiedWhenDialedThroughProxy(t *testing.T) {
	n := fakeNode{key: "host"}.start(t)
	d := newTestDialer(t, &fakePrompter{}, t.TempDir(), n.address, relayProxyCommand(t, n), "NoHostAuthenticationForLocalhost yes", "StrictHostKeyChecking yes")
	if _, err := dialAndClose(t, d, n.address, n); !isRefusal(err) {
		t.Errorf("an unknown host key: %v", err)
	}
}

func TestProxyErrorIncludesStderrOrExitStatus(t *testing.T) {
	for command, want := range map[string]string{
		"false": "exit status 1",
		"true":  "ended the connection",
		`sh -c 'exec >&2; seq 9999; echo; echo no route.'`:                           "9996; 9997; 9998; 9999; no route",
		"sh -c 'trap \"\" TERM; echo waiting >&2; exec sleep 100'\nConnectTimeout 1": "does not answer: waiting",
	} {
		began := time.Now()
		_, err := newTestDialer(t, &fakePrompter{}, t.TempDir(), "chat", "ProxyCommand "+command).Dial(t.Context(), "chat")
		if fmt.Sprint(err) != "ProxyCommand: "+want || isRefusal(err) || time.Since(began) >= proxyTimeout {
			t.Errorf("%s: %v, after %s", command, err, time.Since(began))
		}
	}
}

func TestDeniedBastionLoginIsNotRetriedForNextNode(t *testing.T) {
	for _, firstLoginDone := range []bool{false, true} {
		dir, u := t.TempDir(), &fakeTerminal{}
		d := newTestDialer(t, u, dir, "one,two", `ProxyCommand sh -c 'echo %h >>`+dir+`/starts; printf "\033[2JPermission denied (password)." >&2'`)
		if firstLoginDone {
			d.Settle("one")
		}
		for _, name := range []string{"one", "two"} {
			_, err := d.Dial(t.Context(), name)
			if text := fmt.Sprint(err); isRefusal(err) == firstLoginDone ||
				strings.Contains(text, "ControlPersist") != firstLoginDone || strings.Contains(text, "\x1b") {
				t.Errorf("settled is %t: %q", firstLoginDone, text)
			}
		}
		if starts := readFileOrEmpty(dir + "/starts"); starts != "one\n" || (u.screen.Len() == 0) != firstLoginDone || u.pendingRestores != 0 {
			t.Errorf("settled is %t: started for %q, shown %q, lent %d", firstLoginDone, starts, &u.screen, u.pendingRestores)
		}
	}
}

func TestHungProxyIsTerminatedWithItsChildren(t *testing.T) {
	rig.RequireTools(t, "pgrep")
	for _, u := range []Prompter{&fakePrompter{}, &fakeTerminal{}} {
		dir := t.TempDir()
		must(t, syscall.Mkfifo(dir+"/held", 0o600))
		d := newTestDialer(t, u, dir, "chat", "ProxyCommand sh -c 'sleep 100 >"+dir+"/held & wait'")
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			held, _ := os.Open(dir + "/held") // blocks until the child has opened the FIFO
			defer held.Close()
			cancel()
			_, _ = io.Copy(io.Discard, held)
		}()
		if _, err := d.Dial(ctx, "chat"); err == nil || !waitForClose(ended, 30*time.Second) {
			t.Errorf("%T: the child still runs after %v", u, err)
		}
	}
}

func TestGeneratedSSHConfigAllowsTimeForProxyPrompts(t *testing.T) {
	dir := t.TempDir()
	nodes, err := Resolve("chat", Options{Config: writeConfig(t, dir, "ProxyCommand false", "ProxyUseFdpass yes")})
	must(t, err)
	nodes, err = Resolve("chat", Options{Config: writeFile(t, dir, "printed", nodes.SSHConfig())})
	must(t, err)
	if c := nodes.hosts[0].config; c.get("connecttimeout") != "60" || !c.isOn("proxyusefdpass") {
		t.Error(readFileOrEmpty(dir + "/printed"))
	}
}

// The proxy of the first node has the terminal, asks for a password, and never reaches its node.
func TestSecondProxyRunsBesideFirstAfterPassword(t *testing.T) {
	long.SkipIfShort(t, "it waits for the first proxy")
	t.Parallel()
	n, u := fakeNode{key: "host"}.start(t), &fakeTerminal{}
	d := newTestDialer(t, u, t.TempDir(), "one,two", acceptNew, relayProxyCommand(t, n))
	must(t, d.dials.terminal.take(t.Context()))
	u.typedUntil = time.Now().Add(reconnect.Patience + reconnect.Stagger)
	d.Waiting([]string{"one", "two"})
	if u.warnings != nil {
		t.Errorf("warned %q during the prompt", u.warnings)
	}
	_, err := dialAndClose(t, d, "two", n)
	if err != nil || u.HidesInput() || !slices.Equal(u.warnings, []string{"one has not answered yet."}) {
		t.Errorf("%v, during the prompt (%t), with the warnings %q", err, u.HidesInput(), u.warnings)
	}
}

func TestPasswordOfProxyThatHasLostIsDiscarded(t *testing.T) {
	u := &fakeTerminal{typedUntil: time.Now().Add(time.Hour)}
	d := newTestDialer(t, u, t.TempDir(), "chat", "ProxyCommand sleep 100")
	ctx, cancel := context.WithCancel(t.Context())
	u.onShare = cancel
	if _, err := d.Dial(ctx, "chat"); err == nil || len(u.asked) != 1 || !strings.Contains(u.asked[0], "Press Enter") {
		t.Errorf("%v, after the questions %q", err, u.asked)
	}
}

func TestPasswordOfProxyThatTimesOutIsDiscarded(t *testing.T) {
	long.SkipIfShort(t, "it waits for the timeout")
	t.Parallel()
	u := &fakeTerminal{typedUntil: time.Now().Add(time.Hour)}
	d := newTestDialer(t, u, t.TempDir(), "chat", "ProxyCommand sleep 100", "ConnectTimeout 1")
	if _, err := d.Dial(t.Context(), "chat"); err == nil || len(u.asked) != 1 || !strings.Contains(u.asked[0], "Press Enter") {
		t.Errorf("%v, after the questions %q", err, u.asked)
	}
}

// With ControlPersist, a child of the proxy that has lost can carry the connection of the one that has won.
func TestProxyThatHasLostKeepsItsChildrenIfAnotherHasWorked(t *testing.T) {
	dir := t.TempDir()
	must(t, syscall.Mkfifo(dir+"/in", 0o600))
	must(t, syscall.Mkfifo(dir+"/out", 0o600))
	d := newTestDialer(t, &fakeTerminal{}, dir, "chat", "ProxyCommand sh -c 'cat >"+dir+"/out <"+dir+"/in 2>&- & wait'")
	o, _ := d.hostByName("chat").proxy()
	d.proxyStateOf(o).hasWorked.Store(true)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _, _ = d.Dial(ctx, "chat") })
	out, err := os.Open(dir + "/out") // blocks until the child has opened the FIFO
	must(t, err)
	defer out.Close()
	in, err := os.OpenFile(dir+"/in", os.O_WRONLY, 0)
	must(t, err)
	cancel()
	running.Wait()
	_, _ = in.WriteString("alive")
	in.Close()
	if got, _ := io.ReadAll(out); string(got) != "alive" {
		t.Errorf("the child has passed on %q", got)
	}
}
