package gate

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// The preamble must end exactly after the algorithm lists, because later input is expensive and needs a slot.
func TestPreambleEndsAfterAlgorithmLists(t *testing.T) {
	const lists = "\x00\x00\x00\x06\x04\x14abcd"
	for text, opens := range map[string]int{
		"SSH-2.0-x\r\n" + lists + "more":               11 + 10,
		"hello\nSSH-2.0-x\n" + lists + "more":          16 + 10,
		"SSH-2.0-x\n\x00\x00\x00\x00more":              10 + 4,
		"SSH-2.0-x\n\xff\xff\xff\xffnot that much":     27,
		"SS\nSSH\n" + strings.Repeat("SH-2.0-x\n", 20): 187,
		"SSH-2.0-x\r\n\x00\x00":                        13,
	} {
		var o preambleParser
		n := 0
		for n < len(text) && o.bytesWanted() > 0 {
			k := min(o.bytesWanted(), len(text)-n, 3)
			o.consume([]byte(text[n : n+k]))
			n += k
		}
		if n != opens {
			t.Errorf("%q: it is over after %d bytes, want %d", text, n, opens)
		}
	}
}

// A client that keeps the server waiting holds no slot.
func TestHandshakeSlotIsReleasedWhileWaitingForClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := New(func() Limits { return defaultLimits })
		busy := func() int {
			synctest.Wait()
			g.mu.Lock()
			defer g.mu.Unlock()
			return g.admission.busy
		}
		admitted, _, _ := g.Admit(sourceFromIP("10.0.0.1"), func() {})
		client, server := net.Pipe()
		defer client.Close()
		c := g.Conn(t.Context(), server, admitted)
		send := func(s string) { go func() { _, _ = io.WriteString(client, s) }() }

		go func() { _, _ = io.CopyN(io.Discard, client, 7) }()
		if _, err := io.WriteString(c, "version"); err != nil || busy() != 1 {
			t.Fatalf("%d slots for the version, %v", busy(), err)
		}
		send("SSH-2.0-x\n\x00\x00\x00\x02\x00\x14")
		if _, err := io.ReadFull(c, make([]byte, 16)); err != nil || busy() != 0 {
			t.Fatalf("%d slots for the opening, %v", busy(), err)
		}
		for range 2 {
			send("work")
			if _, err := io.ReadFull(c, make([]byte, 4)); err != nil || busy() != 1 {
				t.Fatalf("%d slots for work, %v", busy(), err)
			}
		}
		time.Sleep(maxSlotHoldTime)
		if busy() != 0 { // the sleep above is in virtual time
			t.Error("a connection keeps its slot while the library is stuck")
		}
		before := admitted.progress
		time.Sleep(time.Millisecond) // virtual time
		go func() { _, _ = io.CopyN(io.Discard, client, 6) }()
		if _, err := io.WriteString(c, "answer"); err != nil || !admitted.progress.After(before) {
			t.Error("an answer is no progress")
		}
		over := make(chan struct{})
		go func() {
			defer close(over)
			_, _ = c.Read(make([]byte, 1))
		}()
		if n := busy(); n != 0 {
			t.Errorf("%d slots while the server waits for the client", n)
		}
		server.Close()
		<-over
		g.Leave(admitted)
		if len(g.admission.addresses) != 0 {
			t.Errorf("left: %+v", g.admission)
		}
	})
}

func TestServerWaitsForSlotBeforeSendingItsVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		few := defaultLimits
		few.Handshakes, few.PerAddress = 4, 2
		g := New(func() Limits { return few })
		for i, want := range []int{1, 2, 2, 3, 4, 4, 4} { // each address opens three connections
			admitted, _, _ := g.Admit(sourceFromIP(fmt.Sprint("10.0.0.", i/3)), func() {})
			client, server := net.Pipe()
			defer client.Close()
			go func() { _, _ = io.WriteString(g.Conn(t.Context(), server, admitted), "version") }()
			synctest.Wait()
			if g.admission.busy != want {
				t.Errorf("%d connections have %d slots, want %d", i+1, g.admission.busy, want)
			}
		}
	})
}

func TestSlotIsNotLeakedWhenReleaseRacesWithTimer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := New(func() Limits { return defaultLimits })
		admitted, _, _ := g.Admit(sourceFromIP("10.0.0.1"), func() {})
		c := g.Conn(t.Context(), nil, admitted)
		c.acquireSlot()
		c.slotTimer.Load().Stop() // simulates a timer that has fired but whose goroutine has not run yet
		c.releaseSlot()
		c.acquireSlot()
		c.releaseSlot()
		if g.admission.busy != 0 {
			t.Errorf("%d slots are lost", g.admission.busy)
		}
	})
}

func TestEndedHandshakeIsNotQueuedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		few := defaultLimits
		few.PerAddress = 1
		g := New(func() Limits { return few })
		first, _, _ := g.Admit(sourceFromIP("10.0.0.1"), func() {})
		late, _, _ := g.Admit(sourceFromIP("10.0.0.1"), func() {})
		g.acquireSlot(t.Context(), first)
		ctx, end := context.WithTimeout(t.Context(), time.Second)
		defer end()
		for range 2 {
			if g.acquireSlot(ctx, late) {
				t.Fatal("a second connection has got the address's only slot")
			}
		}
		if queued := len(g.admission.ungreeted.byAddress[late.from]); queued != 1 {
			t.Errorf("the connection is queued %d times", queued)
		}
	})
}
