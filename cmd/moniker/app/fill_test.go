package app

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/cluster/archive"
	"moniker/cmd/moniker/cli"
	"moniker/test/rig"
)

// overSSH runs a command of a user, or types lines if it is empty. It returns all output.
func overSSH(t *testing.T, c Config, user, command, input string) string {
	t.Helper()
	client, err := rig.Dial(c.SSH, user, time.Minute)
	must(t, err)
	defer client.Close()
	session, err := client.NewSession()
	must(t, err)
	var out rig.Output
	session.Stdin = strings.NewReader(input)
	session.Stdout = &out
	session.Stderr = &out
	if command == "" {
		must(t, session.Shell())
	} else {
		must(t, session.Start(command))
	}
	if err := session.Wait(); err != nil {
		return out.String() + err.Error()
	}
	return out.String()
}

func awaitStatus(t *testing.T, c Config, text string) {
	t.Helper()
	var status string
	if !rig.Holds(time.Minute, func() bool {
		status = adminOf(t, c, "status")
		return strings.Contains(status, text)
	}) {
		t.Fatalf("no %q in:\n%s", text, status)
	}
}

func inFile(t *testing.T, data string) string {
	path := filepath.Join(t.TempDir(), "backup")
	must(t, os.WriteFile(path, []byte(data), 0o600))
	return path
}

func TestBackupOfAnAncestorFillsAGapOnANodeThatHasJoined(t *testing.T) {
	t.Parallel()
	first, _ := talkative(t)
	whole := adminOf(t, first, "backup")
	c, _ := restored(t, whole)
	must(t, os.Remove(filepath.Join(c.Dir, archive.File)))
	ready(t, c)
	awaitStatus(t, c, "no member can fill")
	overSSH(t, c, "alice", "send lobby since", "")
	wantIn(t, overSSH(t, c, "alice", "export", ""), "lacks a part of its archive")
	_, said := restored(t, adminOf(t, c, "backup"))
	wantIn(t, said, "That gap stays", "archive accept-loss")

	n2 := joiner(t, c, "n2")
	ready(t, n2)
	exit, _, errs := command(t, "admin", "--dir", n2.Dir, "archive", "fill", "--from", inFile(t, adminOf(t, first, "backup")))
	if exit != cli.Failed || !strings.Contains(errs, "from after the point") {
		t.Errorf("a later backup: exit status %d: %s", exit, errs)
	}
	wantIn(t, adminOf(t, n2, "archive", "fill", "--from", inFile(t, whole)), "Filled the messages", "now has 51")
	awaitStatus(t, n2, "n2 has a gap that no member can fill") // no backup has the entries of the restore itself
	adminOf(t, n2, "archive", "accept-loss", "--yes")
	awaitArchive(t, c, 51)
	if got := adminOf(t, c, "room", "export", "lobby"); strings.Count(got, "\n") != 51 {
		t.Errorf("the other node has:\n%s", got)
	}
}

func TestDamagedMessageIsFilledOverSSH(t *testing.T) {
	t.Parallel()
	first, _ := talkative(t)
	overSSH(t, first, "alice", "", "zebrafish\n"+strings.Repeat("a line\n", 29))
	c, _ := restored(t, adminOf(t, first, "backup")) // so that no log has the message
	_, stop := ready(t, c)
	adminOf(t, c, "operator", "add", ssh.FingerprintSHA256(rig.Key("alice").PublicKey()))
	whole := adminOf(t, c, "backup")
	must(t, stop())
	replaceInArchive(t, c, "zebrafish", "zebrafisk")
	ready(t, c)
	wantIn(t, overSSH(t, c, "alice", "admin archive check", ""), "lacks damaged messages", "status 6")
	wantIn(t, overSSH(t, c, "alice", "export", ""), "a line", "The export may lack messages")
	_, said := restored(t, adminOf(t, c, "backup"))
	wantIn(t, said, "lacks damaged messages")
	wantIn(t, overSSH(t, c, "alice", "admin archive fill", whole), "now has 80", "is complete")
	if got := overSSH(t, c, "alice", "export", ""); !strings.Contains(got, "zebrafish") || strings.Contains(got, "may lack") {
		t.Errorf("the export is:\n%s", got)
	}
}

func replaceInArchive(t *testing.T, c Config, old, with string) {
	file := filepath.Join(c.Dir, archive.File)
	data, err := os.ReadFile(file)
	must(t, err)
	must(t, os.WriteFile(file, []byte(strings.ReplaceAll(string(data), old, with)), 0o600))
}

func TestEarlierBackupFillsAClusterThatWasRestoredWithoutTheArchive(t *testing.T) {
	t.Parallel()
	first, _ := talkative(t)
	whole := inFile(t, adminOf(t, first, "backup"))
	overSSH(t, first, "alice", "", "/edit a newer text\n")
	c, _ := restored(t, adminOf(t, first, "backup", "--without-archive"))
	ready(t, c)
	wantIn(t, adminOf(t, c, "archive", "fill", "--from", whole, "--yes"), "had 20 messages, and now has 50")
	wantIn(t, adminOf(t, c, "room", "export", "lobby"), "a newer text")
}
