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
	"moniker/test/long"
	"moniker/test/ports"
	"moniker/test/rig"
)

// talkative starts a node whose archive has 50 messages, of which its state has 20.
func talkative(t *testing.T) (c Config, stop func() error) {
	t.Helper()
	c = founder(t, "n1")
	_, stop = ready(t, c)
	adminOf(t, c, "setting", "set", "limit.history.messages", "20")
	adminOf(t, c, "setting", "set", "rate.burst", "100")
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

// awaitArchive waits until a node has so many messages and no archive has a gap, and returns the status.
func awaitArchive(t *testing.T, c Config, messages int) (status string) {
	t.Helper()
	if !rig.Holds(time.Minute, func() bool {
		status = adminOf(t, c, "status")
		return strings.Contains(status, fmt.Sprintf("\narchive %d messages, ", messages)) && !strings.Contains(status, "The archive of")
	}) {
		t.Fatalf("want %d messages:\n%s", messages, status)
	}
	return status
}

func recovered(t *testing.T, c Config) string {
	t.Helper()
	exit, out, errs := command(t, "recover", "--dir", c.Dir, "--from-copy", "--yes")
	if exit != cli.Done {
		t.Fatalf("exit status %d: %s%s", exit, out, errs)
	}
	return out
}

const mayBeMissing = " may be missing, and erased text may be back, because a loss was accepted.\n"

func TestNewEpochsKeepTheArchive(t *testing.T) {
	t.Parallel()
	first, stop := talkative(t)
	c, said := restored(t, adminOf(t, first, "backup"))
	wantIn(t, said, "Restored the backup", ", 50 messages.\n")
	must(t, stop())
	must(t, os.Remove(filepath.Join(first.Dir, archive.File))) // the log has all rows
	for _, c := range []Config{c, first} {
		if said := recovered(t, c); !strings.HasPrefix(said, "The data of ") || !strings.Contains(said, ", 50 messages.\n") {
			t.Errorf("recover says:\n%s", said)
		}
		ready(t, c)
		if status := awaitArchive(t, c, 50); strings.Contains(status, mayBeMissing) {
			t.Errorf("the jump of the index is a loss:\n%s", status)
		}
	}
}

func TestNewEpochsNameTheirLossFirst(t *testing.T) {
	t.Parallel()
	first, _ := talkative(t)
	partial, said := restored(t, adminOf(t, first, "backup", "--without-archive"))
	if !strings.HasPrefix(said, "The backup was made without the archive.") {
		t.Errorf("restore says:\n%s", said)
	}
	damaged, _ := restored(t, adminOf(t, first, "backup"))
	must(t, os.WriteFile(filepath.Join(damaged.Dir, archive.File), []byte(strings.Repeat("damage", 1000)), 0o600))
	if said := recovered(t, damaged); !strings.HasPrefix(said, "The archive of n5 is damaged.") || !strings.Contains(said, "may come back") {
		t.Errorf("recover says:\n%s", said)
	}
	wantIn(t, recovered(t, damaged), "The archive of n5 lacks messages ", "That gap stays", "may come back")
	ready(t, partial)
	ready(t, damaged)
	awaitStatus(t, damaged, "no member can fill")
	adminOf(t, damaged, "archive", "accept-loss", "--yes")
	for _, c := range []Config{partial, damaged} {
		wantIn(t, awaitArchive(t, c, 20), mayBeMissing)
	}
	adminOf(t, partial, "setting", "set", "retention.age", "1y")
	_, said = restored(t, adminOf(t, partial, "backup"))
	wantIn(t, said, "had lost messages before", "setting set retention.age 365d")

	rotten, _ := restored(t, adminOf(t, first, "backup"))
	replaceInArchive(t, rotten, "a line", "a lane")
	wantIn(t, recovered(t, rotten), "The archive of n5 is damaged.", "even if its term is lower")
}

func TestLastCopyOfOldMessagesIsGivenUpOnlyByAnOperator(t *testing.T) {
	long.Only(t, "it waits for real time-outs")
	t.Parallel()
	first, _ := talkative(t)
	all := equals(t, 3)
	n1, n2, n3 := all[0], all[1], all[2]
	old, _ := restored(t, adminOf(t, first, "backup")) // so that no log has the messages
	n1.Dir, n1.Name = old.Dir, old.Name
	stops := together(t, n1, n2, n3)
	wipe(t, n3, stops[2])
	must(t, errors.Join(stops[0](), stops[1]()))
	for _, c := range []Config{n1, n2} {
		must(t, os.Remove(filepath.Join(c.Dir, archive.File)))
	}
	together(t, n1, n2) // they are not new, so they serve

	_, stopThird := start(t, n3)
	awaitReason(t, n3, "the old folder of n3 may have the rest")
	must(t, stopThird())
	if exit, out, errs := command(t, "admin", "--dir", n1.Dir, "node", "remove", "n3"); exit != cli.Failed || out != "" || !strings.Contains(errs, "n3 may have messages that no other running node has") {
		t.Errorf("node remove: exit status %d, %q, %s", exit, out, errs)
	}
	rig.Eventually(t, time.Minute, "a backup succeeds, and names the gap", func() bool {
		exit, _, errs := command(t, "admin", "--dir", n1.Dir, "backup")
		return exit == cli.Done && strings.Contains(errs, "This backup may lack messages.") && strings.Contains(errs, "only n3 may have")
	})

	n4 := joiner(t, n1, "n4", "--non-voter")
	n4.Metrics = ports.FreeAddr(t)
	var out *rig.Output
	for restart := range 2 {
		var stop func() error
		out, stop = start(t, n4)
		rig.Eventually(t, time.Minute, "n4 waits for its archive", func() bool { return probeOf(n4) == "starting: it is copying the archive from the other nodes\n" })
		if restart == 0 {
			must(t, stop())
		}
	}
	adminOf(t, n1, "node", "remove", "n3", "--accept-loss")
	out.Await(t, "n4 is ready")
	wantIn(t, awaitArchive(t, n4, 20), mayBeMissing)
}

// probeOf returns the answer of /readyz, or nothing.
func probeOf(c Config) string {
	answer, err := http.Get("http://" + c.Metrics + "/readyz")
	if err != nil {
		return ""
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body)
	return string(text)
}
