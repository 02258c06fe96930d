package adminclient

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/config"
	"moniker/test/support/cmdtest"
)

func TestAdminSelectsFirstDirWithRunningNode(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("stopped", 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir("old", 0o700); err != nil {
		t.Fatal(err)
	}
	cmdtest.StartFakeNode(t, "demo", "n1", nil)
	cmdtest.StartFakeNode(t, ".", "server", nil)
	for dirs, want := range map[string][2]string{
		"none,stopped,":      {"stopped", ""},
		"none,stopped,old":   {"stopped", "Using stopped. For another data directory: --dir old\n"},
		"stopped,old,server": {"server", "Using server. For another data directory: --dir stopped or --dir old\n"},
		"demo,none,server":   {"demo", "Using demo. For another data directory: --dir server\n"},
	} {
		var notice strings.Builder
		if got, err := selectDataDir(&notice, strings.Split(dirs, ",")...); err != nil || got != want[0] || notice.String() != want[1] {
			t.Errorf("of %s it takes %s, and says %q", dirs, got, &notice)
		}
	}
}

func TestAdminAsksForDirIfNoDefaultExists(t *testing.T) {
	_, err := selectDataDir(io.Discard, filepath.Join(t.TempDir(), "none"), "")
	var e *cli.Error
	if !errors.As(err, &e) || e.Exit != cli.NoLeader || e.What != "found no running node." || !strings.Contains(e.Do, "--dir DIR") {
		t.Errorf("got %#v", err)
	}
}

func TestDefaultDataDirIsNotUsedIfDirEnvVarIsEmpty(t *testing.T) {
	data := t.TempDir()
	t.Setenv("XDG_DATA_HOME", data)
	dir := filepath.Join(data, "moniker", "node")
	if err := os.Mkdir(filepath.Dir(dir), 0o700); err != nil {
		t.Fatal(err)
	}
	cmdtest.StartFakeNode(t, filepath.Dir(dir), "node", nil)
	for _, empty := range []string{"", `""`, "\r"} {
		t.Setenv("MONIKER_DIR", empty)
		if got, _ := defaultTargetDir(io.Discard); got == dir {
			t.Errorf("with MONIKER_DIR=%q, admin asks the user's server", empty)
		}
	}
}

func TestAdvisedCommandHasDirOnlyIfNeeded(t *testing.T) {
	data := t.TempDir()
	t.Chdir(data)
	t.Setenv("XDG_DATA_HOME", data)
	own := filepath.Join(data, "moniker", "node")
	if err := os.Mkdir(filepath.Dir(own), 0o700); err != nil {
		t.Fatal(err)
	}
	cmdtest.StartFakeNode(t, filepath.Dir(own), "node", nil)
	for _, c := range []struct{ envDir, notifySocket, dir, want string }{
		{"", "", own, "moniker admin"},
		{"", "", "data", "moniker admin --dir data"},
		{data, "", data, "moniker admin"},
		{data, "", "data", "moniker admin --dir data"},
		{config.ServiceDir, "notify", config.ServiceDir, "sudo moniker admin"},
		{data, "notify", data, "sudo moniker admin --dir " + cli.QuoteArg(data)},
	} {
		t.Setenv("NOTIFY_SOCKET", c.notifySocket)
		t.Setenv("MONIKER_DIR", c.envDir)
		if c.envDir == "" {
			os.Unsetenv("MONIKER_DIR")
		}
		if got := CommandFor(c.dir); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
