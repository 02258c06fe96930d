package load

import (
	"context"
	"crypto/ed25519"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/transport/memnet"
)

// fakeNode is an SSH server on which each command but "send" succeeds at once.
type fakeNode struct {
	sendTakes time.Duration
	sendError string // if set, "send" prints it and exits with status 3
}

func (n fakeNode) serve(ctx context.Context, conn net.Conn, key ssh.Signer) {
	config := &ssh.ServerConfig{NoClientAuth: true}
	config.AddHostKey(key)
	_, channels, requests, err := ssh.NewServerConn(conn, config)
	if err != nil {
		return
	}
	go ssh.DiscardRequests(requests)
	for opening := range channels {
		session, requests, err := opening.Accept()
		if err != nil {
			return
		}
		if request := <-requests; request != nil {
			request.Reply(true, nil)
			io.Copy(io.Discard, session)
			exit := n.answer(ctx, string(request.Payload), session.Stderr())
			session.SendRequest("exit-status", false, ssh.Marshal(struct{ Status uint32 }{exit}))
		}
		session.Close()
	}
}

func (n fakeNode) answer(ctx context.Context, command string, stderr io.Writer) (exit uint32) {
	if !strings.Contains(command, "send") {
		return 0
	}
	select {
	case <-time.After(n.sendTakes):
	case <-ctx.Done():
	}
	if n.sendError == "" {
		return 0
	}
	io.WriteString(stderr, n.sendError)
	return 3
}

// setUpAgainst starts and stops an archive workload on the node. It must be called in a synctest bubble.
func setUpAgainst(t *testing.T, n fakeNode) error {
	key, err := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(keySeed(1, 0)))
	if err != nil {
		t.Fatal(err)
	}
	network := memnet.New()
	listener, err := network.Host("n1").Listen("n1:22")
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	defer listener.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	wg.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			wg.Go(func() { n.serve(ctx, conn, key) })
		}
	})
	dial := func(ctx context.Context) (net.Conn, error) { return network.Host("client").Dial(ctx, "n1:22") }
	config := Config{Operator: key, Nodes: func() []Node { return []Node{{Name: "n1", Dial: dial}} }}
	w, err := startArchiveWorkload(&Generator{cfg: config, ctx: ctx, recorder: newRecorder(time.Now(), time.Minute)})
	if err == nil {
		w.Stop()
	}
	return err
}

func TestSetUpWaitsAMinuteAndKeepsTheCauseOfAFailure(t *testing.T) {
	for _, c := range []struct {
		name      string
		node      fakeNode
		wantError string
	}{
		{"slow", fakeNode{sendTakes: 59 * time.Second}, ""},
		{"silent", fakeNode{sendTakes: time.Hour}, "post the first messages: send --lines scribe: no answer within 1m0s"},
		{"refused", fakeNode{sendError: "there is no leader\n"}, "post the first messages: send --lines scribe: exit status 3: there is no leader"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				got := ""
				if err := setUpAgainst(t, c.node); err != nil {
					got = err.Error()
				}
				if got != c.wantError {
					t.Errorf("the error is %q, want %q", got, c.wantError)
				}
			})
		})
	}
}
