package app

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/config"
	"moniker/test/support/dirtree"
	"moniker/test/support/long"
)

// stoppedNodeWithSnapshot returns a stopped single server with an allowlist, whose log has these messages after its
// snapshot.
func stoppedNodeWithSnapshot(t *testing.T, messages ...string) config.Config {
	t.Helper()
	c, stop := startNodeWithMessages(t)
	mustRunAdmin(t, c, "allow", "add", fingerprintOf("alice"))
	mustRunAdmin(t, c, "setting", "set", "allowlist", "1")
	must(t, stop())
	recoverFromCopy(t, c) // the quickest way to a snapshot
	_, stop = startAndWait(t, c)
	mustRunAdmin(t, c, "setting", "set", "allowlist", "1") // resumes logins
	for _, text := range messages {
		runOverSSH(t, c, "alice", "send lobby "+text, "")
	}
	must(t, stop())
	return c
}

func TestErrorOfDamagedSingleServerLeadsToItsHistory(t *testing.T) {
	long.Only(t, "it starts a node several times")
	t.Parallel()
	c := stoppedNodeWithSnapshot(t, "before the damage", "struck by the damage")
	intact, err := os.ReadFile(filepath.Join(c.Dir, "raft.db"))
	must(t, err)

	for name, damage := range map[string]struct {
		file     []byte
		erases   string
		messages int
	}{
		"flipped bit": {bytes.ReplaceAll(intact, []byte("struck"), []byte("Struck")), "1 message", 51},
		"empty file":  {nil, "2 messages", 50},
	} {
		t.Run(name, func(t *testing.T) {
			damaged := c
			damaged.Dir = filepath.Join(t.TempDir(), "copy")
			must(t, os.CopyFS(damaged.Dir, os.DirFS(c.Dir)))
			must(t, os.WriteFile(filepath.Join(damaged.Dir, "raft.db"), damage.file, 0o600))
			_, _, refusal := runMoniker(t, "serve", "--dir", damaged.Dir)
			advised := strings.Fields(regexp.MustCompile("recover .*").FindString(refusal))

			_, preview, _ := runMoniker(t, advised...)
			wantContains(t, preview, " UTC is given up.", "This erases "+damage.erases, "copy the data directory", "later removals of keys", "Type yes")
			_, output, _ := runMoniker(t, append(advised, "--yes")...)
			kept := filepath.Join(damaged.Dir, "damaged-"+clusterID(t, c))
			wantContains(t, output, "The damaged files are in "+kept, "Logins are suspended after a restore")

			startAndWait(t, damaged)
			awaitArchive(t, damaged, damage.messages)
			if file, err := os.ReadFile(filepath.Join(kept, "raft.db")); err != nil || bytes.Count(file, []byte("Struck")) != bytes.Count(damage.file, []byte("Struck")) {
				t.Errorf("the damaged file was not kept: %v", err)
			}
		})
	}
}

func TestRecoverChangesNothingWithoutConsent(t *testing.T) {
	t.Parallel()
	c := stoppedNodeWithSnapshot(t, "struck by the damage")
	path := filepath.Join(c.Dir, "raft.db")
	intact, err := os.ReadFile(path)
	must(t, err)
	for name, file := range map[string][]byte{"intact": intact, "damaged": bytes.ReplaceAll(intact, []byte("struck"), []byte("Struck"))} {
		must(t, os.WriteFile(path, file, 0o600))
		before := dirtree.Read(t, c.Dir)
		_, preview, errs := runMoniker(t, "recover", "--dir", c.Dir, "--from-copy")
		wantContains(t, preview+errs, "Type yes", "nothing was changed")
		if !maps.Equal(dirtree.Read(t, c.Dir), before) {
			t.Errorf("the %s directory has changed", name)
		}
	}
}

func TestRecoverRefusesDamagedLogWithoutSnapshot(t *testing.T) {
	t.Parallel()
	c := newBootstrapConfig(t, "n1")
	_, stop := startAndWait(t, c)
	must(t, stop())
	must(t, os.Truncate(filepath.Join(c.Dir, "raft.db"), 0))
	exit, _, errs := runMoniker(t, "recover", "--dir", c.Dir, "--yes")
	if exit == cli.Done {
		t.Error("it has recovered from nothing")
	}
	wantContains(t, errs, "raft.db has lost its data", "no readable snapshot", "moniker restore")
}

func TestRecoverReplacesDamagedKeysOfSingleServer(t *testing.T) {
	t.Parallel()
	c := newBootstrapConfig(t, "n1")
	_, stop := startAndWait(t, c)
	mustRunAdmin(t, c, "motd", "set", "before the damage")
	must(t, stop())
	for _, file := range []string{"node.key", "node.crt", "ca.key", "ca.crt", "joined_members.json"} {
		must(t, os.WriteFile(filepath.Join(c.Dir, file), nil, 0o600))
	}
	_, _, refusal := runMoniker(t, "serve", "--dir", c.Dir)
	wantContains(t, refusal, "node.key is damaged", "moniker recover --dir DIR")
	_, advice, _ := runMoniker(t, "recover", "--dir", c.Dir)
	wantContains(t, advice, "If it reports a damaged key file", " --from-copy\n")
	recoverFromCopy(t, c)
	startAndWait(t, c)
	wantContains(t, mustRunAdmin(t, c, "motd", "show"), "before the damage")
}
