package compat

import (
	"os"
	"path/filepath"
	"strings"
)

// recordLevel6Calls records the calls that release 0.6.0 added. It must follow recordLevel5Calls.
func (c *callRecorder) recordLevel6Calls() {
	c.recordRoomCalls()
	c.recordKeyChangeCalls()

	c.sendLines("yara", "/set push text")
	c.callSSHAdmin("team list", "")
	c.callLocalAdmin("team list", "")
	c.callSSHAdmin("operator add", "yara")
	c.callSSHAdmin("operator list", "")
	c.callSSHAdmin("operator remove", "yara")
	c.callSSHAdmin("allow remove", "$yves")
	c.callSSHAdmin("nick release", "yves")
}

// recordRoomCalls records @all and its synonyms.
func (c *callRecorder) recordRoomCalls() {
	c.sendLines("yara", "/join #outage")
	c.callSSH("join", "outage")
	c.callSSH("send", "--json outage @all the database is down")
	c.callSSH("send", "outage @all a second call")
	c.sendLines("alice", "/join #outage", "@everyone again", "@channel again", "@room again", "@所有人 again")
	c.callSSH("history", "--json outage")
	c.callSSH("tail", "--json -n 10 outage")
	c.callSSH("search", "--json database in:#outage")
	c.recordResult("ssh yara@HOST", "mentions", "--json --after 1-1", sshExec(c.t, c.n1.SSH, "yara", "mentions --json --after 1-1"))
}

// recordKeyChangeCalls records the syncs that remove a key, list another user's key or a removed principal, and skip a
// line.
func (c *callRecorder) recordKeyChangeCalls() {
	const keyAndPrincipal = "cora " + certifiedUser
	c.syncTeam("with further keys", "", "alice", keyAndPrincipal+" cora-old", "yara tablet", "yves")
	c.syncTeam("without an old key", "", "alice", keyAndPrincipal, "yara tablet", "yves")
	c.sendLines("cora-old", "hello")
	c.sendLines(certifiedUser, "/key")
	c.callSSHAdmin("key remove", "cora ${cora-old}")

	for _, flags := range []string{"--dry-run", "", "--yes", "--confirm yves"} {
		c.syncTeam("a key moves", flags, "alice", keyAndPrincipal, "yara", "yves tablet")
	}
	c.callSSHAdmin("key add", "yves $tablet")
	c.syncTeam("after a key has moved", "", "alice", keyAndPrincipal, "yara", "yves tablet")
	c.syncTeam("without a principal", "", "alice", "cora", "yara", "yves")
	for _, flags := range []string{"", "--confirm cora"} {
		c.syncTeam("the principal returns", flags, "alice", keyAndPrincipal, "yara", "yves")
	}

	team, err := os.ReadFile(writeTeamFile(c.t, "alice", keyAndPrincipal, "yara"))
	must(c.t, err)
	file := filepath.Join(c.t.TempDir(), "team")
	must(c.t, os.WriteFile(file, append(team, `yves from="192.0.2.1" `+publicKeyLine("yves")...), 0o600))
	for _, flags := range []string{"--dry-run -o json", "-o json"} {
		r := c.n1.Admin(c.t, append([]string{"team", "sync", file}, strings.Fields(flags)...)...)
		c.recordResult("with a skipped line: moniker", "admin team sync $file", flags, r)
	}
}
