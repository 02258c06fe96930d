package demo

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/config"
)

const (
	mainPackage  = "cmd/moniker"
	chaosPackage = "test/chaos"
)

// userShell describes another terminal of the user, in the demo's working directory. The demo and its nodes write
// commands as "moniker ...", and the demo adapts them to this shell when it prints them.
type userShell struct {
	program   string // the words that start this program
	dirOption string // the option with which `moniker admin` finds the demo, after a space; empty if none is needed
	inClone   bool   // the working directory is the root of moniker's source
}

// findUserShell returns the shell of the user who started a demo with the configuration c.
func findUserShell(c Config) userShell {
	return userShell{
		program:   programCommand(c.Program, os.Args[0], isUnderGoRun(os.Getppid())),
		dirOption: adminDirOption(c.Dir, config.ServerDirs()...),
		inClone:   isDir(mainPackage) && isDir(chaosPackage),
	}
}

// programCommand returns the words that start the executable in the way in which it was started. startedAs is the
// first word of its command line.
func programCommand(executable, startedAs string, underGoRun bool) string {
	switch {
	case underGoRun && isDir(mainPackage):
		return "go run ./" + mainPackage
	case underGoRun:
		return "go run moniker/" + mainPackage // the import path works in each directory of the module
	}
	for _, name := range []string{"moniker", startedAs} {
		if path, err := exec.LookPath(name); err == nil && isSameFile(path, executable) {
			return cli.QuoteArg(name)
		}
	}
	return cli.QuoteArg(executable)
}

// adminDirOption returns the option --dir for the demo's directory, or "" if `moniker admin` can find only the demo.
// serverDirs are the other directories in which it looks for a node.
func adminDirOption(dir string, serverDirs ...string) string {
	dir = filepath.Clean(dir)
	if dir == filepath.Clean(config.DemoDir) && !config.IsDirEnvSet() && !slices.ContainsFunc(serverDirs, isDir) {
		return ""
	}
	return " --dir " + cli.QuoteArg(dir)
}

// monikerCommand matches the character before a command, the subcommand, and the option --dir if it follows.
var monikerCommand = regexp.MustCompile(`(^|[\s'])moniker (admin|chat|recover|restore|serve)\b( --dir)?`)

// adapt returns text with each "moniker ..." command changed so that it runs in this shell.
func (s userShell) adapt(text string) string {
	return monikerCommand.ReplaceAllStringFunc(text, func(match string) string {
		parts := monikerCommand.FindStringSubmatch(match)
		before, subcommand, dirOption := parts[1], parts[2], parts[3]
		if subcommand == "admin" {
			dirOption = cmp.Or(dirOption, s.dirOption)
		}
		return before + s.program + " " + subcommand + dirOption
	})
}

// adaptError returns err with its commands changed so that they run in this shell.
func (s userShell) adaptError(err error) error {
	e, ok := errors.AsType[*cli.Error](err)
	if !ok {
		return err
	}
	return &cli.Error{Exit: e.Exit, What: s.adapt(e.What), Do: s.adapt(e.Do)}
}

// longChaosHint returns a line that suggests the chaos harness, or "" if its command would not run in this shell.
func (s userShell) longChaosHint() string {
	if !s.inClone {
		return ""
	}
	return "For rivals who fight over nicknames, and a verdict: go run ./" + chaosPackage + "\n"
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func isSameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
