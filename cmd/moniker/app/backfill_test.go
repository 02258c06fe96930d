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
	"moniker/cmd/moniker/node/config"
	"moniker/test/support/rig"
)

// runOverSSH logs in as the given user and runs an exec command, or a shell session if command is empty. It sends
// input on stdin and returns the combined output.
func runOverSSH(t *testing.T, c config.Config, user, command, input string) string {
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

func awaitStatus(t *testing.T, c config.Config, text string) {
	t.Helper()
	var status string
	if !rig.WaitUntil(time.Minute, func() bool {
		status = mustRunAdmin(t, c, "status")
		return strings.Contains(status, text)
	}) {
		t.Fatalf("no %q in:\n%s", text, status)
	}
}

func writeTempFile(t *testing.T, data string) string {
	path := filepath.Join(t.TempDir(), "backup")
	must(t, os.WriteFile(path, []byte(data), 0o600))
	return path
}

func TestRestoredClusterBackfillsNewNodeFromOriginalBackup(t *testing.T) {
	t.Parallel()
	first, _ := startNodeWithMessages(t)
	fullBackup := mustRunAdmin(t, first, "backup")
	c, _ := restoreBackup(t, fullBackup)
	must(t, os.Remove(filepath.Join(c.Dir, archive.File)))
	startAndWait(t, c)
	awaitStatus(t, c, "no node can fill")
	runOverSSH(t, c, "alice", "send lobby since", "")
	wantContains(t, runOverSSH(t, c, "alice", "export", ""), "lacks a part of its archive")
	_, output := restoreBackup(t, mustRunAdmin(t, c, "backup"))
	wantContains(t, output, "That gap stays", "archive accept-loss")

	n2 := newJoinConfig(t, c, "n2")
	startAndWait(t, n2)
	exit, _, errs := runWithLeader(t, "admin", "--dir", n2.Dir, "archive", "fill", "--from", writeTempFile(t, mustRunAdmin(t, first, "backup")))
	if exit != cli.Failed || !strings.Contains(errs, "from after the point") {
		t.Errorf("a later backup: exit status %d: %s", exit, errs)
	}
	wantContains(t, mustRunAdmin(t, n2, "archive", "fill", "--from", writeTempFile(t, fullBackup)), "Filled the messages", "now has 51")
	awaitStatus(t, n2, "n2 has a gap that no node can fill") // no backup covers the log entries that the restore itself created
	mustRunAdmin(t, n2, "archive", "accept-loss", "--yes")
	awaitArchive(t, c, 51)
	if got := mustRunAdmin(t, c, "room", "export", "lobby"); strings.Count(got, "\n") != 51 {
		t.Errorf("the other node has:\n%s", got)
	}
}

func TestCorruptMessageIsRepairedFromBackupOverSSH(t *testing.T) {
	t.Parallel()
	first, _ := startNodeWithMessages(t)
	runOverSSH(t, first, "alice", "", "zebrafish\n"+strings.Repeat("a line\n", 29))
	c, _ := restoreBackup(t, mustRunAdmin(t, first, "backup")) // after a restore, the message cannot be replayed from any Raft log
	_, stop := startAndWait(t, c)
	mustRunAdmin(t, c, "operator", "add", ssh.FingerprintSHA256(rig.Key("alice").PublicKey()))
	fullBackup := mustRunAdmin(t, c, "backup")
	must(t, stop())
	replaceInArchive(t, c, "zebrafish", "zebrafisk")
	startAndWait(t, c)
	wantContains(t, runOverSSH(t, c, "alice", "admin archive check", ""), "lacks damaged messages", "status 6")
	wantContains(t, runOverSSH(t, c, "alice", "export", ""), "a line", "The export may lack messages")
	_, output := restoreBackup(t, mustRunAdmin(t, c, "backup"))
	wantContains(t, output, "lacks damaged messages")
	wantContains(t, runOverSSH(t, c, "alice", "admin archive fill", fullBackup), "now has 80", "is complete")
	if got := runOverSSH(t, c, "alice", "export", ""); !strings.Contains(got, "zebrafish") || strings.Contains(got, "may lack") {
		t.Errorf("the export is:\n%s", got)
	}
}

func replaceInArchive(t *testing.T, c config.Config, old, with string) {
	file := filepath.Join(c.Dir, archive.File)
	data, err := os.ReadFile(file)
	must(t, err)
	must(t, os.WriteFile(file, []byte(strings.ReplaceAll(string(data), old, with)), 0o600))
}

func TestClusterRestoredWithoutArchiveCanBackfillFromEarlierBackup(t *testing.T) {
	t.Parallel()
	first, _ := startNodeWithMessages(t)
	fullBackup := writeTempFile(t, mustRunAdmin(t, first, "backup"))
	runOverSSH(t, first, "alice", "", "/edit a newer text\n")
	c, _ := restoreBackup(t, mustRunAdmin(t, first, "backup", "--without-archive"))
	startAndWait(t, c)
	wantContains(t, mustRunAdmin(t, c, "archive", "fill", "--from", fullBackup, "--yes"), "had 20 messages, and now has 50")
	wantContains(t, mustRunAdmin(t, c, "room", "export", "lobby"), "a newer text")
}
