package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"
)

const inNamespaceEnv = "MONIKER_CHAOS_INSIDE"

// runInMountNamespace re-executes this program in its own mount namespace, so that its mounts disappear with its last
// process, even after a crash. It returns the exit status of the child process. done is false if the caller already
// runs inside the namespace or if no namespace can be created. In that case the caller should execute the run itself.
func runInMountNamespace() (exit int, done bool) {
	if os.Geteuid() != 0 {
		return 0, false
	}
	if os.Getenv(inNamespaceEnv) != "" {
		if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
			fmt.Fprintln(os.Stderr, "chaos: no file systems are mounted, because other processes would see them:", err)
			os.Unsetenv(inNamespaceEnv)
		}
		return 0, false
	}
	self, err := os.Executable()
	if err != nil {
		return 0, false
	}
	cmd := exec.Command(self, os.Args[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(), inNamespaceEnv+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS, Setpgid: true, Pdeathsig: syscall.SIGKILL}
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(signals)
	if cmd.Start() != nil {
		return 0, false
	}
	go func() {
		for s := range signals {
			cmd.Process.Signal(s)
		}
	}()
	err = cmd.Wait()
	var exited *exec.ExitError
	if errors.As(err, &exited) && exited.ExitCode() >= 0 {
		return exited.ExitCode(), true
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "chaos:", noVerdict("the run was ended", err))
		return exitInvalid, true
	}
	return exitOK, true
}

// canMount reports whether this process can mount file systems that no other process sees.
func canMount() bool { return os.Getenv(inNamespaceEnv) != "" }
