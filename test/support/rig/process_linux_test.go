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

// helperEnv is the environment variable that makes the test binary act as the parent process to be killed.
const helperEnv = "MONIKER_TEST_CHILD_PARENT"

// TestChildEndsWhenItsParentIsKilled kills a parent process, so that it runs no cleanup. The child holds the write
// end of a pipe, so EOF on the pipe shows that the child has exited.
func TestChildEndsWhenItsParentIsKilled(t *testing.T) {
	if os.Getenv(helperEnv) != "" {
		runParentProcess()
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

// runParentProcess starts a child that would run for an hour, and waits for it.
func runParentProcess() {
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
