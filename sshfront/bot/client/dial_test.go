package client

import (
	"io"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/fake"
	"moniker/test/support/testkey"
)

// sshNode is an in-memory SSH server.
type sshNode struct {
	noSubsystem bool
	silent      atomic.Bool // if set, the server ignores all requests
}

// connect returns a client's connection to the node.
func (n *sshNode) connect(t *testing.T) ssh.Conn {
	network := fake.Listen()
	go func() {
		nc, _ := network.Accept()
		config := &ssh.ServerConfig{NoClientAuth: true}
		config.AddHostKey(fake.Key("host"))
		if _, channels, requests, err := ssh.NewServerConn(nc, config); err == nil {
			go n.handleRequests(requests)
			for asked := range channels {
				_, requests, _ := asked.Accept()
				go n.handleRequests(requests)
			}
		}
	}()
	nc, err := network.Dial(netip.MustParseAddr("192.0.2.7"))
	if err != nil {
		t.Fatal(err)
	}
	c, err := testkey.Handshake(nc, testkey.ClientConfig(""))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func (n *sshNode) handleRequests(requests <-chan *ssh.Request) {
	for r := range requests {
		if !n.silent.Load() {
			_ = r.Reply(!n.noSubsystem && string(r.Payload) == "\x00\x00\x00\x0cmoniker-json", nil)
		}
	}
}

func TestKeepaliveClosesConnectionOnlyIfNodeStopsResponding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n sshNode
		ch, err := Open(n.connect(t))
		if err != nil {
			t.Fatal(err)
		}
		defer ch.Close()
		ended := make(chan struct{})
		go func() { _, _ = io.ReadAll(ch); close(ended) }()
		select {
		case <-ended:
			t.Fatal("the connection to a node that answers has ended")
		case <-time.After(time.Minute):
		}
		n.silent.Store(true)
		select {
		case <-ended:
		case <-time.After(15 * time.Second):
			t.Error("the connection to a silent node is open")
		}
	})
}

func TestConnectionIsClosedIfOpeningSubsystemFails(t *testing.T) {
	for _, silent := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			n := sshNode{noSubsystem: !silent}
			n.silent.Store(silent)
			conn := n.connect(t)
			ch, err := Open(conn)
			if err != nil {
				t.Fatal(err)
			}
			defer ch.Close()
			if _, err := ch.Read(make([]byte, 1)); err == nil || (err.Error() == "has no subsystem moniker-json") == silent {
				t.Errorf("the error is %v", err)
			}
			_ = conn.Wait()
		})
	}
}

func TestOpenSSHDialerAcceptsCommaSeparatedHosts(t *testing.T) {
	for _, list := range []string{"echo@a,b", "a,b", "echo@example.org@a,b"} {
		if got := OpenSSH("-p", "2222", list).Nodes(); !slices.Equal(got, []string{"a", "b"}) {
			t.Errorf("%s has the nodes %q", list, got)
		}
	}
}

func TestOpenSSHWithoutArgumentsFailsInRun(t *testing.T) {
	if err := New(OpenSSH()).Run(t.Context()); err == nil || err.Error() != "there is no node" {
		t.Errorf("Run returned %v", err)
	}
}
