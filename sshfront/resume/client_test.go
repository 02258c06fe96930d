package resume

import (
	"context"
	"net"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/fake"
)

// scriptedNode returns the address of a node that accepts one terminal, writes frames to it, and
// closes the session.
func scriptedNode(t *testing.T, frames []byte) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	t.Cleanup(func() { ln.Close(); <-done })
	go func() {
		defer close(done)
		nc, err := ln.Accept()
		ln.Close()
		if err != nil {
			return
		}
		defer nc.Close()
		conf := &ssh.ServerConfig{NoClientAuth: true}
		conf.AddHostKey(fake.Key("host"))
		_, channels, requests, err := ssh.NewServerConn(nc, conf)
		if err != nil {
			return
		}
		go func() { // it ends with the connection
			for r := range requests {
				_ = r.Reply(true, ssh.Marshal(Ready{Node: "n"}))
			}
		}()
		for opened := range channels {
			ch, requests, err := opened.Accept()
			if err != nil {
				return
			}
			for r := range requests {
				if _ = r.Reply(true, nil); r.Type == ResumeRequest {
					_, _ = ch.Write(frames)
					ch.Close()
				}
			}
		}
	}()
	return ln.Addr().String()
}

// The next node continues from the last state, and writes again what came after it.
func TestOutputWithoutItsStateIsDroppedWithItsNode(t *testing.T) {
	output := func(dst []byte, text string) []byte { return AppendFrame(dst, Output, []byte(text)) }
	state := func(dst []byte) []byte { return AppendJSON(dst, Fields, State{Typed: &Typed{}}) }
	dies := scriptedNode(t, output(state(output(nil, "first line")), "second line"))
	next := scriptedNode(t, AppendJSON(state(output(nil, "second line")), End, Ending{}))
	ctx, cancel := context.WithTimeout(t.Context(), fake.Patience)
	defer cancel()
	var screen fake.Tape
	status, err := Run(ctx, Config{
		Nodes: []string{dies, next},
		Dial: func(_ context.Context, address string) (*ssh.Client, error) {
			return ssh.Dial("tcp", address, &ssh.ClientConfig{HostKeyCallback: ssh.FixedHostKey(fake.Key("host").PublicKey())})
		},
		Open: func() (Terminal, error) {
			return Terminal{Screen: &screen, Term: "xterm", Size: func() (int, int) { return 80, 24 }}, nil
		},
	})
	if status != 0 || err != nil {
		t.Fatalf("status %d: %v", status, err)
	}
	for _, text := range []string{"first line", "second line"} {
		if n := strings.Count(screen.String(), text); n != 1 {
			t.Errorf("%q is drawn %d times in %q", text, n, screen.String())
		}
	}
}
