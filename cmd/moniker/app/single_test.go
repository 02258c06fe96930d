package app

import (
	"strings"
	"testing"

	"moniker/cmd/moniker/folder"
)

func TestInitWorksOnEveryHost(t *testing.T) {
	for host, want := range map[string][2]string{
		"Anns-MacBook.local":    {"Anns-MacBook", "Anns-MacBook.local"},
		"localhost.localdomain": {"localhost", "HOST"},
		"chat.my home":          {"chat", "HOST"},
		"":                      {"n1", "HOST"},
		"(none)":                {"n1", "HOST"},
		"小明的电脑":                 {"n1", "HOST"},
		strings.Repeat("a", 65): {"n1", "HOST"},
	} {
		r := withInitDefaults(folder.Record{}, host)
		if login := remoteLogin(r, host); r.Name != want[0] || r.Peer != "127.0.0.1:7201" || login != "ssh -p 2222 NAME@"+want[1] {
			t.Errorf("on %q: %+v, %s", host, r, login)
		}
	}
	own := folder.Record{Name: "old", SSH: "127.0.0.1:1", Peer: "127.0.0.1:2"}
	if r := withInitDefaults(own, "new"); r != own || remoteLogin(r, "new") != "" {
		t.Errorf("a node with options of its own: %+v, %q", r, remoteLogin(r, "new"))
	}
}

func TestRefusalNamesAllThatIsMissing(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("HOME", "")
	t.Setenv("XDG_DATA_HOME", "")
	for line, says := range map[string]string{
		"serve --init":                       "--dir is missing.\n",
		"serve --init --advertise-peer a:1":  "--dir is missing; --peer is missing.\n",
		"serve --join a:1":                   "--dir is missing; --name is missing; --ssh is missing; --peer is missing; --join requires a token.\n",
		"serve --dir x --join a:1 --peer :1": "--name is missing; --ssh is missing; --join requires a token; other nodes cannot connect to :1.\n",
		"serve --name a --peers a:1,b:2":     "--dir is missing; --peer is missing; --peers requires a secret",
		"restore":                            "--dir is missing; --from is missing.\n",
	} {
		wantUsage(t, "moniker: "+says, strings.Fields(line)...)
	}
}
