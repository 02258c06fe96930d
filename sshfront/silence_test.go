package sshfront

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/host"
	"moniker/test/support/fakecluster"
	"moniker/test/support/testkey"
)

// silentConn is a connection whose client never answers.
type silentConn struct {
	ssh.Conn
	asked chan struct{}
	ended chan struct{}
}

func (c silentConn) SendRequest(string, bool, []byte) (bool, []byte, error) {
	close(c.asked)
	<-c.ended
	return false, nil, context.Canceled
}

type closeNotifyingConn struct {
	net.Conn
	ended chan struct{}
}

func (n closeNotifyingConn) RemoteAddr() net.Addr { return nil }

func (n closeNotifyingConn) Close() error {
	close(n.ended)
	return nil
}

func TestSilentClientGetsKeepaliveBeforeBeingDropped(t *testing.T) {
	for _, misses := range []int64{1, 2, 3} {
		synctest.Test(t, func(t *testing.T) {
			w := fakecluster.New(t)
			w.Set(setting.KeepaliveMisses, misses)
			w.Set(setting.KeepaliveHold, 0)
			srv, err := New(Config{HostKeys: testkey.HostKeys, Config: host.Config{NodeName: "n1", Cluster: w.N1, Archive: w}})
			if err != nil {
				t.Fatal(err)
			}
			ended := make(chan struct{})
			client := silentConn{asked: make(chan struct{}), ended: ended}
			c := &conn{
				srv: srv, net: closeNotifyingConn{ended: ended}, ssh: &ssh.ServerConn{Conn: client}, startTime: time.Now(),
				credential: credential{key: id.Fingerprint(testkey.ID("alice"))}, probe: make(chan struct{}, 1),
			}
			go c.startKeepalive(t.Context())
			<-client.asked
			asked := c.silenceDuration()
			<-ended
			if gone, limit := c.silenceDuration(), time.Duration(misses)*3*time.Second; asked >= limit || gone != limit {
				t.Errorf("%d misses: asked after %v, given up after %v", misses, asked, gone)
			}
		})
	}
}
