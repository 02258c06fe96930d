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
	"moniker/test/rig"
)

// erasedWord is in the recorded messages that were erased, deleted or edited at level 3, and in no others.
const erasedWord = "shredded"

// TestRecordedArchivesOpenWhole reads the archives of the recorded nodes and of the backup without a node.
// Each has the rows and erasures that it had for the release.
func TestRecordedArchivesOpenWhole(t *testing.T) {
	t.Parallel()
	each(t, since("0.3.0"), func(t *testing.T, r release) {
		found := map[string]archival.Batch{"backup": archiveOfBackup(t, r.data("backup"))}
		for _, name := range []string{"n1", "n2", "n3"} {
			dir := t.TempDir()
			unpack(t, r.data(name+".tar.gz"), dir)
			found[name] = archiveOfNode(t, dir)
		}
		want := readList(t, r.data("archive.txt"))
		for name, all := range found {
			if got := summarize(t, all); !maps.Equal(got, want) {
				t.Errorf("%s has\n%s\nwant\n%s", name, got.format(), want.format())
			}
		}
	})
}

func archiveOfBackup(t *testing.T, path string) (all archival.Batch) {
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

func archiveOfNode(t *testing.T, dir string) (all archival.Batch) {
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

// summarize lists the erasures of an archive, and the number and checksum of the rows of each place. It fails
// the test for a row with erased text.
func summarize(t *testing.T, all archival.Batch) list {
	t.Helper()
	l := list{}
	for _, e := range all.Erasures {
		l[fmt.Sprintf("erasure %v in %q of %q", e.Version, e.Place, e.Who)] = fmt.Sprintf("after %v through %v", e.After, e.Through)
	}
	slices.SortFunc(all.Rows, func(a, b archival.Row) int { return a.ID.Compare(b.ID) })
	rows, coded := map[string]int{}, map[string][]byte{}
	for _, row := range all.Rows {
		if strings.Contains(row.Text, erasedWord) {
			t.Errorf("erased text is back: %+v", row)
		}
		e := wire.NewEncoder(coded[row.Place])
		row.Code(e.Coder())
		coded[row.Place] = e.Bytes()
		rows[row.Place]++
	}
	for place, n := range rows {
		l[fmt.Sprintf("rows in %q", place)] = fmt.Sprintf("%d, checksum %.8x", n, sha256.Sum256(coded[place]))
	}
	return l
}

// read is a command of `ssh HOST` that reads the archive, with the messages that a release answered.
type read struct {
	User     string `json:"user"`
	Command  string `json:"command"`
	Messages []any  `json:"messages"`
}

// ask returns the messages that a node answers.
func (c read) ask(t *testing.T, n *node) (messages []any) {
	t.Helper()
	for line := range strings.Lines(recorder{t, n}.runs(c.User, c.Command).Out) {
		var event map[string]any
		must(t, json.Unmarshal([]byte(line), &event))
		if event["event"] != "skipped" {
			messages = append(messages, event)
		}
	}
	return messages
}

// findWhatWasArchived checks that a node shows the recorded history whole, and no erased text.
func findWhatWasArchived(t *testing.T, of release, n *node) {
	t.Helper()
	data, err := os.ReadFile(of.data("reads.json"))
	must(t, err)
	var reads []read
	must(t, json.Unmarshal(data, &reads))
	for _, c := range reads {
		if now := c.ask(t, n); !keeps("", c.Messages, now) {
			t.Errorf("%s: %s answered\n%v\nand answers\n%v", n.name, c.Command, c.Messages, now)
		}
	}
	r := recorder{t, n}
	for place, lines := range map[string]int{"attic": atticLines, "@pete": privateLines} {
		if all := r.runs("olga", "history --raw "+place).Out; !strings.HasSuffix(all, filler(lines)) {
			t.Errorf("%s: the history of %s has %d lines, and does not end with the %d numbered ones", n.name, place, strings.Count(all, "\n"), lines)
		}
	}
	if found := (read{User: "olga", Command: "search --json " + erasedWord}).ask(t, n); len(found) > 0 {
		t.Errorf("%s: erased text is back: %v", n.name, found)
	}
}

// awaitScrubbed waits until no file of a running node has a text.
func awaitScrubbed(t *testing.T, n *node, text string) {
	t.Helper()
	rig.Eventually(t, deadline, n.name+" removes erased text from its files", func() bool {
		found, err := autopsy.FindWords(n.dir, text)
		return err == nil && len(found) == 0
	})
}

// joinBySecret adds a node to the recorded ones, and waits until it has copied the archive.
func joinBySecret(t *testing.T, program string, members []*node) *node {
	t.Helper()
	n := newNode(t, t.TempDir(), "n4")
	n.env = members[0].env
	n.start(t, program, "--peers", peers(members)+","+n.peer)
	n.admits(t)
	return n
}

// peers returns the value of --peers for some nodes.
func peers(nodes []*node) string {
	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, n.peer)
	}
	return strings.Join(addrs, ",")
}
