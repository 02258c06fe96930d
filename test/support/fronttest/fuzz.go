package fronttest

import (
	"io"
	"net"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/rig"
	"moniker/test/support/testkey"
)

const maxFuzzInput = 16 << 10 // max size of a fuzz input in bytes; even at one line per byte, the fake cluster's rate limit passes the input within seconds

// FuzzFixture is a fresh node with one message in the lobby and one channel opened by alice.
type FuzzFixture struct {
	*Server
	Ch  *ssh.Session
	in  io.WriteCloser
	Out io.Reader
}

// WithFuzzFixture runs the callback on a new FuzzFixture. size is the length of the fuzz input in bytes. The test
// fails if the node and the client allocate memory out of proportion to that length. The node listens on a Unix
// socket, because a long run would exhaust the TCP ports.
func WithFuzzFixture(t *testing.T, size int, use func(FuzzFixture)) {
	if size > maxFuzzInput {
		return
	}
	ln, err := net.Listen("unix", filepath.Join(rig.SocketDir(t), "s"))
	if err != nil {
		t.Fatal(err)
	}
	f := FuzzFixture{Server: StartServerOnListener(t, ln, fakecluster.New(t).N1, nil)}
	c, err := ssh.Dial("unix", f.Addr, testkey.Login("alice", "alice"))
	f.Must(err)
	defer c.Close()
	f.Must(f.NewSession(c).Session.Run("send lobby hello"))
	f.Ch, err = c.NewSession()
	f.Must(err)
	f.in, _ = f.Ch.StdinPipe() // these calls fail only if the session has already started
	f.Out, _ = f.Ch.StdoutPipe()
	hung := time.AfterFunc(fake.Patience, func() { c.Close() })

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	use(f)
	runtime.ReadMemStats(&after)
	if !hung.Stop() {
		t.Fatal("the channel does not end")
	}
	// The fixed allowance covers tables that the process builds once, such as those for syntax highlighting.
	if spent := after.TotalAlloc - before.TotalAlloc; spent > uint64(32<<20+8<<10*size) {
		t.Fatalf("%d bytes of input took %d of memory", size, spent)
	}
	c.Close()
	fakecluster.WaitUntil(t, "was the memory given back", func() bool {
		n := f.Srv.Counts()
		return n.Connections == 0 && n.ClientBytes == 0
	})
}

// Feed writes the whole input to the channel, and reads the node's output until EOF.
func (f FuzzFixture) Feed(input []byte) {
	_, _ = f.in.Write(input) // the error is ignored, because the node may have closed the channel
	f.in.Close()
	_, _ = io.Copy(io.Discard, f.Out)
}
