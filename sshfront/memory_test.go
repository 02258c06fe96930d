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

	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/test/long"
)

const (
	crowdEnv  = "MONIKER_TEST_CROWD"
	aloneEnv  = "MONIKER_TEST_ALONE"
	crowdSize = 200
	maxIdle   = 78 << 10 // bytes
)

// crowd runs in another process. It connects users who send nothing, until standard input
// ends.
func crowd(addr string) {
	for i := range crowdSize {
		name := fmt.Sprint("p", i)
		c, err := ssh.Dial("tcp", addr, testkey.ClientConfig(name, ssh.PublicKeys(testkey.Of(name))))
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

// The test counts heap and stacks of the server alone, because the clients are in another
// process. The server has a new process, too, because memory of earlier tests that is freed or
// reused during the count would be subtracted from that of the sessions.
func TestIdleSessionIsSmall(t *testing.T) {
	long.Only(t, "it opens a crowd of sessions from another process")
	if long.Race {
		t.Skip("memory is counted only without -race")
	}
	if os.Getenv(aloneEnv) == "" {
		for range 3 { // work that is in flight during the count only adds to it
			cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
			cmd.Env = append(os.Environ(), aloneEnv+"=1", "GOGC=100", "GOMAXPROCS=2") // each processor has caches of its own
			out, err := cmd.CombinedOutput()
			t.Logf("%s", out)
			if err == nil {
				return
			}
		}
		t.Fatal("all counts have failed")
	}
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	h.InLobby("first") // what only the first session allocates is not counted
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
	each := (used() - before) / crowdSize
	t.Logf("%d bytes and %d goroutines a session", each, runtime.NumGoroutine()/crowdSize)
	if each > maxIdle {
		t.Errorf("an idle session takes %d bytes, %d at most", each, maxIdle)
	}
	in.Close()
	h.Must(cmd.Wait())
}
