package app

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/cmdtest"
)

func TestUserDirFollowsTheSystem(t *testing.T) {
	for _, c := range []struct{ system, home, xdg, want string }{
		{"linux", "/h", "", "/h/.local/share/moniker/node"},
		{"linux", "/h", "relative", "/h/.local/share/moniker/node"},
		{"linux", "", "/x/", "/x/moniker/node"},
		{"linux", "", "", ""},
		{"linux", ".", "", ""},
		{"darwin", "/h", "", "/h/Library/Application Support/moniker/node"},
		{"darwin", "/h", "/x", "/x/moniker/node"},
		{"windows", "/h", "", "/local/moniker/node"},
	} {
		env := map[string]string{"HOME": c.home, "XDG_DATA_HOME": c.xdg, "LocalAppData": "/local"}
		if got := userDir(c.system, func(name string) string { return env[name] }); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestOnlyInitPutsANodeIntoTheUserDir(t *testing.T) {
	data := t.TempDir()
	t.Setenv("XDG_DATA_HOME", data)
	dir := filepath.Join(data, "moniker", "node")
	want := func(c Config, want string) {
		t.Helper()
		if got := c.dirToServe(); got != want {
			t.Errorf("%+v: %q, want %q", c, got, want)
		}
	}
	must(t, os.MkdirAll(dir, 0o700)) // as a start on a taken port leaves it
	want(Config{Init: true}, dir)
	want(Config{}, "")
	want(Config{Peers: "a:1,b:1"}, "")
	must(t, os.WriteFile(filepath.Join(dir, folder.RecordFile), nil, 0o600))
	want(Config{}, dir)
	want(Config{Peers: "a:1,b:1"}, dir)
	want(Config{Dir: "x", Init: true}, "x")
}

func TestAdminTakesTheFirstFolderInWhichANodeRuns(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.Mkdir("stopped", 0o700))
	must(t, os.Mkdir("old", 0o700))
	cmdtest.FakeNode(t, "demo", "n1", nil)
	cmdtest.FakeNode(t, ".", "server", nil)
	for dirs, want := range map[string][2]string{
		"none,":              {"none", ""},
		"none,stopped,":      {"stopped", ""},
		"none,stopped,old":   {"stopped", "Using stopped. For another folder: --dir old\n"},
		"stopped,old,server": {"server", "Using server. For another folder: --dir stopped or --dir old\n"},
		"demo,none,server":   {"demo", "Using demo. For another folder: --dir server\n"},
	} {
		var notice strings.Builder
		if got := firstRunning(&notice, strings.Split(dirs, ",")...); got != want[0] || notice.String() != want[1] {
			t.Errorf("of %s it takes %s, and says %q", dirs, got, &notice)
		}
	}
}

func TestEmptyDirVariableDoesNotSelectTheUserDir(t *testing.T) {
	data := t.TempDir()
	t.Setenv("XDG_DATA_HOME", data)
	dir := filepath.Join(data, "moniker", "node")
	must(t, os.Mkdir(filepath.Dir(dir), 0o700))
	cmdtest.FakeNode(t, filepath.Dir(dir), "node", nil)
	for _, empty := range []string{"", `""`, "\r"} {
		t.Setenv("MONIKER_DIR", empty)
		if dirToAsk(io.Discard) == dir {
			t.Errorf("with MONIKER_DIR=%q, admin asks the user's server", empty)
		}
	}
}
