package sshclient

import (
	"os"
	"os/exec"
	"strconv"
	"syscall"

	"golang.org/x/sys/windows"
)

// userCommand returns a ProxyCommand that runs without a shell. The text is not empty.
func (h *host) userCommand(text string) (*exec.Cmd, error) {
	args, err := windows.DecomposeCommandLine(text)
	if err != nil {
		return nil, err
	}
	for i, arg := range args {
		args[i] = h.expandProxy(arg, h.name)
	}
	return exec.Command(args[0], args[1:]...), nil
}

func withoutTerminal() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: windows.CREATE_NO_WINDOW}
}

func terminate(p *os.Process) { _ = p.Kill() }

// terminateTree ends a process and its descendants.
func terminateTree(pid int) {
	_ = exec.Command("taskkill", "/F", "/T", "/PID", strconv.Itoa(pid)).Run()
}
