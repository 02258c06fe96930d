package rig

import (
	"os/exec"
	"syscall"
)

// killOnParentExit makes the kernel kill the child process when the parent exits, even if the parent is killed and runs
// no cleanup.
func killOnParentExit(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
}
