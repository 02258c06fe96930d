package rig

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

// helperEnv tells the test program to be the parent that is killed.
const helperEnv = "MONIKER_TEST_CHILD_PARENT"

// TestChildEndsWhenItsParentIsKilled kills a parent, which runs no cleanup then. The child
// holds the other end of a pipe, so the pipe ends when the child does.
func TestChildEndsWhenItsParentIsKilled(t *testing.T) {
	if os.Getenv(helperEnv) != "" {
		beParent()
		return
	}
	RequireTools(t, "sleep")
	parent := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	parent.Env = append(os.Environ(), helperEnv+"=1")
	out, err := parent.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := parent.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewReader(out)
	var pid int
	if _, err := fmt.Fscanln(lines, &pid); err != nil {
		t.Fatalf("read the child's process id: %v", err)
	}
	if err := parent.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	late := time.AfterFunc(time.Minute, func() { syscall.Kill(pid, syscall.SIGKILL) })
	if _, err := io.Copy(io.Discard, lines); err != nil { // returns when the child has ended
		t.Error(err)
	}
	if !late.Stop() {
		t.Error("the child still ran a minute after its parent was killed")
	}
	parent.Wait()
}

// beParent starts a child that would run for an hour, and waits for it.
func beParent() {
	cmd := exec.Command("sleep", "3600")
	cmd.Stdout = os.Stdout
	p, err := Start(cmd)
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(p.Pid())
	<-p.Done()
}
