//go:build !windows

package sshclient

import (
	"cmp"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"syscall"
)

// hostVariable is the environment variable through which a ProxyCommand receives a host name that another node
// reported. Passing the untrusted name in a variable keeps the shell from interpreting it.
const hostVariable = "SSH_PROXY_HOST"

// shellPart matches a single-quoted, double-quoted or unquoted segment of a shell command.
var shellPart = regexp.MustCompile(`'[^']*'|"(\\.|[^"\\])*"|(\\.|[^'"\\])+`)

// buildProxyCommand returns a command that runs the given ProxyCommand in the user's shell.
func (h *host) buildProxyCommand(text string) (*exec.Cmd, error) {
	script := shellPart.ReplaceAllStringFunc(text, func(part string) string {
		variable := `"$` + hostVariable + `"`
		if mark := part[:1]; mark == `'` || mark == `"` {
			variable = mark + variable + mark
		}
		return h.expandProxyTokens(part, variable)
	})
	cmd := exec.Command(cmp.Or(os.Getenv("SHELL"), "/bin/sh"), "-c", "exec "+script)
	cmd.Env = append(cmd.Environ(), hostVariable+"="+h.name)
	return cmd, nil
}

func detachedProcAttr() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

// terminate sends SIGTERM to a process. Unlike SIGKILL, SIGTERM gives ssh the chance to discard a password that the
// user has partly typed.
func terminate(p *os.Process) { _ = p.Signal(syscall.SIGTERM) }

// terminateTree sends SIGTERM to a process and its descendants. A process that shares the terminal has no process
// group of its own, so its children are found with pgrep, if that is installed.
func terminateTree(pid int) {
	if syscall.Kill(-pid, syscall.SIGTERM) == nil {
		return
	}
	children, _ := exec.Command("pgrep", "-P", strconv.Itoa(pid)).Output()
	_ = syscall.Kill(pid, syscall.SIGTERM)
	for word := range strings.FieldsSeq(string(children)) {
		if child, err := strconv.Atoi(word); err == nil {
			terminateTree(child)
		}
	}
}
