package app

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"moniker/cluster/archive"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/config"
	"moniker/test/support/long"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// startNodeWithMessages starts a node and posts 50 messages. All of them are archived, and the newest 20 also stay in
// memory.
func startNodeWithMessages(t *testing.T) (c config.Config, stop func() error) {
	t.Helper()
	c = newBootstrapConfig(t, "n1")
	_, stop = startAndWait(t, c)
	allowAnyKey(t, c)
	mustRunAdmin(t, c, "setting", "set", "limit.history.messages", "20")
	mustRunAdmin(t, c, "setting", "set", "rate.burst", "100")
	client, err := rig.Dial(c.SSH, "alice", time.Minute)
	must(t, err)
	defer client.Close()
	session, err := client.NewSession()
	must(t, err)
	session.Stdin = strings.NewReader(strings.Repeat("a line\n", 50))
	must(t, session.Shell())
	must(t, session.Wait())
	return c, stop
}

// awaitArchive waits until the node's archive holds the given number of messages and no node's archive has a gap. It
// returns the output of `admin status`.
func awaitArchive(t *testing.T, c config.Config, messages int) (status string) {
	t.Helper()
	if !rig.WaitUntil(time.Minute, func() bool {
		status = mustRunAdmin(t, c, "status")
		return strings.Contains(status, fmt.Sprintf("\narchive %d messages, ", messages)) && !strings.Contains(status, "The archive of")
	}) {
		t.Fatalf("want %d messages:\n%s", messages, status)
	}
	return status
}

func recoverFromCopy(t *testing.T, c config.Config) string {
	t.Helper()
	exit, out, errs := runMoniker(t, "recover", "--dir", c.Dir, "--from-copy", "--yes")
	if exit != cli.Done {
		t.Fatalf("exit status %d: %s%s", exit, out, errs)
	}
	return out
}

const acceptedLossNotice = " may be missing, and erased text may be back, because a loss was accepted.\n"

func TestRestoreAndRecoverPreserveArchive(t *testing.T) {
	t.Parallel()
	first, stop := startNodeWithMessages(t)
	c, output := restoreBackup(t, mustRunAdmin(t, first, "backup"))
	wantContains(t, output, "Restored the backup", ", 50 messages.\n")
	must(t, stop())
	must(t, os.Remove(filepath.Join(first.Dir, archive.File))) // the archive can be rebuilt from the Raft log
	for _, c := range []config.Config{c, first} {
		if output := recoverFromCopy(t, c); !strings.HasPrefix(output, "The data of ") || !strings.Contains(output, ", 50 messages.\n") {
			t.Errorf("recover says:\n%s", output)
		}
		startAndWait(t, c)
		if status := awaitArchive(t, c, 50); strings.Contains(status, acceptedLossNotice) {
			t.Errorf("the jump of the index is a loss:\n%s", status)
		}
	}
}

func TestRestoreAndRecoverCommandsPrintDataLossWarningFirst(t *testing.T) {
	t.Parallel()
	first, _ := startNodeWithMessages(t)
	partial, output := restoreBackup(t, mustRunAdmin(t, first, "backup", "--without-archive"))
	if !strings.HasPrefix(output, "The backup was created without the archive.") {
		t.Errorf("restore says:\n%s", output)
	}
	damaged, _ := restoreBackup(t, mustRunAdmin(t, first, "backup"))
	must(t, os.WriteFile(filepath.Join(damaged.Dir, archive.File), []byte(strings.Repeat("damage", 1000)), 0o600))
	if output := recoverFromCopy(t, damaged); !strings.HasPrefix(output, "The archive of n5 is damaged.") || !strings.Contains(output, "may come back") {
		t.Errorf("recover says:\n%s", output)
	}
	wantContains(t, recoverFromCopy(t, damaged), "The archive of n5 lacks messages ", "That gap stays", "may come back")
	startAndWait(t, partial)
	startAndWait(t, damaged)
	awaitStatus(t, damaged, "no node can fill")
	mustRunAdmin(t, damaged, "archive", "accept-loss", "--yes")
	for _, c := range []config.Config{partial, damaged} {
		wantContains(t, awaitArchive(t, c, 20), acceptedLossNotice)
	}
	mustRunAdmin(t, partial, "setting", "set", "retention.age", "1y")
	_, output = restoreBackup(t, mustRunAdmin(t, partial, "backup"))
	wantContains(t, output, "had lost messages before", "setting set retention.age 365d")

	corrupted, _ := restoreBackup(t, mustRunAdmin(t, first, "backup"))
	replaceInArchive(t, corrupted, "a line", "a lane")
	wantContains(t, recoverFromCopy(t, corrupted), "The archive of n5 is damaged.", "even if its term is lower")
}

func TestRemovingNodeWithLastArchiveCopyRequiresAcceptLossFlag(t *testing.T) {
	long.Only(t, "it waits for real time-outs")
	t.Parallel()
	first, _ := startNodeWithMessages(t)
	all := newPeerConfigs(t, 3)
	n1, n2, n3 := all[0], all[1], all[2]
	old, _ := restoreBackup(t, mustRunAdmin(t, first, "backup")) // after a restore, the messages cannot be replayed from any Raft log
	n1.Dir, n1.Name = old.Dir, old.Name
	stops := startAllAndWait(t, n1, n2, n3)
	stopAndWipeNode(t, n3, stops[2])
	must(t, errors.Join(stops[0](), stops[1]()))
	for _, c := range []config.Config{n1, n2} {
		must(t, os.Remove(filepath.Join(c.Dir, archive.File)))
	}
	startAllAndWait(t, n1, n2) // existing members serve users even without their archives

	_, stopThird := startNode(t, n3)
	awaitStandbyReason(t, n3, "the old data directory of n3 may have the rest")
	must(t, stopThird())
	if exit, out, errs := runWithLeader(t, "admin", "--dir", n1.Dir, "node", "remove", "n3"); exit != cli.Failed || out != "" ||
		!strings.Contains(errs, "n3 may have messages that no other running node has") {
		t.Errorf("node remove: exit status %d, %q, %s", exit, out, errs)
	}
	rig.Eventually(t, time.Minute, "a backup succeeds, and names the gap", func() bool {
		exit, _, errs := runMoniker(t, "admin", "--dir", n1.Dir, "backup")
		return exit == cli.Done && strings.Contains(errs, "This backup may lack messages.") && strings.Contains(errs, "only n3 may have")
	})

	n4 := newJoinConfig(t, n1, "n4", "--non-voter")
	n4.Metrics = ports.FreeAddr(t)
	var out *rig.Output
	for restart := range 2 {
		var stop func() error
		out, stop = startNode(t, n4)
		rig.Eventually(t, time.Minute, "n4 waits for its archive",
			func() bool { return fetchReadiness(n4) == "starting: it is copying the archive from the other nodes\n" })
		if restart == 0 {
			must(t, stop())
		}
	}
	mustRunAdmin(t, n1, "node", "remove", "n3", "--accept-loss")
	out.Await(t, "n4 is ready")
	wantContains(t, awaitArchive(t, n4, 20), acceptedLossNotice)
}

// fetchReadiness returns the response body of /readyz, or "" if the request fails.
func fetchReadiness(c config.Config) string {
	answer, err := http.Get("http://" + c.Metrics + "/readyz")
	if err != nil {
		return ""
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body)
	return string(text)
}
