package app

import (
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/cluster/store"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/datadir"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
	"moniker/transport"
)

// startTwoNodeCluster starts a cluster of two voters and returns their configurations.
func startTwoNodeCluster(t *testing.T) (n1, n2 config.Config, stop func()) {
	t.Helper()
	dir := t.TempDir()
	n1 = config.Config{Dir: filepath.Join(dir, "n1"), Name: "n1", SSH: ports.FreeAddr(t), Peer: ports.FreeAddr(t), Init: true}
	first, stopFirst := startNode(t, n1)
	first.Await(t, "n1 is ready: ssh -p ")
	n2 = newJoinConfig(t, n1, "n2")
	second, stopSecond := startNode(t, n2)
	second.Await(t, "n2 is ready: ssh -p ")
	mustRunAdmin(t, n1, "motd", "set", "before", "the", "loss")
	rig.Eventually(t, time.Minute, "n2 votes", func() bool {
		return strings.Contains(mustRunAdmin(t, n1, "status"), "2 of 2 voters up")
	})
	return n1, n2, func() {
		if err := errors.Join(stopSecond(), stopFirst()); err != nil {
			t.Fatal(err)
		}
	}
}

// newJoinConfig creates a join token on the given member, and returns the configuration of a new node that joins with
// this token.
func newJoinConfig(t *testing.T, member config.Config, name string, options ...string) config.Config {
	t.Helper()
	token := mustRunAdmin(t, member, append([]string{"token", "create"}, options...)...)
	read, err := config.NewTokenLoader("", token, nil)
	if err != nil {
		t.Fatal(err)
	}
	return config.Config{
		Dir: filepath.Join(t.TempDir(), name), Name: name, SSH: ports.FreeAddr(t), Peer: ports.FreeAddr(t), Join: member.Peer, Token: read,
	}
}

// runWithLeader runs a command line, and repeats it while no leader answers and nothing was changed. A busy machine can
// stall for longer than a command waits for a leader.
func runWithLeader(t *testing.T, args ...string) (exit int, out, errs string) {
	t.Helper()
	rig.WaitUntil(time.Minute, func() bool {
		exit, out, errs = runMoniker(t, args...)
		return exit != cli.NoLeader || !strings.Contains(errs, "Nothing was changed")
	})
	return exit, out, errs
}

// mustRunAdmin runs an admin command on a node and returns its standard output. It retries while there is no leader,
// and fails the test on any other error.
func mustRunAdmin(t *testing.T, c config.Config, args ...string) string {
	t.Helper()
	exit, out, errs := runWithLeader(t, append([]string{"admin", "--dir", c.Dir}, args...)...)
	if exit != 0 {
		t.Fatalf("admin %v: exit status %d: %s", args, exit, errs)
	}
	return out
}

func TestRestoreRejectsInvalidBackupOrDataDir(t *testing.T) {
	t.Parallel()
	n1, _, stop := startTwoNodeCluster(t)
	valid := mustRunAdmin(t, n1, "backup")
	stop()
	dir := t.TempDir()
	write := func(name, data string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	damaged := []byte(valid)
	damaged[len(damaged)-1] ^= 1
	good, fresh := write("good", valid), filepath.Join(dir, "fresh")
	for _, c := range []struct {
		name, dir, from string
		exit            int
		says            string
	}{
		{"no file", fresh, filepath.Join(dir, "none"), 1, "none: no such file or directory.\n"},
		{"half a file", fresh, write("half", valid[:len(valid)/2]), 1, "it ends in the middle"},
		{"a damaged file", fresh, write("bad", string(damaged)), 1, "it is damaged"},
		{"another file", fresh, write("text", "hello\n"), 1, "it is not a backup of moniker.\n  Nothing was changed.\n"},
		{"a newer file", fresh, write("new", strings.Replace(valid, "\n\x02", "\n\x03", 1)), 1, "it was created by a newer release"},
		{"a data directory with a node", n1.Dir, good, 1, "n1 is not empty.\n"},
		{"no --from", fresh, "", 2, "the value of --from is empty.\n"},
		{"no data directory", "", good, 2, "the value of --dir is empty.\n"},
	} {
		exit, out, errs := runMoniker(t, "restore", "--dir", c.dir, "--from", c.from, "--name", "n1", "--ssh", "127.0.0.1:1", "--peer", "127.0.0.1:2")
		if exit != c.exit || !strings.Contains(errs, c.says) || out != "" {
			t.Errorf("%s: exit status %d, %s%s", c.name, exit, out, errs)
		}
		if _, err := os.Stat(fresh); err == nil {
			t.Fatalf("%s: it left a data directory", c.name)
		}
	}
	wantUsageError(t, "--from is missing.\n", "restore", "--dir", fresh)
	wantUsageError(t, "--dir is missing.\n", "restore", "--from", good)
}

func TestBackupWrittenToStdoutCanBeRestoredFromStdin(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n1 := config.Config{Dir: filepath.Join(dir, "n1"), Name: "n1", SSH: ports.FreeAddr(t), Peer: ports.FreeAddr(t), Init: true}
	first, _ := startNode(t, n1)
	first.Await(t, "n1 is ready")
	file, err := os.Create(filepath.Join(dir, "backup"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	// stdout and stderr share one file, as with 2>&1
	if exit := Main(t.Context(), []string{"admin", "--dir", n1.Dir, "backup"}, cmdio.Streams{Out: file, Err: file}); exit != 0 {
		t.Fatalf("exit status %d", exit)
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		t.Fatal(err)
	}
	out := new(rig.Output)
	line := []string{"restore", "--dir", filepath.Join(dir, "n2"), "--from", "-", "--name", "n2", "--ssh", "127.0.0.1:1", "--peer", "127.0.0.1:2"}
	if exit := Main(t.Context(), line, cmdio.Streams{In: file, Out: out, Err: out}); exit != 0 || !strings.Contains(out.String(), "Restored the backup that n1 created") {
		t.Errorf("exit status %d: %s", exit, out)
	}
}

// A node that joined a cluster but stopped before it received any state has nothing to recover.
func TestNodeWithoutDataIsNotRecovered(t *testing.T) {
	f, err := datadir.Open(filepath.Join(t.TempDir(), "n3"), datadir.Node)
	if err != nil {
		t.Fatal(err)
	}
	key, err := transport.NewNodeKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	r, keys, err := datadir.GenerateClusterKeys(datadir.Record{Name: "n3", SSH: "127.0.0.1:1", Peer: "127.0.0.1:2", Node: key.ID(), Initialised: true},
		datadir.Keys{Node: key})
	if err != nil {
		t.Fatal(err)
	}
	disk, err := store.Open(f.Dir(), r.Cluster+"/"+r.Node, true, hclog.NewNullLogger())
	if err = errors.Join(err, disk.Close(), f.SetKeys(keys), f.SetRecord(r), f.Close()); err != nil {
		t.Fatal(err)
	}
	exit, out, errs := runMoniker(t, "recover", "--dir", f.Dir(), "--yes")
	if exit != cli.Failed || out != "" || !strings.HasPrefix(errs, "moniker: n3 has no data of the cluster yet.\n") {
		t.Errorf("exit status %d, %s%s", exit, out, errs)
	}
}

func TestHelpOfRecoverCommandExplainsWhichNodeToChoose(t *testing.T) {
	_, help, _ := runMoniker(t, "recover", "--help")
	wantContains(t, strings.ReplaceAll(help, "\n", " "), "the highest term, and among those the highest entry")
}

// restoreBackup restores a backup into a new data directory. It returns the new node's configuration and the output
// of `moniker restore`.
func restoreBackup(t *testing.T, data string) (config.Config, string) {
	t.Helper()
	c, file := newBootstrapConfig(t, "n5"), filepath.Join(t.TempDir(), "backup")
	if err := os.WriteFile(file, []byte(data), 0o600); err != nil {
		t.Fatal(err)
	}
	exit, out, errs := runMoniker(t, "restore", "--dir", c.Dir, "--from", file, "--name", c.Name, "--ssh", c.SSH, "--peer", c.Peer)
	if exit != cli.Done {
		t.Fatalf("exit status %d: %s", exit, errs)
	}
	return c, out
}

func TestBackupPreservesHostKeysAtEachRotationStep(t *testing.T) {
	t.Parallel()
	n1 := newBootstrapConfig(t, "n1")
	startAndWait(t, n1)
	keysOf := func(c config.Config) string {
		table, _, _ := strings.Cut(mustRunAdmin(t, c, "hostkey", "show"), "\n\n")
		return table
	}
	for _, step := range [][]string{{"hostkey", "rotate"}, {"hostkey", "rotate", "--finish"}} {
		mustRunAdmin(t, n1, step...)
		want := keysOf(n1)
		c, output := restoreBackup(t, mustRunAdmin(t, n1, "backup"))
		wantContains(t, output, append(regexp.MustCompile(`SHA256:\S+`).FindAllString(want, -1), "A rotation that the backup does not have is lost.")...)
		startAndWait(t, c)
		if got := keysOf(c); got != want {
			t.Fatalf("after %v the restored cluster has\n%swant\n%s", step, got, want)
		}
		more := newJoinConfig(t, c, "n6", "--non-voter")
		startAndWait(t, more)
		rig.Eventually(t, time.Minute, "a node that joins has the keys", func() bool { return keysOf(more) == want })
	}
}

func TestRecoveryFromCopiedDataDirChangesClusterIDButNotHostKeys(t *testing.T) {
	t.Parallel()
	c := newBootstrapConfig(t, "n1")
	_, stop := startAndWait(t, c)
	mustRunAdmin(t, c, "hostkey", "rotate")
	keys, oldID := mustRunAdmin(t, c, "hostkey", "show"), clusterID(t, c)
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	exit, out, errs := runMoniker(t, "recover", "--dir", c.Dir, "--from-copy", "--yes")
	if exit != cli.Done || clusterID(t, c) == oldID {
		t.Fatalf("exit status %d: %s%s", exit, out, errs)
	}
	wantContains(t, out, "later removals of keys", "Logins are suspended after a restore")
	wantContains(t, out, regexp.MustCompile(`SHA256:\S+`).FindAllString(keys, -1)...)
	startAndWait(t, c)
	if mustRunAdmin(t, c, "hostkey", "show") != keys {
		t.Error("the host keys have changed")
	}
}

func TestErrorForCorruptNodeConfigSuggestsRejoining(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, datadir.RecordFile), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	var output strings.Builder
	cli.Print(&output, serveUntilError(t, config.Config{Dir: dir, Peers: "127.0.0.1:1", SecretText: rand.Text() + rand.Text()}))
	wantContains(t, output.String(), "node.json is damaged", "With --peers it then replaces itself.")
}
