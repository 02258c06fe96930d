package e2e

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/bot"
	"moniker/sshfront/terminal/resume"
	"moniker/test/support/long"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

const (
	memoryCap        = 512 << 20
	floodClientCount = 200
	channelCount     = 10      // channels per connection
	sshWindow        = 2 << 20 // bytes that a channel buffers before the node reads them
)

// floodPattern is one kind of worst-case client input. Its start function sends the channel's requests. The client
// then writes the input to the channel in chunks of packetSize bytes.
type floodPattern struct {
	start      func(*ssh.Session) error
	input      []byte
	packetSize int
}

func floodPatterns() []floodPattern {
	fill := func(head, line string) []byte {
		return []byte(head + strings.Repeat(line, sshWindow/len(line)+1))[:sshWindow]
	}
	terminal := func(s *ssh.Session) error { return s.RequestPty("xterm", 1000, 1000, nil) }
	resumed := func(lines string) func(*ssh.Session) error {
		state := []byte(`{"where":{"place":"#lobby","room":"#lobby"},"shown":{},"live":{},"typed":{"lines":[` + lines + `{}]}}`)
		return func(s *ssh.Session) error {
			err := terminal(s)
			for piece := range slices.Chunk(state, 200<<10) {
				_, _ = s.SendRequest(resume.StateRequest, false, piece) // If this request fails, the resume request below fails too.
			}
			if err == nil {
				_, err = s.SendRequest(resume.ResumeRequest, true, nil)
			}
			return err
		}
	}
	long := strings.Repeat("🎉", 4000)
	return []floodPattern{
		{func(s *ssh.Session) error { return s.Start("send --lines lobby") }, fill("", "y\n"), sshWindow},
		{func(*ssh.Session) error { return nil }, fill("", "y"), sshWindow},
		{func(*ssh.Session) error { return nil }, fill("", "y")[:1000], 1},
		{resumed(strings.Repeat("{},", 340_000)), nil, 1},
		{resumed(strings.Repeat(`{"text":"/`+long+`"},`, 60)), nil, 1},
		{
			func(s *ssh.Session) error { return s.RequestSubsystem(bot.Subsystem) },
			fill(`{"do":"hello","version":1}`+"\n", `{"do":"offer","commands":[`+strings.Repeat("{},", 43_000)+"{}]}\n"), sshWindow,
		},
		{
			func(s *ssh.Session) error { _ = terminal(s); return s.Shell() },
			fill("/join #paste\r", "\x1b[200~"+long+"\x1b[201~\r"), sshWindow,
		},
	}
}

// floodChannels sends the flood input on every channel of an SSH connection. It returns when the node has read the
// input or closed the channels. It increments the counter once for each channel that the node refuses for lack of
// memory.
func (p floodPattern) floodChannels(c *ssh.Client, refused *atomic.Int64) {
	var writers sync.WaitGroup
	for range channelCount {
		s, err := c.NewSession()
		if err != nil {
			break
		}
		in, _ := s.StdinPipe() // The pipe methods fail only after the session has started.
		errs, _ := s.StderrPipe()
		go func() { // The goroutine exits when the connection closes.
			if stderr, _ := io.ReadAll(errs); bytes.Contains(stderr, []byte("is short of memory")) {
				refused.Add(1)
			}
		}()
		if p.start(s) != nil {
			continue
		}
		writers.Go(func() {
			for packet := range slices.Chunk(p.input, p.packetSize) {
				if _, err := in.Write(packet); err != nil {
					return
				}
			}
		})
	}
	writers.Wait()
	_, _, _ = c.SendRequest("keepalive@openssh.com", true, nil)
}

// startMemoryCappedNode starts a node whose memory is limited to memoryCap.
func startMemoryCappedNode(t *testing.T, d *demoCluster, port int) *rig.Process {
	path := program
	if long.Race { // A race build would need many times more memory.
		path = rig.BuildForTest(t, rig.Moniker)
	}
	// Fix GOMAXPROCS, because thread stacks count against the memory cap and the number of threads would otherwise
	// depend on the machine.
	return d.launchAndAwaitOutput(t, "n1 is ready", "env", "GOMAXPROCS=2", "GOMEMLIMIT=", "GOGC=",
		"sh", "-c", fmt.Sprintf(`ulimit -d %d && exec "$0" "$@"`, memoryCap>>10), path,
		"serve", "--init", "--backup-dir", "off", "--dir", d.path("n1"), "--name", "n1",
		"--ssh", fmt.Sprint("127.0.0.1:", port), "--peer", fmt.Sprint("127.0.0.1:", port+ports.PeerOffset))
}

// This test does not run in parallel, because it uses all available CPU.
func TestMemoryCappedNodeSurvivesWorstCaseInput(t *testing.T) {
	rig.RequireTools(t, "ssh", "ssh-keygen")
	d, port := newDemoWithCleanup(t), ports.Free(t)
	node := startMemoryCappedNode(t, d, port)
	d.node("n1").AllowAnyKey(t)
	alice := newTerminal(t, "alice", d.env, "ssh", "-F", "/dev/null", "-i", d.keyPath(t, "alice"), "-o", "IdentitiesOnly=yes",
		"-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-p", strconv.Itoa(port), "alice@127.0.0.1")
	alice.waitFor("#lobby alice>", waitTimeout)
	alice.sendLine("/join #quiet")
	alice.waitFor("#quiet alice>", waitTimeout)
	chats := func(text string) {
		t.Helper()
		alice.sendLine(text)
		rig.WaitUntil(waitTimeout, func() bool { return node.Ended() || alice.countMessages("alice", text) > 0 })
		if node.Ended() {
			t.Fatalf("the node has ended: %.300s", node.Err.String())
		}
		alice.assertMessageOnce("alice", text)
	}

	var clients []*ssh.Client
	for i := range floodClientCount {
		c, err := rig.Dial(fmt.Sprint("127.0.0.1:", port), fmt.Sprint("greedy", i), waitTimeout)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		clients = append(clients, c)
	}
	var done, refused atomic.Int64
	kinds := floodPatterns()
	for i, c := range clients {
		go func() { // The goroutine exits when the connection closes.
			kinds[i%len(kinds)].floodChannels(c, &refused)
			done.Add(1)
		}()
	}
	for _, n := range []int64{1, floodClientCount / 2, floodClientCount} {
		rig.Eventually(t, waitTimeout, fmt.Sprint(n, " clients have sent their input"), func() bool { return done.Load() >= n })
		chats(fmt.Sprint("hello beside ", n))
	}
	for _, c := range clients {
		c.Close()
	}
	chats("hello afterwards")
	if refused.Load() == 0 {
		t.Error("no client got the reason for its end")
	}
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", node.Pid()))
	t.Logf("%d channels were ended with the reason; %s", refused.Load(), regexp.MustCompile(`Vm(HWM|Data):.*`).FindAll(status, -1))
}
