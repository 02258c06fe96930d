package app

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/cli"
	"moniker/test/support/rig"
)

// writeTeamFile returns a team file. Each argument is a nickname, or a nickname and the name of its key with a colon
// between them.
func writeTeamFile(t *testing.T, members ...string) string {
	var lines strings.Builder
	for _, member := range members {
		nick, key, found := strings.Cut(member, ":")
		if !found {
			key = nick
		}
		lines.WriteString(nick + " " + string(ssh.MarshalAuthorizedKey(rig.Key(key).PublicKey())))
	}
	return writeTempFile(t, lines.String())
}

// commandsAfterRestore returns the code spans of the numbered steps that follow a restore, in the manual's order.
func commandsAfterRestore(t *testing.T) (commands []string) {
	page, err := os.ReadFile("../../../docs/backup.md")
	must(t, err)
	_, section, _ := strings.Cut(string(page), "\n### After any restore or recovery\n")
	section, _, _ = strings.Cut(section, "\n## ")
	_, steps, _ := strings.Cut(section, "\n1. ")
	for _, span := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(steps, -1) {
		commands = append(commands, strings.TrimPrefix(span[1], "sudo moniker admin "))
	}
	return commands
}

// After the backup, mallory was banned, bob lost his operator rights, carol lost her phone, and the nickname alex passed
// from a leaver to a new colleague.
func TestStepsAfterRestoreWorkInTheirOrder(t *testing.T) {
	t.Parallel()
	lost := newBootstrapConfig(t, "n1")
	startAndWait(t, lost)
	mustRunAdmin(t, lost, "team", "sync", writeTeamFile(t, "alice", "bob", "carol", "carol:phone", "mallory", "alex:leaver"))
	mustRunAdmin(t, lost, "operator", "add", "alice", "bob")
	runOverSSH(t, lost, "leaver", "join lobby", "")
	runOverSSH(t, lost, "alice", "send @alex the safe opens with 4711", "")
	wantContains(t, runOverSSH(t, lost, "leaver", "history @alice", ""), "4711")

	c, output := restoreBackup(t, mustRunAdmin(t, lost, "backup"))
	wantContains(t, output, "are operators, and can read all messages: alice, bob\n", " operator remove ")
	startAndWait(t, c)
	today := writeTeamFile(t, "alice", "bob", "carol", "mallory", "alex")
	withoutAlex := writeTeamFile(t, "alice", "bob", "carol", "mallory")
	steps := []struct {
		span string
		args []string
	}{
		{"operator remove", []string{"operator", "remove", "bob"}},
		{"ban add", []string{"ban", "add", "mallory"}},
		{"key remove", []string{"key", "remove", "carol", fingerprintOf("phone")}},
		{"team sync team", []string{"team", "sync", withoutAlex}},
		{"nick release alex", []string{"nick", "release", "alex"}},
		{"team sync", []string{"team", "sync", today}},
	}
	for _, span := range commandsAfterRestore(t) {
		if len(steps) == 0 || span != steps[0].span {
			continue
		}
		if exit, out, errs := runMoniker(t, append([]string{"admin", "--dir", c.Dir}, steps[0].args...)...); exit != cli.Done {
			t.Fatalf("%s exits with %d: %s%s", span, exit, out, errs)
		}
		steps = steps[1:]
	}
	if len(steps) > 0 {
		t.Fatalf("the page does not have %q in its place", steps[0].span)
	}

	wantContains(t, runOverSSH(t, c, "alice", "admin operator list", ""), fingerprintOf("alice"))
	wantContains(t, runOverSSH(t, c, "bob", "admin operator list", ""), "operator's key")
	runOverSSH(t, c, "alex", "send @alice hello from the new alex", "")
	history := runOverSSH(t, c, "alex", "history @alice", "")
	wantContains(t, history, "hello from the new alex")
	if strings.Contains(history, "4711") {
		t.Errorf("the new alex reads the leaver's DMs: %s", history)
	}
	for _, key := range []string{"leaver", "phone"} {
		if strings.Contains(mustRunAdmin(t, c, "allow", "list"), fingerprintOf(key)) {
			t.Errorf("the key %s is still listed", key)
		}
	}
}
