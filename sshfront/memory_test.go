package sshfront_test

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/long"
	"moniker/test/support/testkey"
)

const (
	crowdEnv            = "MONIKER_TEST_CROWD"
	aloneEnv            = "MONIKER_TEST_ALONE"
	numIdleClients      = 200
	maxIdleSessionBytes = 78 << 10
)

// runIdleClients runs in another process. It connects users who send nothing, until standard input
// ends.
func runIdleClients(addr string) {
	for i := range numIdleClients {
		name := fmt.Sprint("p", i)
		c, err := ssh.Dial("tcp", addr, testkey.Login(name, name))
		if err != nil {
			panic(err)
		}
		s, err := c.NewSession()
		if err != nil {
			panic(err)
		}
		out, _ := s.StdoutPipe()
		if _, err = s.StdinPipe(); err == nil {
			err = s.RequestPty("xterm", 24, 80, nil)
		}
		if err == nil {
			err = s.Shell()
		}
		if err != nil {
			panic(err)
		}
		r := bufio.NewReader(out)
		for said := ""; !strings.Contains(said, name+"> "); {
			b, err := r.ReadByte()
			if err != nil {
				panic(err)
			}
			said += string(b)
		}
		go io.Copy(io.Discard, r)
	}
	fmt.Println("here")
	io.Copy(io.Discard, os.Stdin)
}

// The test measures only the server's heap and stacks, because the clients run in another process. The server also
// runs in a fresh process, because memory freed or reused from earlier tests would make the sessions look smaller.
func TestIdleSessionMemoryIsBounded(t *testing.T) {
	long.Only(t, "it opens a crowd of sessions from another process")
	if long.Race {
		t.Skip("memory is counted only without -race")
	}
	if os.Getenv(aloneEnv) == "" {
		for range 3 { // repeat the measurement, because work in flight can inflate it
			cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
			cmd.Env = append(os.Environ(), aloneEnv+"=1", "GOGC=100", "GOMAXPROCS=2") // fix the number of processors, because the runtime has caches for each one
			out, err := cmd.CombinedOutput()
			t.Logf("%s", out)
			if err == nil {
				return
			}
		}
		t.Fatal("all counts have failed")
	}
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	h.LogInToLobby("first") // exclude one-time allocations from the measurement
	used := func() uint64 {
		runtime.GC()
		runtime.GC()
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.HeapAlloc + m.StackInuse
	}
	before := used()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), crowdEnv+"="+h.Addr)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	h.Must(err)
	out, err := cmd.StdoutPipe()
	h.Must(err)
	h.Must(cmd.Start())
	if line, err := bufio.NewReader(out).ReadString('\n'); line != "here\n" {
		t.Fatalf("the crowd said %q, %v", line, err)
	}
	each := (used() - before) / numIdleClients
	t.Logf("%d bytes and %d goroutines a session", each, runtime.NumGoroutine()/numIdleClients)
	if each > maxIdleSessionBytes {
		t.Errorf("an idle session takes %d bytes, %d at most", each, maxIdleSessionBytes)
	}
	in.Close()
	h.Must(cmd.Wait())
}
