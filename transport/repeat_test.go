package transport

import (
	"bytes"
	"io"
	"net"
	"slices"
	"testing"
	"testing/iotest"
)

// bufferConn is a connection that reads what was written to it.
type bufferConn struct {
	net.Conn
	wire *bytes.Buffer
}

func (c bufferConn) Read(b []byte) (int, error)  { return c.wire.Read(b) }
func (c bufferConn) Write(b []byte) (int, error) { return c.wire.Write(b) }

func TestRepeatConnSendsOnlyHeaderForRepeatedWrite(t *testing.T) {
	var wire bytes.Buffer
	conn := NewRepeatConn(bufferConn{wire: &wire})
	message := make([]byte, 3) // the caller may reuse its buffer
	for _, text := range []string{"one", "one", "one", "two", "one"} {
		copy(message, text)
		if n, err := conn.Write(message); n != len(message) || err != nil {
			t.Fatal(n, err)
		}
	}
	const data, repeat = "\x00\x00\x00\x04\x01", "\x00\x00\x00\x01\x02"
	if want := data + "one" + repeat + repeat + data + "two" + data + "one"; wire.String() != want {
		t.Errorf("got %q, want %q", wire.String(), want)
	}
}

func TestRepeatConnDeliversWritesOfEverySize(t *testing.T) {
	random := seededRand(1)
	var writes [][]byte
	for _, size := range []int{0, 1, 300, maxRepeatPayload - 1, maxRepeatPayload, maxRepeatPayload + 1, 3 * maxRepeatPayload, 2} {
		b := make([]byte, size)
		random.Read(b)
		writes = append(writes, b, b, nil, b, make([]byte, size))
	}
	var wire bytes.Buffer
	sender := NewRepeatConn(bufferConn{wire: &wire})
	for _, b := range writes {
		if n, err := sender.Write(b); n != len(b) || err != nil {
			t.Fatalf("a write of %d bytes returned %d, %v", len(b), n, err)
		}
	}
	if err := iotest.TestReader(NewRepeatConn(bufferConn{wire: &wire}), slices.Concat(writes...)); err != nil {
		t.Errorf("%.200v", err)
	}
}

func TestRepeatConnRefusesInvalidFrames(t *testing.T) {
	for name, wire := range map[string][]byte{
		"a repeat of nothing": appendFrame(nil, frameRepeat),
		"no data":             appendFrame(nil, frameData),
		"an unknown kind":     appendFrame(appendFrame(nil, frameData, []byte("x")), 3),
		"too much data":       appendFrame(nil, frameData, make([]byte, maxRepeatPayload+1)),
		"half a frame":        appendFrame(nil, frameData, []byte("data"))[:frameHeader+2],
	} {
		if _, err := io.ReadAll(NewRepeatConn(bufferConn{wire: bytes.NewBuffer(wire)})); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}

// Whatever arrives, each read makes progress or fails.
func FuzzRepeatConn(f *testing.F) {
	f.Add(appendFrame(appendFrame(nil, frameData, []byte("one")), frameRepeat))
	f.Fuzz(func(t *testing.T, wire []byte) {
		conn := NewRepeatConn(bufferConn{wire: bytes.NewBuffer(wire)})
		buf := make([]byte, maxRepeatPayload)
		for range len(wire)/frameHeader + 1 {
			n, err := conn.Read(buf)
			if err != nil {
				return
			}
			if n == 0 {
				t.Fatal("a read returned nothing")
			}
		}
		t.Error("there were more reads than frames")
	})
}
