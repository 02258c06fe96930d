package compat

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/admin"
	"moniker/fsm"
	"moniker/sshfront"
	"moniker/test/chaos/autopsy"
)

// recordedOutputs holds the output of admin commands for a release's recorded data.
type recordedOutputs struct {
	Index   uint64                     `json:"index"`  // index of the last applied log entry
	Digest  string                     `json:"digest"` // digest of the state, or empty for 0.1.0
	Answers map[string]json.RawMessage `json:"answers"`
}

func TestReleaseFixturesAreUnchanged(t *testing.T) {
	found, err := filepath.Glob(filepath.Join("testdata", "*", "data"))
	if err != nil || len(found) != len(releases()) {
		t.Errorf("%d releases have data, and %d a checksum: %v", len(found), len(releases()), err)
	}
	for _, r := range releases() {
		files, err := filepath.Glob(r.dataPath("*"))
		must(t, err)
		all := sha256.New()
		for _, file := range files {
			data, err := os.ReadFile(file)
			must(t, err)
			fmt.Fprintf(all, "%s %x\n", filepath.Base(file), sha256.Sum256(data))
		}
		if got := hex.EncodeToString(all.Sum(nil)); got != r.checksum {
			t.Errorf("%s: the checksum of its data is %s, not %s: put the files back", r.name, got, r.checksum)
		}
	}
}

// TestRecordedDataGivesSameAdminOutput replays the snapshot and the log of each recorded node, and compares the
// output of the admin commands with the recorded output.
func TestRecordedDataGivesSameAdminOutput(t *testing.T) {
	if *recordAs == "" {
		t.Parallel()
	} else {
		recordData(t, releaseNamed(*recordAs))
	}
	for _, r := range releases() {
		recorded := readRecordedOutputs(t, r.dataPath("answers.json"))
		for _, name := range []string{"n1", "n2", "n3"} {
			t.Run(r.name+" "+name, func(t *testing.T) {
				node := t.TempDir()
				unpackDataDir(t, r.dataPath(name+".tar.gz"), node)
				state, err := autopsy.Replay(node, recorded.Index)
				must(t, err)
				if state.Level() != r.level {
					t.Errorf("the state is at level %d, not %d", state.Level(), r.level)
				}
				checkRecordedOutputs(t, state, recorded)
			})
		}
	}
}

func readRecordedOutputs(t *testing.T, path string) (recorded recordedOutputs) {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	must(t, json.Unmarshal(data, &recorded))
	return recorded
}

// checkRecordedOutputs checks the invariants of state, and compares its digest and its admin output with the
// recording.
func checkRecordedOutputs(t *testing.T, state *fsm.State, recorded recordedOutputs) {
	t.Helper()
	if err := state.Invariants(); err != nil {
		t.Error(err)
	}
	if digest := fmt.Sprintf("%x", state.Digest()); recorded.Digest != "" && digest != recorded.Digest {
		t.Errorf("the digest of the state was %s and is %s", recorded.Digest, digest)
	}
	for command, before := range recorded.Answers {
		if now := runAdminOnState(t, state, command); !isJSONSuperset(command, parseJSON(t, before), parseJSON(t, now)) {
			t.Errorf("admin %s answered\n%sand answers\n%s", command, before, now)
		}
	}
}

func parseJSON(t *testing.T, data []byte) any {
	t.Helper()
	values := json.NewDecoder(bytes.NewReader(data))
	values.UseNumber()
	var v any
	if err := values.Decode(&v); err != nil {
		t.Fatalf("%v: %s", err, data)
	}
	return v
}

// isJSONSuperset reports whether the current JSON value contains everything in the recorded value. New fields and new
// settings are allowed, and the help text of a setting may change.
func isJSONSuperset(command string, before, now any) bool {
	switch before := before.(type) {
	case map[string]any:
		now, ok := now.(map[string]any)
		for name, value := range before {
			if name != "help" && !isJSONSuperset(command, value, now[name]) {
				return false
			}
		}
		return ok
	case []any:
		now, ok := now.([]any)
		if command == "setting list" {
			now = slices.DeleteFunc(slices.Clone(now), func(v any) bool {
				return !slices.ContainsFunc(before, func(b any) bool { return isJSONSuperset(command, b, v) })
			})
		}
		if !ok || len(now) != len(before) {
			return false
		}
		for i := range before {
			if !isJSONSuperset(command, before[i], now[i]) {
				return false
			}
		}
		return true
	}
	return reflect.DeepEqual(before, now)
}

// runAdminOnState runs an admin command directly against state and returns the JSON output.
func runAdminOnState(t *testing.T, state *fsm.State, command string) []byte {
	t.Helper()
	commands := admin.New(stubAdminNode{state: state}, emptyCluster{}, admin.Config{
		Self: "n1", Age: func() time.Duration { return 0 }, Feed: struct{ admin.Feed }{}, Backup: func(io.Writer) error { return nil },
	})
	var out, errs bytes.Buffer
	exit := commands.RunLocal(context.Background(), sshfront.AdminRequest{
		Args: append(strings.Fields(command), "-o", "json"), Stdout: &out, Stderr: &errs,
	}, nil)
	if exit != 0 {
		t.Fatalf("admin %s: exit status %d: %s", command, exit, &errs)
	}
	return out.Bytes()
}

// stubAdminNode is a stub admin.Node that supports only reading its state.
type stubAdminNode struct {
	admin.Node
	state *fsm.State
}

func (s stubAdminNode) View(read func(*fsm.State)) { read(s.state) }

func (stubAdminNode) Read(context.Context) error { return nil }

// emptyCluster is a stub admin.Cluster whose status lists no nodes.
type emptyCluster struct{ admin.Cluster }

func (emptyCluster) Status(context.Context) cluster.Status { return cluster.Status{} }

func TestJSONComparisonToleratesOnlyAddedFieldsAndSettings(t *testing.T) {
	for _, c := range []struct {
		command, before, now string
		ok                   bool
	}{
		{"nick show alice", `{"token":"1"}`, `{"token":"1","new":[]}`, true},
		{"nick show alice", `{"token":"1"}`, `{"token":"2"}`, false},
		{"nick show alice", `{"token":"1"}`, `{}`, false},
		{"nick list", `[{"nick":"a"}]`, `[{"nick":"a"},{"nick":"b"}]`, false},
		{"nick list", `[{"nick":"a"},{"nick":"b"}]`, `[{"nick":"b"},{"nick":"a"}]`, false},
		{"setting list", `[{"name":"a","help":"x"}]`, `[{"name":"b"},{"name":"a","help":"y"}]`, true},
		{"setting list", `[{"name":"a","value":"1"}]`, `[{"name":"a","value":"2"}]`, false},
	} {
		if isJSONSuperset(c.command, parseJSON(t, []byte(c.before)), parseJSON(t, []byte(c.now))) != c.ok {
			t.Errorf("%s: from %s to %s: want %t", c.command, c.before, c.now, c.ok)
		}
	}
}
