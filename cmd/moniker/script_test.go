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
	"moniker/test/long"
	"moniker/test/ports"
)

const (
	scriptDir = "testdata/script"
	pollEvery = 20 * time.Millisecond
	maxWait   = time.Minute // for what takes a second on an idle machine

	// backgroundVariable makes moniker end with its standard input, so that it cannot outlive a test
	// binary that is killed.
	backgroundVariable = "SCRIPT_BACKGROUND"
)

// TestMain puts the test binary into PATH under the name moniker.
func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"moniker": func() {
		if os.Getenv(backgroundVariable) != "" {
			os.Unsetenv(backgroundVariable) // the nodes of a demo end with the demo
			go func() {
				io.Copy(io.Discard, os.Stdin)
				os.Exit(cli.Failed)
			}()
		}
		// Progress lines would make standard error depend on the speed of the machine.
		os.Exit(run(cli.WithProgressDelay(context.Background(), time.Hour)))
	}})
}

// TestScripts runs each file in testdata/script in an empty folder. A line that begins with moniker
// or exec must end with exit status 0. Besides the commands of package testscript, a script has:
//
//	exits STATUS PROGRAM ARG...        run a program, which must end with exactly this status
//	retry PROGRAM ARG...               run it again while there is no leader; it must then succeed
//	eventually PATTERN PROGRAM ARG...  run it until it succeeds and its output matches
//	stdout-is LINE...                  the last program has written exactly these lines, or nothing
//	stderr-is LINE...                  the same for its standard error
//	capture VARIABLE PATTERN           set a variable to the first group of a match in its output
//	start NAME PROGRAM ARG...          run a program in the background, with its input open
//	await NAME PATTERN                 wait until its output matches
//	ends NAME STATUS                   wait until it ends with exactly this status
//	interrupt NAME...                  press Ctrl-C; each must end with status 0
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
			case "ci": // there a missing tool is a failure
				return os.Getenv("MONIKER_CI") == "1", nil
			}
			return false, fmt.Errorf("unknown condition %q", name)
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"exits": command(2, exits), "retry": command(1, retry), "eventually": command(2, eventually),
			"stdout-is": command(0, outputIs("stdout")), "stderr-is": command(0, outputIs("stderr")), "capture": command(2, capture),
			"start": command(2, start), "await": command(2, await), "ends": command(2, ends), "interrupt": command(1, interrupt),
		},
	})
}

// script is one running script.
type script struct {
	*testscript.TestScript
	*background
}

// background has the programs that a script has started, and their environment.
type background struct {
	env      []string
	programs map[string]*program
}

// program runs in the background. It writes to the files NAME.out and NAME.err.
type program struct {
	cmd       *exec.Cmd
	interrupt func() // sends SIGINT, and SIGKILL after maxWait
	done      chan struct{}
}

func setup(env *testscript.Env) error {
	port, release, err := ports.Take()
	if err != nil {
		return err
	}
	env.Defer(release)
	for i := range ports.Row {
		env.Setenv(fmt.Sprint("SSH", i+1), fmt.Sprint("127.0.0.1:", port+i))
		env.Setenv(fmt.Sprint("PEER", i+1), fmt.Sprint("127.0.0.1:", port+ports.Offset+i))
	}
	env.Setenv("PORT", strconv.Itoa(port))
	env.Setenv("KEY", "SHA256:JKd708Me5GBGmV0yS0ZxBJe1hU0kBDbLCkq8Xh0a1Yc")
	env.Setenv("LEVEL", fmt.Sprint(fsm.Newest))
	env.Setenv("MONIKER_INIT_WAIT", "0") // no other cluster knows these ports
	env.Setenv("GORACE", "halt_on_error=1 atexit_sleep_ms=0")
	env.Values[scriptDir] = &background{env: append(slices.Clone(env.Vars), backgroundVariable+"=1"), programs: map[string]*program{}}
	return nil
}

// command returns a command of scripts that takes at least minArgs arguments.
func command(minArgs int, run func(script, []string)) func(*testscript.TestScript, bool, []string) {
	return func(ts *testscript.TestScript, negated bool, args []string) {
		if negated || len(args) < minArgs {
			ts.Fatalf("this command takes at least %d arguments, and cannot be negated", minArgs)
		}
		run(script{ts, ts.Value(scriptDir).(*background)}, args)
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

// pattern compiles a regular expression in which ^ and $ match at each line, as for stdout and grep.
func (s script) pattern(text string) *regexp.Regexp {
	re, err := regexp.Compile("(?m)" + text)
	s.Check(err)
	return re
}

func (s script) poll(done func() bool) {
	deadline, tick := time.Now().Add(maxWait), time.NewTicker(pollEvery)
	defer tick.Stop()
	for !done() {
		if now := <-tick.C; now.After(deadline) {
			s.Fatalf("not within %s", maxWait)
		}
	}
}

func (s script) program(name string) *program {
	if s.programs[name] == nil {
		s.Fatalf("%s does not run", name)
	}
	return s.programs[name]
}

func (p *program) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

func exits(s script, args []string) { s.wantStatus(s.run(args[1:]), args[0]) }

func retry(s script, args []string) {
	var status int
	s.poll(func() bool {
		status = s.run(args)
		return status != cli.NoLeader
	})
	s.wantStatus(status, "0")
}

func eventually(s script, args []string) {
	want := s.pattern(args[0])
	s.poll(func() bool { return s.run(args[1:]) == cli.Done && want.MatchString(s.ReadFile("stdout")) })
}

func outputIs(stream string) func(script, []string) {
	return func(s script, lines []string) {
		got := s.ReadFile(stream)
		if want := strings.Join(append(lines, ""), "\n"); got != want {
			s.Fatalf("%s is %q, want %q", stream, got, want)
		}
	}
}

func capture(s script, args []string) {
	match := s.pattern(args[1]).FindStringSubmatch(s.ReadFile("stdout"))
	if len(match) < 2 {
		s.Fatalf("no match with a group in stdout")
	}
	s.Setenv(args[0], match[1])
}

func start(s script, args []string) {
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
		if s.programs[name] == p { // the script has failed, or has left it running
			p.interrupt()
			<-p.done
			s.Logf("[%s.out]\n%s[%s.err]\n%s", name, s.ReadFile(name+".out"), name, s.ReadFile(name+".err"))
		}
	})
}

func await(s script, args []string) {
	p, want := s.program(args[0]), s.pattern(args[1])
	matches := func() bool { return want.MatchString(s.ReadFile(args[0] + ".out")) }
	s.poll(func() bool { return p.ended() || matches() })
	if !matches() {
		s.Fatalf("%s has ended: %s", args[0], p.cmd.ProcessState)
	}
}

func ends(s script, args []string) {
	p := s.program(args[0])
	s.poll(p.ended)
	s.wantStatus(p.cmd.ProcessState.ExitCode(), args[1])
	delete(s.programs, args[0])
}

func interrupt(s script, names []string) {
	for _, name := range names {
		s.program(name).interrupt()
	}
	for _, name := range names {
		ends(s, []string{name, "0"})
	}
}
