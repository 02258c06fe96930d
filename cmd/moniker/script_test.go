package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/test/support/long"
	"moniker/test/support/ports"
)

const (
	scriptDir    = "testdata/script"
	pollInterval = 20 * time.Millisecond
	maxWait      = time.Minute // generous timeout for steps that take a second on an idle machine

	// backgroundEnvVar makes moniker exit when its standard input is closed, so that it cannot outlive a killed test
	// binary.
	backgroundEnvVar = "SCRIPT_BACKGROUND"
)

// TestMain puts the test binary into PATH under the name moniker.
func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"moniker": func() {
		if os.Getenv(backgroundEnvVar) != "" {
			os.Unsetenv(backgroundEnvVar) // A demo's nodes must not inherit the variable. They already exit with the demo.
			go func() {
				io.Copy(io.Discard, os.Stdin)
				os.Exit(cli.Failed)
			}()
		}
		// Suppress progress lines, because they would make standard error depend on the speed of the machine.
		os.Exit(run(cli.WithProgressDelay(context.Background(), time.Hour)))
	}})
}

// TestScripts runs each file in testdata/script in an empty directory. A command that begins with moniker or exec
// must exit with status 0. Scripts can use these commands in addition to those of package testscript:
//
//	exits STATUS PROGRAM ARG...        run a program and require this exit status
//	retry PROGRAM ARG...               rerun a program while there is no leader, then require success
//	eventually PATTERN PROGRAM ARG...  rerun a program until it succeeds and its output matches
//	stdout-is LINE...                  require exactly these lines (or none) on the last program's stdout
//	stderr-is LINE...                  require exactly these lines (or none) on the last program's stderr
//	capture VARIABLE PATTERN           set a variable to the first submatch in the last program's stdout
//	start NAME PROGRAM ARG...          run a program in the background, with its stdin open
//	await NAME PATTERN                 wait until a background program's output matches
//	ends NAME STATUS                   wait for a background program to exit with this status
//	interrupt NAME...                  send SIGINT to background programs and require exit status 0
//
// $SSH1 to $SSH5 and $PEER1 to $PEER5 are free addresses on 127.0.0.1, and $PORT is the port of $SSH1.
// $KEY is the fingerprint of a key that no user has. $LEVEL is the newest feature level.
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir: scriptDir, Setup: setup, RequireUniqueNames: true,
		Condition: func(name string) (bool, error) {
			switch name {
			case "long":
				return long.Enabled(), nil
			case "ci": // in CI, a missing tool is a failure
				return os.Getenv("MONIKER_CI") == "1", nil
			}
			return false, fmt.Errorf("unknown condition %q", name)
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"exits": newScriptCommand(2, cmdExpectExitStatus), "retry": newScriptCommand(1, cmdRetry), "eventually": newScriptCommand(2, cmdEventually),
			"stdout-is": newScriptCommand(0, cmdExpectOutput("stdout")), "stderr-is": newScriptCommand(0, cmdExpectOutput("stderr")),
			"capture": newScriptCommand(2, cmdCapture),
			"start":   newScriptCommand(2, cmdStart), "await": newScriptCommand(2, cmdAwaitOutput),
			"ends": newScriptCommand(2, cmdAwaitExit), "interrupt": newScriptCommand(1, cmdInterrupt),
		},
	})
}

// script is one running script.
type script struct {
	*testscript.TestScript
	*backgroundPrograms
}

// backgroundPrograms holds the programs that a script has started in the background, and their environment.
type backgroundPrograms struct {
	env      []string
	programs map[string]*program
}

// program is a background process. Its output goes to the files NAME.out and NAME.err.
type program struct {
	cmd       *exec.Cmd
	interrupt func() // sends SIGINT, and SIGKILL after maxWait
	done      chan struct{}
}

func setup(env *testscript.Env) error {
	port, release, err := ports.Reserve()
	if err != nil {
		return err
	}
	env.Defer(release)
	for i := range ports.BlockSize {
		env.Setenv(fmt.Sprint("SSH", i+1), fmt.Sprint("127.0.0.1:", port+i))
		env.Setenv(fmt.Sprint("PEER", i+1), fmt.Sprint("127.0.0.1:", port+ports.PeerOffset+i))
	}
	env.Setenv("PORT", strconv.Itoa(port))
	env.Setenv("KEY", "SHA256:JKd708Me5GBGmV0yS0ZxBJe1hU0kBDbLCkq8Xh0a1Yc")
	env.Setenv("LEVEL", fmt.Sprint(fsm.Newest))
	env.Setenv("MONIKER_INIT_WAIT", "0") // skip the check for an existing cluster, because no other cluster knows these ports
	env.Setenv("GORACE", "halt_on_error=1 atexit_sleep_ms=0")
	env.Values[scriptDir] = &backgroundPrograms{env: append(slices.Clone(env.Vars), backgroundEnvVar+"=1"), programs: map[string]*program{}}
	return nil
}

// newScriptCommand wraps run as a testscript command that requires at least minArgs arguments.
func newScriptCommand(minArgs int, run func(script, []string)) func(*testscript.TestScript, bool, []string) {
	return func(ts *testscript.TestScript, negated bool, args []string) {
		if negated || len(args) < minArgs {
			ts.Fatalf("this command takes at least %d arguments, and cannot be negated", minArgs)
		}
		run(script{ts, ts.Value(scriptDir).(*backgroundPrograms)}, args)
	}
}

// run runs a program and returns its exit status.
func (s script) run(args []string) int {
	err := s.Exec(args[0], args[1:]...)
	if exit, is := errors.AsType[*exec.ExitError](err); is {
		return exit.ExitCode()
	}
	s.Check(err)
	return cli.Done
}

func (s script) wantStatus(got int, want string) {
	if strconv.Itoa(got) != want {
		s.Fatalf("the exit status is %d, want %s", got, want)
	}
}

// compilePattern compiles a regular expression in multi-line mode, as testscript's stdout and grep commands do.
func (s script) compilePattern(text string) *regexp.Regexp {
	re, err := regexp.Compile("(?m)" + text)
	s.Check(err)
	return re
}

func (s script) poll(done func() bool) {
	deadline, tick := time.Now().Add(maxWait), time.NewTicker(pollInterval)
	defer tick.Stop()
	for !done() {
		if now := <-tick.C; now.After(deadline) {
			s.Fatalf("not within %s", maxWait)
		}
	}
}

func (s script) lookupProgram(name string) *program {
	if s.programs[name] == nil {
		s.Fatalf("%s does not run", name)
	}
	return s.programs[name]
}

func (p *program) hasExited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

func cmdExpectExitStatus(s script, args []string) { s.wantStatus(s.run(args[1:]), args[0]) }

func cmdRetry(s script, args []string) {
	var status int
	s.poll(func() bool {
		status = s.run(args)
		return status != cli.NoLeader
	})
	s.wantStatus(status, "0")
}

func cmdEventually(s script, args []string) {
	want := s.compilePattern(args[0])
	s.poll(func() bool { return s.run(args[1:]) == cli.Done && want.MatchString(s.ReadFile("stdout")) })
}

func cmdExpectOutput(stream string) func(script, []string) {
	return func(s script, lines []string) {
		got := s.ReadFile(stream)
		if want := strings.Join(append(lines, ""), "\n"); got != want {
			s.Fatalf("%s is %q, want %q", stream, got, want)
		}
	}
}

func cmdCapture(s script, args []string) {
	match := s.compilePattern(args[1]).FindStringSubmatch(s.ReadFile("stdout"))
	if len(match) < 2 {
		s.Fatalf("no match with a group in stdout")
	}
	s.Setenv(args[0], match[1])
}

func cmdStart(s script, args []string) {
	name := args[0]
	if s.programs[name] != nil {
		s.Fatalf("%s runs already", name)
	}
	ctx, cancel := context.WithCancel(context.Background())
	s.Defer(cancel)
	cmd := exec.CommandContext(ctx, args[1], args[2:]...)
	cmd.Dir, cmd.Env, cmd.WaitDelay = s.MkAbs("."), s.env, maxWait
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	out, err := os.Create(s.MkAbs(name + ".out"))
	s.Check(err)
	defer out.Close()
	errs, err := os.Create(s.MkAbs(name + ".err"))
	s.Check(err)
	defer errs.Close()
	cmd.Stdout, cmd.Stderr = out, errs
	_, err = cmd.StdinPipe()
	s.Check(err)
	s.Check(cmd.Start())
	p := &program{cmd, cancel, make(chan struct{})}
	go func() {
		cmd.Wait()
		close(p.done)
	}()
	s.programs[name] = p
	s.Defer(func() {
		if s.programs[name] == p { // the script failed or left the program running
			p.interrupt()
			<-p.done
			s.Logf("[%s.out]\n%s[%s.err]\n%s", name, s.ReadFile(name+".out"), name, s.ReadFile(name+".err"))
		}
	})
}

func cmdAwaitOutput(s script, args []string) {
	p, want := s.lookupProgram(args[0]), s.compilePattern(args[1])
	matches := func() bool { return want.MatchString(s.ReadFile(args[0] + ".out")) }
	s.poll(func() bool { return p.hasExited() || matches() })
	if !matches() {
		s.Fatalf("%s has ended: %s", args[0], p.cmd.ProcessState)
	}
}

func cmdAwaitExit(s script, args []string) {
	p := s.lookupProgram(args[0])
	s.poll(p.hasExited)
	s.wantStatus(p.cmd.ProcessState.ExitCode(), args[1])
	delete(s.programs, args[0])
}

func cmdInterrupt(s script, names []string) {
	for _, name := range names {
		s.lookupProgram(name).interrupt()
	}
	for _, name := range names {
		cmdAwaitExit(s, []string{name, "0"})
	}
}
