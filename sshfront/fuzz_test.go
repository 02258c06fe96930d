package sshfront

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/bot"
)

const maxFuzzInput = 16 << 10 // bytes; the rate limit of the test world lets that many lines pass in seconds

// fuzzed is a new node with a message in the lobby, and one channel of alice.
type fuzzed struct {
	*testServer
	ch  *ssh.Session
	in  io.WriteCloser
	out io.Reader
}

// onNewNode calls use, and fails if node and client together allocate more than size bytes of input
// are worth. The node listens on a Unix socket, because a long run would use up the TCP ports.
func onNewNode(t *testing.T, size int, use func(fuzzed)) {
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
	f := fuzzed{testServer: startServerAt(t, ln, newWorld(t).n1, nil)}
	c, err := ssh.Dial("unix", f.addr, clientConfig("alice", ssh.PublicKeys(key("alice"))))
	f.must(err)
	defer c.Close()
	f.must(f.session(c).session.Run("send lobby hello"))
	f.ch, err = c.NewSession()
	f.must(err)
	f.in, _ = f.ch.StdinPipe() // these fail only after the start
	f.out, _ = f.ch.StdoutPipe()
	hung := time.AfterFunc(patience, func() { c.Close() })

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
	until(t, "was the memory given back", func() bool { n := f.srv.Counts(); return n.Connections == 0 && n.ClientBytes == 0 })
}

// feed writes the whole input, and reads the output until the node ends it.
func (f fuzzed) feed(input []byte) {
	_, _ = f.in.Write(input) // the node may have ended the channel
	f.in.Close()
	_, _ = io.Copy(io.Discard, f.out)
}

func FuzzResumedSession(f *testing.F) {
	f.Add([]byte(`{"who":{"name":"alice","stream":"s","sessions":[{}]},"where":{"place":"#lobby","room":"#lobby","with":"bob","focus":true},`+
		`"shown":{"past":{"Index":1,"Sub":1},"reads":[{"place":"#lobby","at":{"Index":9}}]},"history":["old"],"gone":100,`+
		`"typed":{"taken":7,"lines":[{"id":"a","text":"hi"},{"text":"/join x","begun":true}],"back":["back"]},`+
		`"live":{"prompt":"> ","draft":"dräft","cursor":3,"paste":true,"cr":true}}`), []byte("\x1b[201~\x7f\x1b[A\r/who\r"))
	f.Add([]byte{}, []byte("hello\r"))
	f.Add([]byte(`{"typed":{"lines":[{},{}]},"where":{},"shown":{},"live":{}}`), []byte{})
	f.Fuzz(func(t *testing.T, state, keys []byte) {
		onNewNode(t, len(state)+len(keys), func(f fuzzed) {
			if !resumeWith(t, f.ch, slices.Collect(slices.Chunk(state, 4<<10))...) {
				return
			}
			if _, err := f.out.Read(make([]byte, 1)); err != nil {
				t.Fatalf("the session shows nothing: %v", err)
			}
			f.feed(keys)
		})
	})
}

func FuzzBotRequests(f *testing.F) {
	for _, requests := range []string{
		`{"do":"say","room":"#lobby","text":"hi","id":"1","emote":true}` + "\n" + `{"do":"say","to":"alice","to_owner":"x","text":"hi"}`,
		`{"do":"join","room":"#a"}` + "\n\n" + `{"do":"leave","room":"#a"}`,
		`{"do":"offer","bot":true,"commands":[{"name":"roll","usage":"N","help":"rolls"}]}`,
		`{"do":"offer","commands":[` + strings.Repeat("{},", 4000) + `{}]}`,
	} {
		f.Add([]byte(`{"do":"hello","version":1,"after":"1.0"}` + "\n" + requests))
		f.Add([]byte(`{"do":"hello","version":1}` + "\n" + requests))
	}
	f.Fuzz(func(t *testing.T, lines []byte) {
		onNewNode(t, len(lines), func(f fuzzed) {
			f.must(f.ch.RequestSubsystem(bot.Subsystem))
			f.feed(lines)
		})
	})
}

func FuzzCommandLine(f *testing.F) {
	for _, line := range []string{
		"send --json --id 'a b' lobby text", "send --lines @alice", "tail -f -n 3 --after 1.0 lobby", `history --json "#lobby"`,
		"join a", "part lobby", "rooms --json", "who --jsonl", `whois al\ice`, "admin status", "help send", "tail -n 2000000000 lobby",
	} {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		onNewNode(t, len(line), func(f fuzzed) {
			f.must(f.ch.Start(line))
			if strings.Contains(line, "f") { // it may follow a room without end
				defer time.AfterFunc(50*time.Millisecond, func() { _ = f.ch.Signal(ssh.SIGINT) }).Stop()
			}
			f.feed([]byte("piped\n"))
		})
	})
}
