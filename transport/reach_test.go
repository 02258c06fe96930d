package transport

import (
	"context"
	"errors"
	"testing"
)

func TestReachabilityProbeVerifiesNodeID(t *testing.T) {
	authority := newAuthority(t, "c1", 9)
	p, err := NewPort(Config{Network: TCP{}, Addr: "127.0.0.1:0", Credentials: newMemberCredentials(t, authority, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	l, err := TCP{}.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	key, addr := newKey(t, 2), l.Addr().String()
	stop, ok := AnswerReaches(l, key)
	if !ok {
		t.Fatal("a TCP listener cannot be interrupted")
	}
	if err := p.Reaches(t.Context(), addr, key.ID()); err != nil {
		t.Error(err)
	}
	if err := p.Reaches(t.Context(), addr, newKey(t, 3).ID()); !errors.Is(err, ErrWrongPeer) {
		t.Errorf("another node is reached: %v", err)
	}
	stop()
	late, cancel := context.WithCancel(t.Context())
	go func() {
		conn, err := l.Accept() // the listener can still be used
		if err == nil {
			conn.Close()
		}
		cancel()
	}()
	if err := p.Reaches(t.Context(), addr, key.ID()); err == nil {
		t.Error("a node is reached that does not answer any more")
	}
	<-late.Done()
}
