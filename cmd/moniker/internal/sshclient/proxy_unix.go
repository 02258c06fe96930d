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

// hostVariable passes the name of a learned node to the shell, so that the shell does not parse it.
const hostVariable = "SSH_PROXY_HOST"

// shellPart matches a text in single quotes, one in double quotes, or one without quotes.
var shellPart = regexp.MustCompile(`'[^']*'|"(\\.|[^"\\])*"|(\\.|[^'"\\])+`)

// userCommand returns a ProxyCommand that runs in the user's shell.
func (h *host) userCommand(text string) (*exec.Cmd, error) {
	script := shellPart.ReplaceAllStringFunc(text, func(part string) string {
		variable := `"$` + hostVariable + `"`
		if mark := part[:1]; mark == `'` || mark == `"` {
			variable = mark + variable + mark
		}
		return h.expandProxy(part, variable)
	})
	cmd := exec.Command(cmp.Or(os.Getenv("SHELL"), "/bin/sh"), "-c", "exec "+script)
	cmd.Env = append(cmd.Environ(), hostVariable+"="+h.name)
	return cmd, nil
}

func withoutTerminal() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

// terminate asks a process to end. At a prompt, ssh then discards the half-typed password.
func terminate(p *os.Process) { _ = p.Signal(syscall.SIGTERM) }

// terminateTree asks a process and its descendants to end. One that shares the terminal has no process
// group of its own, so its children are looked up, where pgrep is installed.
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
