package compat

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"moniker/cmd/moniker/backup"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/wire"
	"moniker/test/chaos/autopsy"
	"moniker/test/support/rig"
)

// erasedWord is a word that appears only in those recorded messages that were later erased, deleted or edited at
// feature level 3.
const erasedWord = "shredded"

// TestRecordedArchivesAreComplete reads the archives of the recorded nodes and of the backup without starting a node.
// Each archive must contain the rows and erasures that were recorded for the release.
func TestRecordedArchivesAreComplete(t *testing.T) {
	t.Parallel()
	forEachRelease(t, releasesSince("0.3.0"), func(t *testing.T, r release) {
		found := map[string]archival.Batch{"backup": readBackupArchive(t, r.dataPath("backup"))}
		for _, name := range []string{"n1", "n2", "n3"} {
			dir := t.TempDir()
			unpackDataDir(t, r.dataPath(name+".tar.gz"), dir)
			found[name] = readNodeArchive(t, dir)
		}
		want := readListing(t, r.dataPath("archive.txt"))
		for name, all := range found {
			if got := summarizeArchive(t, all); !maps.Equal(got, want) {
				t.Errorf("%s has\n%s\nwant\n%s", name, got.format(), want.format())
			}
		}
	})
}

func readBackupArchive(t *testing.T, path string) (all archival.Batch) {
	t.Helper()
	file, err := os.Open(path)
	must(t, err)
	defer file.Close()
	_, err = backup.ReadAll(file, func(b archival.Batch) error {
		all.Add(b)
		return nil
	})
	must(t, err)
	return all
}

func readNodeArchive(t *testing.T, dir string) (all archival.Batch) {
	t.Helper()
	db := openArchive(t, dir)
	defer db.Close()
	end := archival.End(db.Coverage().Through)
	var after id.Event
	for end.After(after) {
		b, reached, err := db.Changes(t.Context(), after, end, 1<<20)
		must(t, err)
		all.Add(b)
		after = reached
	}
	return all
}

// summarizeArchive lists the erasures of an archive, and the number and checksum of the rows of each place. It fails
// the test for a row with erased text.
func summarizeArchive(t *testing.T, all archival.Batch) listing {
	t.Helper()
	l := listing{}
	for _, e := range all.Erasures {
		l[fmt.Sprintf("erasure %v in %q of %q", e.Version, e.Place, e.Who)] = fmt.Sprintf("after %v through %v", e.After, e.Through)
	}
	slices.SortFunc(all.Rows, func(a, b archival.Row) int { return a.ID.Compare(b.ID) })
	rows, encoded := map[string]int{}, map[string][]byte{}
	for _, row := range all.Rows {
		if strings.Contains(row.Text, erasedWord) {
			t.Errorf("erased text is back: %+v", row)
		}
		e := wire.NewEncoder(encoded[row.Place])
		row.Serialize(e.Coder())
		encoded[row.Place] = e.Bytes()
		rows[row.Place]++
	}
	for place, n := range rows {
		l[fmt.Sprintf("rows in %q", place)] = fmt.Sprintf("%d, checksum %.8x", n, sha256.Sum256(encoded[place]))
	}
	return l
}

// recordedQuery is an `ssh HOST` command that reads the archive, with the messages that a release returned for it.
type recordedQuery struct {
	User     string `json:"user"`
	Command  string `json:"command"`
	Messages []any  `json:"messages"`
}

// run executes the query on n and returns the resulting messages.
func (q recordedQuery) run(t *testing.T, n *node) (messages []any) {
	t.Helper()
	for line := range strings.Lines(clusterDriver{t, n}.mustExec(q.User, q.Command).Out) {
		var event map[string]any
		must(t, json.Unmarshal([]byte(line), &event))
		if event["event"] != "skipped" {
			messages = append(messages, event)
		}
	}
	return messages
}

// checkRecordedHistory checks that n serves the complete recorded history and no erased text.
func checkRecordedHistory(t *testing.T, rel release, n *node) {
	t.Helper()
	data, err := os.ReadFile(rel.dataPath("reads.json"))
	must(t, err)
	var reads []recordedQuery
	must(t, json.Unmarshal(data, &reads))
	for _, c := range reads {
		if now := c.run(t, n); !isJSONSuperset("", c.Messages, now) {
			t.Errorf("%s: %s answered\n%v\nand answers\n%v", n.Name, c.Command, c.Messages, now)
		}
	}
	r := clusterDriver{t, n}
	for place, lines := range map[string]int{"attic": atticLines, "@pete": directLines} {
		if all := r.mustExec("olga", "history --raw "+place).Out; !strings.HasSuffix(all, fillerText(lines)) {
			t.Errorf("%s: the history of %s has %d lines, and does not end with the %d numbered ones", n.Name, place, strings.Count(all, "\n"), lines)
		}
	}
	if found := (recordedQuery{User: "olga", Command: "search --json " + erasedWord}).run(t, n); len(found) > 0 {
		t.Errorf("%s: erased text is back: %v", n.Name, found)
	}
}

// awaitScrubbed waits until no file in the data directory of a running node contains text.
func awaitScrubbed(t *testing.T, n *node, text string) {
	t.Helper()
	rig.Eventually(t, waitTimeout, n.Name+" removes erased text from its files", func() bool {
		found, err := autopsy.FindWords(n.Dir, text)
		return err == nil && len(found) == 0
	})
}

// joinBySecret adds a node to the recorded cluster using the shared secret, and waits until the node has copied the
// archive.
func joinBySecret(t *testing.T, program string, members []*node) *node {
	t.Helper()
	n := newNode(t, t.TempDir(), "n4")
	n.env = members[0].env
	n.start(t, program, "--peers", peersFlagValue(members)+","+n.Peer)
	n.AwaitReady(t)
	return n
}

// peersFlagValue returns the value of --peers that lists the given nodes.
func peersFlagValue(nodes []*node) string {
	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, n.Peer)
	}
	return strings.Join(addrs, ",")
}
