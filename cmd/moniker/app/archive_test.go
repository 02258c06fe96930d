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

	"github.com/hashicorp/go-hclog"

	"moniker/cluster"
	"moniker/cluster/archive"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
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
		return strings.Contains(status, fmt.Sprintf("\narchive %d messages, ", messages)) && !strings.Contains(status, "being filled")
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

const mayBeMissing = " may be missing, because no node had them.\n"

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
	if said := recovered(t, damaged); !strings.HasPrefix(said, "The archive of n5 lacks messages ") || !strings.Contains(said, "may come back") {
		t.Errorf("recover says:\n%s", said)
	}
	for _, c := range []Config{partial, damaged} {
		ready(t, c)
		wantIn(t, awaitArchive(t, c, 20), mayBeMissing)
	}
	adminOf(t, partial, "setting", "set", "retention.age", "1y")
	_, said = restored(t, adminOf(t, partial, "backup"))
	wantIn(t, said, "had lost messages before", "setting set retention.age 365d")

	rotten, _ := restored(t, adminOf(t, first, "backup"))
	file := filepath.Join(rotten.Dir, archive.File)
	data, err := os.ReadFile(file)
	must(t, err)
	must(t, os.WriteFile(file, []byte(strings.ReplaceAll(string(data), "a line", "a lane")), 0o600))
	wantIn(t, recovered(t, rotten), "The archive of n5 is damaged.", "even if its term is lower")
}

func TestSequelIsAddedOnceAfterACrash(t *testing.T) {
	f, err := folder.Open(t.TempDir(), folder.Node)
	must(t, err)
	defer f.Close()
	at := id.Event{Index: 7}
	q := cluster.Sequel{Entries: archival.Range{Through: 9}}
	q.Rows = []archival.Row{{Place: "#lobby", Version: at, Message: history.Message{ID: at, Text: "hello"}}}
	for _, through := range []id.Index{9, 12} { // the second time, the file has outlived its removal
		must(t, writeSequel(f, q))
		db, err := openArchive(f, folder.Record{Cluster: "c", Node: "n"}, hclog.NewNullLogger())
		must(t, err)
		if _, err := os.Stat(f.Path(sequelFile)); err == nil || db.Size().Messages != 1 || db.Coverage().Through != through {
			t.Errorf("the archive has %+v and %+v, and the file %v", db.Size(), db.Coverage(), err)
		}
		must(t, errors.Join(db.Write(archival.Batch{}, archival.Coverage{Through: 12}), db.Close()))
	}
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
	for line, want := range map[string]string{"node remove n3": "n3 may have messages that no other running node has", "backup": "the archive of n5 is being filled"} {
		exit, out, errs := command(t, append([]string{"admin", "--dir", n1.Dir}, strings.Fields(line)...)...)
		if exit != cli.Failed || out != "" || !strings.Contains(errs, want) {
			t.Errorf("%s: exit status %d, %q, %s", line, exit, out, errs)
		}
	}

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
