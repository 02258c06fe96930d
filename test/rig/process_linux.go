package rig

import (
	"os/exec"
	"syscall"
)

// endWithParent makes the kernel kill the process when this one ends, even if this one is killed
// and runs no cleanup.
func endWithParent(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
}
