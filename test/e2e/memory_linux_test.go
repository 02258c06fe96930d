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
	"moniker/sshfront/resume"
	"moniker/test/long"
	"moniker/test/ports"
	"moniker/test/rig"
)

const (
	memoryCap    = 512 << 20
	greedyCount  = 200
	channelCount = 10      // of a connection
	sshWindow    = 2 << 20 // bytes that a channel takes without being read
)

// greedy is the worst input of one kind. start makes the requests of a channel, and input is what the
// client then writes to it, in packets of packet bytes.
type greedy struct {
	start  func(*ssh.Session) error
	input  []byte
	packet int
}

func greedyKinds() []greedy {
	fill := func(head, line string) []byte {
		return []byte(head + strings.Repeat(line, sshWindow/len(line)+1))[:sshWindow]
	}
	terminal := func(s *ssh.Session) error { return s.RequestPty("xterm", 1000, 1000, nil) }
	resumed := func(lines string) func(*ssh.Session) error {
		state := []byte(`{"where":{"place":"#lobby","room":"#lobby"},"shown":{},"live":{},"typed":{"lines":[` + lines + `{}]}}`)
		return func(s *ssh.Session) error {
			err := terminal(s)
			for piece := range slices.Chunk(state, 200<<10) {
				_, _ = s.SendRequest(resume.StateRequest, false, piece) // the last request fails, too
			}
			if err == nil {
				_, err = s.SendRequest(resume.ResumeRequest, true, nil)
			}
			return err
		}
	}
	long := strings.Repeat("🎉", 4000)
	return []greedy{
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

// attack fills all channels of a connection, and returns when the node has read the input or has
// ended them. refused counts the channels that got the reason.
func (g greedy) attack(c *ssh.Client, refused *atomic.Int64) {
	var writers sync.WaitGroup
	for range channelCount {
		s, err := c.NewSession()
		if err != nil {
			break
		}
		in, _ := s.StdinPipe() // these fail only after the start
		errs, _ := s.StderrPipe()
		go func() { // it ends with the connection
			if said, _ := io.ReadAll(errs); bytes.Contains(said, []byte("is short of memory")) {
				refused.Add(1)
			}
		}()
		if g.start(s) != nil {
			continue
		}
		writers.Go(func() {
			for packet := range slices.Chunk(g.input, g.packet) {
				if _, err := in.Write(packet); err != nil {
					return
				}
			}
		})
	}
	writers.Wait()
	_, _, _ = c.SendRequest("keepalive@openssh.com", true, nil)
}

// startCapped starts a node that cannot get more than memoryCap.
func startCapped(t *testing.T, d *demo, port int) *rig.Process {
	path := program
	if long.Race { // it needs many times the memory
		path = rig.Program(t, rig.Moniker)
	}
	// The stack of each thread counts against the cap, so their number must not depend on the machine.
	return d.startNode(t, "n1 is ready", "env", "GOMAXPROCS=2", "GOMEMLIMIT=", "GOGC=",
		"sh", "-c", fmt.Sprintf(`ulimit -d %d && exec "$0" "$@"`, memoryCap>>10), path,
		"serve", "--init", "--dir", d.path("n1"), "--name", "n1",
		"--ssh", fmt.Sprint("127.0.0.1:", port), "--peer", fmt.Sprint("127.0.0.1:", port+ports.Offset))
}

// The test does not run beside others, because it takes all the CPU that it gets.
func TestCappedNodeSurvivesTheWorstInput(t *testing.T) {
	rig.RequireTools(t, "ssh", "ssh-keygen")
	d, port := demoOfTest(t), ports.Free(t)
	node := startCapped(t, d, port)
	alice := newPerson(t, "alice", d.env, "ssh", "-F", "/dev/null", "-i", d.key(t, "alice"), "-o", "IdentitiesOnly=yes",
		"-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-p", strconv.Itoa(port), "alice@127.0.0.1")
	alice.waitFor("#lobby alice>", waitMax)
	alice.say("/join #quiet")
	alice.waitFor("#quiet alice>", waitMax)
	chats := func(text string) {
		t.Helper()
		alice.say(text)
		rig.Holds(waitMax, func() bool { return node.Ended() || alice.said("alice", text) > 0 })
		if node.Ended() {
			t.Fatalf("the node has ended: %.300s", node.Err.String())
		}
		alice.heardOnce("alice", text)
	}

	var clients []*ssh.Client
	for i := range greedyCount {
		c, err := rig.Dial(fmt.Sprint("127.0.0.1:", port), fmt.Sprint("greedy", i), waitMax)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		clients = append(clients, c)
	}
	var done, refused atomic.Int64
	kinds := greedyKinds()
	for i, c := range clients {
		go func() { // it ends with the connection
			kinds[i%len(kinds)].attack(c, &refused)
			done.Add(1)
		}()
	}
	for _, n := range []int64{1, greedyCount / 2, greedyCount} {
		rig.Eventually(t, 3*waitMax, fmt.Sprint(n, " clients have sent their input"), func() bool { return done.Load() >= n })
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
