package sshclient

import (
	"context"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"moniker/test/support/rig"
)

// dialSideBySide dials all nodes at once, closes each connection, and returns the number of logins.
func dialSideBySide(t *testing.T, d *Dialer) (logins int64) {
	var running sync.WaitGroup
	var count atomic.Int64
	for _, name := range d.Names() {
		running.Go(func() {
			if conn, err := d.Dial(t.Context(), name); err == nil {
				count.Add(1)
				conn.Close()
			}
		})
	}
	running.Wait()
	d.Wait()
	return count.Load()
}

func startThreeNodes(t *testing.T) (list string) {
	var addresses []string
	for range 3 {
		addresses = append(addresses, fakeNode{key: "host"}.start(t).address)
	}
	return strings.Join(addresses, ",")
}

func TestLoginsSideBySideAskOnce(t *testing.T) {
	dir := t.TempDir()
	locked := "IdentityFile " + writeFile(t, dir, "locked", privateKeyPEM(t, "a", "secret"))
	for answers, want := range map[string]int64{"yes secret": 3, "no": 0} {
		u := &fakePrompter{answers: strings.Fields(answers)}
		logins := dialSideBySide(t, newTestDialer(t, u, t.TempDir(), startThreeNodes(t), locked))
		if logins != want || len(u.asked) != len(strings.Fields(answers)) {
			t.Errorf("%s: %d logins after the questions %q", answers, logins, u.asked)
		}
	}
}

// decliningAgent counts the signatures that it is asked for, and refuses all.
type decliningAgent struct {
	agent.Agent
	asked atomic.Int64
}

func (a *decliningAgent) Sign(ssh.PublicKey, []byte) (*ssh.Signature, error) {
	a.asked.Add(1)
	return nil, io.EOF
}

func TestAgentThatHasDeclinedIsNotAskedForOtherNodes(t *testing.T) {
	keys := &decliningAgent{Agent: agent.NewKeyring()}
	must(t, keys.Add(agent.AddedKey{PrivateKey: rig.PrivateKey("a")}))
	d := newTestDialer(t, &fakePrompter{}, t.TempDir(), startThreeNodes(t), acceptNew, "IdentityAgent "+serveAgent(t, keys))
	if logins := dialSideBySide(t, d); logins != 0 || keys.asked.Load() != 1 {
		t.Errorf("%d logins, and the agent was asked %d times", logins, keys.asked.Load())
	}
}

func TestUserIsThatOfFirstNodeWithKeyWhicheverAnswers(t *testing.T) {
	n, dir := fakeNode{key: "host"}.start(t), t.TempDir()
	d := newTestDialer(t, &fakePrompter{}, dir, "keyless,n1,n2", acceptNew, "HostName 127.0.0.1", "Host n2", "Port "+n.port,
		"Host n1", "User bob", "IdentityFile "+writeFile(t, dir, "b", privateKeyPEM(t, "b", "")))
	login, err := dialAndClose(t, d, "n2", n)
	d.Settle("n2")
	if login != "bob with b" || strings.Join(d.Names(), ",") != "n2,keyless,n1" {
		t.Errorf("%q, %v, and the nodes are %q", login, err, d.Names())
	}
}

func TestAgentSignsForOneNodeAtATimeAfterFirstLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &Dialer{prompter: &prompter{}, dials: newParallelDials()}
		d.prompter.firstLoginDone.Store(true)
		var signed []string
		for _, c := range []struct {
			name   string
			signer ssh.Signer
		}{{"agent", rig.Key("a")}, {"agent again", rig.Key("a")}, {"file", &keyFile{}}} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			_ = (&handshakeProgress{dialer: d}).sign(ctx, c.signer, func() error {
				signed = append(signed, c.name)
				return nil
			})
			cancel()
		}
		if got := strings.Join(signed, ", "); got != "agent, file" {
			t.Errorf("signed: %s", got)
		}
	})
}

// slowPrompter answers yes after it has called before.
type slowPrompter struct {
	fakePrompter
	before func()
}

func (p *slowPrompter) Ask(string) (string, error) {
	p.before()
	return "yes", nil
}

func TestNodeThatHangsUpDuringQuestionIsDialledAgain(t *testing.T) {
	n := fakeNode{key: "host"}.start(t)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	conns := make(chan net.Conn, 2)
	serveConns(t, ln, func(near net.Conn) {
		conns <- near
		if far, err := net.Dial("tcp", n.address); err == nil {
			defer far.Close()
			go func() { _, _ = io.Copy(near, far) }() // ends with the connections
			_, _ = io.Copy(far, near)
		}
	})
	var d *Dialer
	u := &slowPrompter{before: func() {
		d.Waiting([]string{"chat1"})
		(<-conns).Close()
	}}
	d = newTestDialer(t, u, t.TempDir(), ln.Addr().String())
	if _, err := dialAndClose(t, d, ln.Addr().String(), n); err != nil || u.warnings != nil {
		t.Errorf("%v, with the warnings %q", err, u.warnings)
	}
}

func TestUserIsToldWhichNodeHasNotAnswered(t *testing.T) {
	u, notReady := &fakePrompter{}, fakeNode{key: "host"}.start(t)
	d := newTestDialer(t, u, t.TempDir(), notReady.address+",chat1,chat2", acceptNew)
	_, err := dialAndClose(t, d, notReady.address, notReady)
	must(t, err)
	d.Waiting([]string{"chat1", "chat2"})
	if got := strings.Join(u.warnings, "\n"); got != "chat1 has not answered yet." {
		t.Errorf("warned %q", got)
	}
}

// hangingAgent never answers a request for a signature.
type hangingAgent struct {
	agent.Agent
	asked func()
	done  <-chan struct{}
}

func (a hangingAgent) Sign(ssh.PublicKey, []byte) (*ssh.Signature, error) {
	a.asked()
	<-a.done
	return nil, io.EOF
}

func TestCancelledDialDoesNotWaitForAgent(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	keys := hangingAgent{agent.NewKeyring(), cancel, t.Context().Done()}
	must(t, keys.Add(agent.AddedKey{PrivateKey: rig.PrivateKey("a")}))
	n, u := fakeNode{key: "host"}.start(t), &fakePrompter{}
	d := newTestDialer(t, u, t.TempDir(), n.address, acceptNew, "IdentityAgent "+serveAgent(t, keys))
	_, err := d.Dial(ctx, n.address)
	d.Settle("another node")
	if err == nil || u.warnings != nil {
		t.Errorf("%v, with the warnings %q", err, u.warnings)
	}
}
