package demo

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// createFiles creates empty executable files, and the directories that they are in.
func createFiles(t *testing.T, paths ...string) {
	t.Helper()
	for _, path := range paths {
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, nil, 0o700); err != nil {
			t.Fatal(err)
		}
	}
}

func TestProgramIsNamedAsItWasStarted(t *testing.T) {
	root := t.TempDir()
	t.Chdir(root)
	createFiles(t, "my bin/moniker", "other/moniker", "cmd/moniker/main.go")
	executable := filepath.Join(root, "my bin/moniker")
	if err := os.Symlink(executable, "other/moniker-next"); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, path, workDir, startedAs string
		underGoRun                     bool
		want                           string
	}{
		{name: "on the PATH", path: "my bin", startedAs: executable, want: "moniker"},
		{name: "not on the PATH", startedAs: "./my bin/moniker", want: "'./my bin/moniker'"},
		{name: "another moniker on the PATH", path: "other", startedAs: "./my bin/moniker", want: "'./my bin/moniker'"},
		{name: "another name on the PATH", path: "other", startedAs: "moniker-next", want: "moniker-next"},
		{name: "a first word that starts another program", path: "other", startedAs: "moniker", want: "'" + executable + "'"},
		{name: "go run in the root", startedAs: executable, underGoRun: true, want: "go run ./cmd/moniker"},
		{name: "go run elsewhere", workDir: "cmd/moniker", startedAs: executable, underGoRun: true, want: "go run moniker/cmd/moniker"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv("PATH", filepath.Join(root, c.path))
			t.Chdir(filepath.Join(root, c.workDir))
			if got := programCommand(executable, c.startedAs, c.underGoRun); got != c.want {
				t.Errorf("the command is %s, want %s", got, c.want)
			}
		})
	}
}

func TestAdminGetsDirUnlessItCanFindOnlyTheDemo(t *testing.T) {
	t.Setenv("MONIKER_DIR", "") // restores the variable after the test
	os.Unsetenv("MONIKER_DIR")
	server := t.TempDir()
	noServer := filepath.Join(server, "missing")
	checkTextEqual(t, adminDirOption("./moniker-demo", noServer), "")
	checkTextEqual(t, adminDirOption("./demo5", noServer), " --dir demo5")
	checkTextEqual(t, adminDirOption("./moniker-demo", noServer, server), " --dir moniker-demo")
	t.Setenv("MONIKER_DIR", server)
	checkTextEqual(t, adminDirOption("./moniker-demo", noServer), " --dir moniker-demo")
}

func TestCommandsInTextAreAdaptedToTheShell(t *testing.T) {
	shell := userShell{program: "bin/moniker", dirOption: " --dir d"}
	for text, want := range map[string]string{
		"moniker admin a && moniker admin b":     "bin/moniker admin --dir d a && bin/moniker admin --dir d b",
		"see 'moniker recover --help'":           "see 'bin/moniker recover --help'",
		"Run:\nmoniker admin --dir d/n1 status":  "Run:\nbin/moniker admin --dir d/n1 status",
		"bin/moniker chat alice@n1":              "bin/moniker chat alice@n1",
		"moniker: it is not what moniker writes": "moniker: it is not what moniker writes",
	} {
		if got := shell.adapt(text); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
}

func TestChaosHarnessIsSuggestedOnlyWhereItsCommandRuns(t *testing.T) {
	const command = "go run ./test/chaos"
	if help := helpText(findUserShell(Config{})); strings.Contains(help, command) {
		t.Errorf("outside the root of a clone, the help text is\n%s", help)
	}
	t.Chdir("../../..")
	if help := helpText(findUserShell(Config{})); !strings.Contains(help, command) {
		t.Errorf("in the root of a clone, the help text is\n%s", help)
	}
}
