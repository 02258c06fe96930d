package config

import (
	"os"
	"path/filepath"
	"testing"

	"moniker/cmd/moniker/node/datadir"
)

func TestUserDataDirFollowsOSConventions(t *testing.T) {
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
		if got := userDataDir(c.system, func(name string) string { return env[name] }); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestCreatingNodeInDefaultDirRequiresInitFlag(t *testing.T) {
	data := t.TempDir()
	t.Setenv("XDG_DATA_HOME", data)
	dir := filepath.Join(data, "moniker", "node")
	want := func(c Config, want string) {
		t.Helper()
		if got := c.ResolveDataDir(); got != want {
			t.Errorf("%+v: %q, want %q", c, got, want)
		}
	}
	if err := os.MkdirAll(dir, 0o700); err != nil { // a start that fails on a busy port leaves a directory without a record
		t.Fatal(err)
	}
	want(Config{Init: true}, dir)
	want(Config{}, "")
	want(Config{Peers: "a:1,b:1"}, "")
	if err := os.WriteFile(filepath.Join(dir, datadir.RecordFile), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	want(Config{}, dir)
	want(Config{Peers: "a:1,b:1"}, dir)
	want(Config{Dir: "x", Init: true}, "x")
}
