package sshclient

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestParseNodeListAcceptsSSHSyntaxAndRejectsInvalidLists(t *testing.T) {
	for _, c := range []struct {
		list string
		o    Options
		want string
	}{
		{"alice@chat1,chat2:2222", Options{}, "[{alice chat1 } {alice chat2 2222}]"},
		{"al@chat1, al@chat2,chat1\r", Options{}, "[{al chat1 } {al chat2 }]"},
		{"chat1", Options{}, "[{ chat1 }]"},
		{"a@b@[::1]:22,::2,[fe::]", Options{}, "[{a@b ::1 22} {a@b ::2 } {a@b fe:: }]"},
		{"chat1,chat2:22", Options{Port: "2222", User: "al"}, "[{al chat1 2222} {al chat2 22}]"},
		{"ssh://al%40home@chat1:2222/,ssh://[::1]", Options{}, "[{al@home chat1 2222} {al@home ::1 }]"},

		{"", Options{}, "not a list"}, {"alice@", Options{}, "not a list"}, {"a,,b", Options{}, "not a list"}, {"a b", Options{}, "not a list"},
		{"-oProxyCommand=x", Options{}, "not a list"}, {"-x@chat1", Options{}, "not a list"},
		{"ssh://chat1/lobby", Options{}, "not a list"}, {"https://alice@chat1", Options{}, "not a list"},
		{"alice@chat1,bob@chat2", Options{}, "two nicknames"}, {"alice@chat1", Options{User: "bob"}, "two nicknames"},
		{"chat1:ssh", Options{}, "not a port"}, {"chat1", Options{Port: "70000"}, "not a port"},
		{"chat1:22", Options{Port: "2222"}, "-p 2222 applies to no node"},
	} {
		targets, err := parseNodeList(c.list, c.o)
		if got := fmt.Sprint(targets, err); !strings.Contains(got, c.want) {
			t.Errorf("%q with %+v: %s, want %s", c.list, c.o, got, c.want)
		}
	}
}

// A space in the output of ssh -G can separate relative paths or be part of a file name. TestSameOutcomeAsOpenSSH
// covers absolute paths.
func TestSplitPathsHandlesRelativePathsAndSpaces(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	writeFile(t, dir, "old", "")
	writeFile(t, dir, "my hosts", "")
	writeFile(t, dir, "a b/old", "")
	for _, want := range [][]string{
		{"one", "two"}, {"my hosts", "old"}, {dir + "/old", "new"}, {dir + "/new", "old"}, {"/dev/null", "new"}, {"/nonexistent/Ann Lee/.ssh/new", dir + "/old"},
		{dir + "/a b/Ann Lee/.ssh/new"}, {dir + "/a b/Ann Lee/.ssh/new", "old"}, {dir + "/a b/old", "new"}, {"a b/new", "two"},
	} {
		if got := splitPaths(strings.Join(want, " "), ""); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// The printed configuration must name the user's files, because ssh -F reads no other configuration.
func TestGeneratedSSHConfigListsNodesAndPreservesFileOptions(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, dir, "a key/100%", "")
	config := writeConfig(t, dir, "IdentitiesOnly yes", `IdentityFile "`+dir+`/a key/100%%"`, "StrictHostKeyChecking yes", "UpdateHostKeys yes",
		`UserKnownHostsFile "`+dir+`/a key/hosts" /dev/null`, "RevokedHostKeys "+dir+"/revoked", "CertificateFile "+dir+"/cert",
		"Host chat1", "HostName 10.0.0.1", "Port 2201", "ProxyJump bob@gate:2200")
	nodes, err := Resolve("ann@chat1,chat1,127.0.0.1:2202", Options{Config: config})
	must(t, err)
	printed := nodes.SSHConfig()
	if !strings.Contains(printed, "  SendEnv LANG LC_*\n") {
		t.Errorf("ssh -F sends no locale with\n%s", printed)
	}
	again, err := Resolve("chat1,node2", Options{Config: writeFile(t, dir, "printed", printed)})
	must(t, err)
	describe := func(h *host) string {
		return fmt.Sprintf("%q", []any{
			h.address(), h.user, h.keys, h.certs, h.agent, h.userFiles, h.globalFiles, h.config["identitiesonly"],
			h.config["stricthostkeychecking"], h.config["updatehostkeys"], h.config["revokedhostkeys"], h.config["proxyjump"],
		})
	}
	for i, h := range again.hosts {
		if got, want := describe(h), describe(nodes.hosts[i]); got != want || h.knownHostsName() != "[10.0.0.1]:2201" {
			t.Errorf("got %s as %s\nwant %s\nin %s", got, h.knownHostsName(), want, printed)
		}
	}
}

func TestGeneratedSSHConfigPreservesLoginOptions(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, dir, "known_hosts", "chat2 "+formatKey(testPublicKey("host")))
	config := writeConfig(t, dir, "Host gate", "Port 2200", "Host chat1", "ProxyJump gate", "PubkeyAuthentication no")
	for _, c := range []struct {
		o                  Options
		host, option, want string
	}{
		{Options{Keys: []string{"key"}}, "chat1", "identitiesonly", "yes"},
		{Options{}, "chat1", "identitiesonly", "no"},
		{Options{}, "chat1", "identityfile", "none"},
		{Options{}, "chat1", "pubkeyauthentication", "false"},
		{Options{}, "chat1", "hostkeyalias", "chat2"},
		{Options{}, "gate", "port", "2200"},
		{Options{User: "a b"}, "chat2", "user", "a b"},
	} {
		c.o.Config = config
		nodes, err := Resolve("chat1,chat2", c.o)
		must(t, err)
		got, err := queryOpenSSHConfig("ssh", target{name: c.host}, Options{Config: writeFile(t, dir, "printed", nodes.SSHConfig())})
		if !slices.Equal(got[c.option], []string{c.want}) {
			t.Errorf("%+v: %q, %v in\n%s", c, got[c.option], err, nodes.SSHConfig())
		}
	}
}
