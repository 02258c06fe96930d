package compat

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"moniker/cluster/archive"
)

// repairedLine is the filler message that n1 and n3 lose to damage and then regain.
const repairedLine = "box 4711"

// writeTeamFile writes a file for `admin team sync` and returns its path. Each member is a list of test keys and
// principals, of which the first gives the nickname.
func writeTeamFile(t *testing.T, members ...string) string {
	t.Helper()
	var text strings.Builder
	for _, member := range members {
		keys := strings.Fields(member)
		for _, key := range keys {
			text.WriteString(nickOf(keys[0]) + " " + publicKeyLine(key))
		}
	}
	file := filepath.Join(t.TempDir(), "team")
	must(t, os.WriteFile(file, []byte(text.String()), 0o600))
	return file
}

// createLevel4Data adds a colleague with two keys to the team, and returns the new team. The colleague misses an
// @here in a room whose moderator then leaves the team. The names of the users and the room begin with prefix. The
// allowlist is off afterwards, so that other users can create more data.
func (d clusterDriver) createLevel4Data(prefix string, team []string) []string {
	colleague, former, room := prefix+"-mate", prefix+"-former", "#"+prefix+"-team"
	team = append(team, colleague+" "+prefix+"-tablet")
	d.runLocalAdmin("team sync --yes " + writeTeamFile(d.t, append(team, former)...))
	d.sendLines(former, "/join "+room)
	d.sendLines(colleague, "/join "+room)
	c := openTerminalSession(d.t, d.n1, colleague)
	d.sendLines(former, "/join "+room, "@here my last day")
	c.awaitOutput("my last day")
	c.close()
	d.runLocalAdmin("team sync --yes " + writeTeamFile(d.t, team...))
	d.runSSHAdmin("setting set allowlist 0")
	return team
}

// restrictAccess turns the allowlist on and /forget off. It lists the users that checkRecordedUserData needs, so that
// the allowlist does not hide their bans and other restrictions. It does not list the keys of their phones.
func (d clusterDriver) restrictAccess() {
	for _, key := range []string{
		"bob", "erin", "olga", "pete", "mallory", "team",
		"early-user", "early-refused", "early-editor", "late-user", "late-refused", "late-editor",
	} {
		d.runSSHAdmin("allow add " + fingerprint(key) + " --note " + key)
	}
	d.runSSHAdmin("setting set allowlist 1")
	d.runSSHAdmin("setting set forget 0")
}

// damageAndRepairArchive damages a node's archive wherever it contains repairedLine, and waits until the node has
// repaired it.
func damageAndRepairArchive(t *testing.T, n *node, damage func(file []byte, offset int)) {
	t.Helper()
	n.Stop(t, syscall.SIGTERM)
	path := filepath.Join(n.Dir, archive.File)
	file, err := os.ReadFile(path)
	must(t, err)
	for bytes.Contains(file, []byte(repairedLine)) {
		damage(file, bytes.Index(file, []byte(repairedLine)))
	}
	must(t, os.WriteFile(path, file, 0o600))
	n.start(t, n.Program)
	n.RetryAdmin(t, "archive", "check")
	n.RetryAdmin(t, "status", "--strict")
}

// flipBit damages one row, which a node repairs in place.
func flipBit(file []byte, offset int) { file[offset] ^= 1 }

// zeroPage destroys a page, so that a node must copy the rest of its archive to a new file.
func zeroPage(file []byte, offset int) {
	const pageSize = 4096
	clear(file[offset-offset%pageSize:][:pageSize])
}
