package compat

import (
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/rig"
)

// scriptClient is a program that requests a pty and answers no probe of the screen.
type scriptClient struct {
	name  string
	term  string
	bare  bool // the pty has neither size nor modes
	sized bool
	modes ssh.TerminalModes // only for the Go client

	// run runs a script to its end, and returns the session's output.
	run func(t *testing.T, r scriptRun, addr string) string
}

func scriptClients() []scriptClient {
	return []scriptClient{
		{name: "ssh", term: "xterm", bare: true, run: runPipedSSH},
		{name: "ssh-cron", bare: true, run: runPipedSSH},
		{name: "expect-cron", run: runExpect},
		{name: "expect-sized", term: "xterm", sized: true, run: runExpect},
		{name: "go-bare", term: "xterm", bare: true, run: runGoClient},
		{name: "go-sized", term: "xterm", sized: true, modes: ssh.TerminalModes{ssh.ECHO: 0}, run: runGoClient},
		{name: "go-dumb", term: "dumb", sized: true, run: runGoClient},
	}
}

// canRun reports whether the client runs a script. expect must wait for the prompt, because its own pty changes the
// line ends until ssh has made it raw. Only expect uses the slow link, because those cases take long.
func (c scriptClient) canRun(s script) bool {
	if strings.HasPrefix(c.name, "expect") {
		return s.steps[0] == awaitPrompt
	}
	return s.roundTrip == 0
}

// scriptRun is a script with one client and one line end. It has a user of its own.
type scriptRun struct {
	script
	client        scriptClient
	lineEnd, user string

	// awaitDelivery is called before a client hangs up, so that a busy server can finish its work.
	awaitDelivery func()
}

// walk calls one of the functions for each step. The patterns are valid in Go and in Tcl.
func (r scriptRun) walk(send, await func(string), sleep func()) {
	for _, step := range r.steps {
		switch step {
		case awaitPrompt:
			await(r.user + `(\x1b\[[0-9;]*m)*>`)
		case awaitRefusal:
			if r.lineEnd != "\n" || r.client.term != "xterm" { // A line feed enters a line only on a dumb terminal.
				await("room is private")
			}
		case pause:
			sleep()
		default:
			send(strings.ReplaceAll(step, "|", r.lineEnd))
		}
	}
}

// play sends the script to a session, and closes the session's input.
func (r scriptRun) play(t *testing.T, in io.WriteCloser, out *rig.Output) {
	defer in.Close()
	send := func(text string) {
		_, err := io.WriteString(in, text)
		must(t, err)
	}
	await := func(pattern string) {
		re := regexp.MustCompile(pattern)
		if !rig.WaitUntil(waitTimeout, func() bool { return re.MatchString(out.String()) }) {
			t.Fatalf("no %s in %q", pattern, out.Tail())
		}
	}
	r.walk(send, await, func() { <-time.After(time.Second) })
}

// sshCommand returns the environment and the command line of an OpenSSH client that reads no configuration.
func (r scriptRun) sshCommand(t *testing.T, addr string) (env, line []string) {
	private, err := ssh.MarshalPrivateKey(rig.PrivateKey(r.user), "")
	must(t, err)
	key := filepath.Join(t.TempDir(), "key")
	must(t, os.WriteFile(key, pem.EncodeToMemory(private), 0o600))
	env = []string{"PATH=" + os.Getenv("PATH")}
	if r.client.term != "" {
		env = append(env, "TERM="+r.client.term)
	}
	return env, []string{
		"ssh", "-tt", "-F", os.DevNull, "-i", key, "-oIdentitiesOnly=yes", "-oBatchMode=yes", "-oLogLevel=ERROR",
		"-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=" + os.DevNull, "ssh://" + r.user + "@" + addr,
	}
}

func runPipedSSH(t *testing.T, r scriptRun, addr string) string {
	env, line := r.sshCommand(t, addr)
	cmd := rig.Command(env, line...)
	in, err := cmd.StdinPipe()
	must(t, err)
	p, err := rig.Start(cmd)
	must(t, err)
	rig.KillOnCleanup(t, p)
	r.play(t, in, &p.Out)
	if exit, ok := p.Wait(waitTimeout); !ok || exit == 255 {
		t.Fatalf("ssh hangs or has failed, with exit status %d", exit)
	}
	return p.Out.String()
}

func runExpect(t *testing.T, r scriptRun, addr string) string {
	env, line := r.sshCommand(t, addr)
	var tcl strings.Builder
	add := func(format string, args ...any) { fmt.Fprintf(&tcl, format+"\n", args...) }
	add("set timeout %.0f", waitTimeout.Seconds()/2)
	if r.client.sized {
		add("set stty_init {rows 24 columns 80}")
	}
	add("spawn -noecho -nottycopy {%s}", strings.Join(line, "} {"))
	r.walk(
		func(text string) { add("send -- %q", text) },
		func(pattern string) { add("expect -re {%s} {} default {exit 1}", pattern) },
		func() { add("after 1000") },
	)
	const finished = "the script has finished"
	add("puts {%s}; flush stdout; expect -timeout -1 eof", finished)
	cmd := rig.Command(env, "expect", "-n", "-N", "-f", "-")
	cmd.Stdin = strings.NewReader(tcl.String())
	p, err := rig.Start(cmd)
	must(t, err)
	rig.KillOnCleanup(t, p)
	rig.WaitUntil(waitTimeout, func() bool { return p.Ended() || p.Out.Has(finished) })
	if !p.Out.Has(finished) {
		t.Fatal("expect has not finished the script")
	}
	// The session stays open if /quit is held or not entered, because expect cannot close only its input.
	if _, ended := p.Wait(2*time.Second + 4*r.roundTrip); !ended {
		r.awaitDelivery()
		p.Kill()
	}
	return p.Out.String()
}

func runGoClient(t *testing.T, r scriptRun, addr string) string {
	client := mustDial(t, addr, r.user)
	s, err := client.NewSession()
	must(t, err)
	var out rig.Output
	s.Stdout = &out
	in, err := s.StdinPipe()
	must(t, err)
	var rows, columns int
	if r.client.sized {
		rows, columns = 24, 80
	}
	must(t, s.RequestPty(r.client.term, rows, columns, r.client.modes))
	must(t, s.Shell())
	r.play(t, in, &out)
	timeout := time.AfterFunc(waitTimeout, func() { client.Close() })
	s.Wait() // The exit status differs between releases.
	if !timeout.Stop() {
		t.Fatalf("the session does not end:\n%s", lastScreen(out.String()))
	}
	return out.String()
}

// lastScreen returns what a terminal shows after the output.
func lastScreen(output string) string {
	screen := rig.NewScreen(80, 24)
	defer screen.Close()
	io.WriteString(screen, output)
	return screen.Text()
}

// delayedAddr returns an address through which one connection reaches addr with the given round-trip time.
func delayedAddr(t *testing.T, addr string, roundTrip time.Duration) string {
	if roundTrip == 0 {
		return addr
	}
	server, err := net.Dial("tcp", addr)
	must(t, err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	var relay sync.WaitGroup
	t.Cleanup(func() {
		listener.Close()
		server.Close()
		relay.Wait()
	})
	relay.Go(func() {
		if client, err := listener.Accept(); err == nil {
			relay.Go(func() { copyDelayed(client, server, roundTrip/2) })
			copyDelayed(server, client, roundTrip/2)
		}
	})
	return listener.Addr().String()
}

// copyDelayed copies src to dst with a constant delay, and then closes dst.
func copyDelayed(dst io.WriteCloser, src io.Reader, delay time.Duration) {
	defer dst.Close()
	type packet struct {
		data []byte
		due  <-chan time.Time
	}
	packets := make(chan packet, 1024)
	go func() {
		defer close(packets)
		for {
			data := make([]byte, 4096)
			n, err := src.Read(data)
			if err != nil {
				return
			}
			packets <- packet{data[:n], time.After(delay)}
		}
	}()
	for p := range packets {
		<-p.due
		dst.Write(p.data) // After an error, the other direction closes src.
	}
}
