package load

import (
	"io"
	"net"
	"testing"
	"time"
)

// connPair returns both ends of a connection. The first one is under test.
func connPair(t *testing.T) (*faultyConn, net.Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	ours, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	theirs, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ours.Close(); theirs.Close() })
	_ = theirs.SetDeadline(time.Now().Add(20 * time.Second))
	return newFaultyConn(ours), theirs
}

func TestPausedConnResumes(t *testing.T) {
	w, theirs := connPair(t)
	got := make(chan string, 1)
	go func() {
		b := make([]byte, 4)
		_, _ = io.ReadFull(w, b)
		got <- string(b)
	}()
	w.setState(paused)
	sent := make(chan error, 1)
	go func() {
		_, err := w.Write([]byte("hold"))
		sent <- err
	}()
	if _, err := theirs.Write([]byte("wait")); err != nil {
		t.Fatal(err)
	}
	select {
	case s := <-got:
		t.Fatalf("%q was read from a paused connection", s)
	case <-sent:
		t.Fatal("data was sent on a paused connection")
	case <-time.After(50 * time.Millisecond): // only waiting can show that nothing happens
	}
	w.setState(healthy)
	if s := <-got; s != "wait" {
		t.Errorf("got %q", s)
	}
	b := make([]byte, 4)
	if _, err := io.ReadFull(theirs, b); err != nil || string(b) != "hold" {
		t.Errorf("got %q, %v", b, err)
	}
}

func TestUnreachableConnDropsWritesUntilClosed(t *testing.T) {
	w, theirs := connPair(t)
	w.setState(unreachable)
	w.setState(healthy) // has no effect on an unreachable connection
	if n, err := w.Write([]byte("lost")); n != 4 || err != nil {
		t.Fatalf("got %d, %v", n, err)
	}
	ended := make(chan error, 1)
	go func() {
		_, err := w.Read(make([]byte, 1))
		ended <- err
	}()
	w.Close()
	if err := <-ended; err == nil {
		t.Error("reading a closed connection gives no error")
	}
	if b, err := io.ReadAll(theirs); len(b) > 0 || err != nil {
		t.Errorf("the other side got %q, %v", b, err)
	}
}

func TestBlockedWriteIsDroppedWhenConnBecomesUnreachable(t *testing.T) {
	w, _ := connPair(t)
	w.setState(paused)
	sent := make(chan error, 1)
	go func() {
		_, err := w.Write([]byte("hold"))
		sent <- err
	}()
	w.setState(unreachable)
	select {
	case err := <-sent:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(20 * time.Second):
		t.Error("the write is still blocked")
	}
}

// TestUnreachableConnSendsNoEOF checks that the server can detect an unreachable client only by a timeout. An EOF
// would end the session immediately, which would be misreported as a lease that expired early.
func TestUnreachableConnSendsNoEOF(t *testing.T) {
	for _, cut := range []bool{false, true} {
		w, theirs := connPair(t)
		if cut {
			w.setState(unreachable)
		}
		w.closeWrite()
		within := 20 * time.Second
		if cut { // no EOF is expected in this case, so a shorter wait is enough
			within = 100 * time.Millisecond
		}
		_ = theirs.SetReadDeadline(time.Now().Add(within))
		if _, err := theirs.Read(make([]byte, 1)); (err == io.EOF) == cut {
			t.Errorf("cut %v: %v", cut, err)
		}
	}
}
