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
