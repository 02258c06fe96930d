package fronttest

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/testkey"
)

const maxFuzzInput = 16 << 10 // bytes; the rate limit of the test world lets that many lines pass in seconds

// Fuzzed is a new node with a message in the lobby, and one channel of alice.
type Fuzzed struct {
	*Server
	Ch  *ssh.Session
	in  io.WriteCloser
	Out io.Reader
}

// OnNewNode calls use, and fails if node and client together allocate more than size bytes of input
// are worth. The node listens on a Unix socket, because a long run would use up the TCP ports.
func OnNewNode(t *testing.T, size int, use func(Fuzzed)) {
	if size > maxFuzzInput {
		return
	}
	dir, err := os.MkdirTemp("", "fuzz")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	ln, err := net.Listen("unix", filepath.Join(dir, "s"))
	if err != nil {
		t.Fatal(err)
	}
	f := Fuzzed{Server: StartServerAt(t, ln, fakecluster.New(t).N1, nil)}
	c, err := ssh.Dial("unix", f.Addr, testkey.ClientConfig("alice", ssh.PublicKeys(testkey.Of("alice"))))
	f.Must(err)
	defer c.Close()
	f.Must(f.Session(c).Session.Run("send lobby hello"))
	f.Ch, err = c.NewSession()
	f.Must(err)
	f.in, _ = f.Ch.StdinPipe() // these fail only after the start
	f.Out, _ = f.Ch.StdoutPipe()
	hung := time.AfterFunc(fake.Patience, func() { c.Close() })

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	use(f)
	runtime.ReadMemStats(&after)
	if !hung.Stop() {
		t.Fatal("the channel does not end")
	}
	// The fixed part is for tables that the process makes once, such as those of a language of code.
	if spent := after.TotalAlloc - before.TotalAlloc; spent > uint64(32<<20+8<<10*size) {
		t.Fatalf("%d bytes of input took %d of memory", size, spent)
	}
	c.Close()
	fakecluster.Until(t, "was the memory given back", func() bool {
		n := f.Srv.Counts()
		return n.Connections == 0 && n.ClientBytes == 0
	})
}

// Feed writes the whole input, and reads the output until the node ends it.
func (f Fuzzed) Feed(input []byte) {
	_, _ = f.in.Write(input) // the node may have ended the channel
	f.in.Close()
	_, _ = io.Copy(io.Discard, f.Out)
}
