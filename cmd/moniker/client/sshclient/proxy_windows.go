package sshclient

import (
	"os"
	"os/exec"
	"strconv"
	"syscall"

	"golang.org/x/sys/windows"
)

// buildProxyCommand returns a command that runs the given ProxyCommand without a shell. The text must not be empty.
func (h *host) buildProxyCommand(text string) (*exec.Cmd, error) {
	args, err := windows.DecomposeCommandLine(text)
	if err != nil {
		return nil, err
	}
	for i, arg := range args {
		args[i] = h.expandProxyTokens(arg, h.name)
	}
	return exec.Command(args[0], args[1:]...), nil
}

func detachedProcAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: windows.CREATE_NO_WINDOW}
}

func terminate(p *os.Process) { _ = p.Kill() }

// terminateTree kills a process and its descendants.
func terminateTree(pid int) {
	_ = exec.Command("taskkill", "/F", "/T", "/PID", strconv.Itoa(pid)).Run()
}
