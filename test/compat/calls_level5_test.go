package compat

import (
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/crypto/ssh"
)

// certifiedUser is the user of the recorded calls who has only certificates.
const certifiedUser = "cora@" + currentAuthority

// recordLevel5Calls records the calls that release 0.5.0 added. It must follow recordTeamSyncCalls.
func (c *callRecorder) recordLevel5Calls() {
	c.callSSHAdmin("room default", "#welcome")
	c.recordCertificateCalls()
	c.sendLines(certifiedUser, "/join #welcome", "hello")
	c.callSSH("rooms", "--json")
	c.callSSHAdmin("room show", "#welcome")
	c.recordPushCalls()

	c.sendLines("alice", "/private #board", "/invite yara cora")
	c.sendLines("yara", "/join #board", "/q alice", "hello")
	c.id = clusterDriver{c.t, c.n1}.sendMessage("yara", "board to be printed whole")
	c.recordResult("alice>", "/raw $id", "", runChatSession(c.t, c.n1.SSH, "alice", "/join #board", "/raw "+c.id))
	c.callSSHAdmin("bot add", "yara")
	c.syncTeam("without yara", "", "alice", certifiedUser)
	c.callSSH("members", "board")
	c.callSSH("members", "--json board")
	c.callSSH("members", "--json lobby")
	c.callSSH("members", "nothing")
	c.callSSHAdmin("room show", "#board")
	c.callSSHAdmin("room default", "#board")

	for _, flags := range []string{"--dry-run", "", "--confirm yara"} {
		c.syncTeam("yara returns", flags, "alice", certifiedUser, "yara")
	}
}

// syncTeam records `admin team sync` for a file with the given members. what describes the file.
func (c *callRecorder) syncTeam(what, flags string, members ...string) {
	c.t.Helper()
	args := strings.TrimSpace(flags + " -o json")
	r := c.n1.Admin(c.t, append([]string{"team", "sync", writeTeamFile(c.t, members...)}, strings.Fields(args)...)...)
	c.recordResult(what+": moniker", "admin team sync $file", args, r)
}

// recordCertificateCalls adds a user with a certificate to the team.
func (c *callRecorder) recordCertificateCalls() {
	c.syncTeam("with an authority", "", "alice", "yara", certifiedUser)
	c.sendLines(certifiedUser, "hello")
	c.sendLines("cora@"+retiredAuthority, "hello")
	c.sendLines("stranger@"+currentAuthority, "hello")
	c.callSSHAdmin("key list", "cora")

	key, err := issueCertificate(certifiedUser)
	must(c.t, err)
	c.id = filepath.Join(c.t.TempDir(), "id_ed25519-cert.pub")
	must(c.t, os.WriteFile(c.id, ssh.MarshalAuthorizedKey(key.PublicKey()), 0o600))
	for _, command := range []string{"operator add", "operator remove"} {
		c.callLocalAdmin(command, "$id")
		c.recordResult("ssh cora@HOST", "admin motd show", "", sshExec(c.t, c.n1.SSH, certifiedUser, "admin motd show"))
	}
}

// recordPushCalls records the values of /set push, and /notify test.
func (c *callRecorder) recordPushCalls() {
	c.sendLines("yara", "/set push text", "/set push")
	c.sendLines("yara", "/set push on", "/notify test")
	c.sendLines("yara", "/set push off", "/notify test")
	c.sendLines("yara", "/set push perhaps")
}
