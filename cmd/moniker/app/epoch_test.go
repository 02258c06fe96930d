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
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/nodekeys"
	"moniker/test/ports"
	"moniker/test/rig"
	"moniker/transport"
)

// pair starts a cluster of two voters and returns their configurations.
func pair(t *testing.T) (n1, n2 Config, stop func()) {
	t.Helper()
	dir := t.TempDir()
	n1 = Config{Dir: filepath.Join(dir, "n1"), Name: "n1", SSH: ports.FreeAddr(t), Peer: ports.FreeAddr(t), Init: true}
	first, stopFirst := start(t, n1)
	first.Await(t, "n1 is ready: ssh -p ")
	n2 = joiner(t, n1, "n2")
	second, stopSecond := start(t, n2)
	second.Await(t, "n2 is ready: ssh -p ")
	adminOf(t, n1, "motd", "set", "before", "the", "loss")
	rig.Eventually(t, time.Minute, "n2 votes", func() bool {
		return strings.Contains(adminOf(t, n1, "status"), "2 of 2 voters up")
	})
	return n1, n2, func() {
		if err := errors.Join(stopSecond(), stopFirst()); err != nil {
			t.Fatal(err)
		}
	}
}

// joiner returns the configuration of a new node with a token of an existing one.
func joiner(t *testing.T, member Config, name string, options ...string) Config {
	t.Helper()
	token := adminOf(t, member, append([]string{"token", "create"}, options...)...)
	read, err := Token("", token, nil)
	if err != nil {
		t.Fatal(err)
	}
	return Config{
		Dir: filepath.Join(t.TempDir(), name), Name: name, SSH: ports.FreeAddr(t), Peer: ports.FreeAddr(t), Join: member.Peer, Token: read,
	}
}

// adminOf returns the answer to a command that must succeed.
func adminOf(t *testing.T, c Config, args ...string) string {
	t.Helper()
	var exit int
	var out, errs string
	rig.Holds(time.Minute, func() bool { // a busy machine can stall for longer than the command waits for a leader
		exit, out, errs = command(t, append([]string{"admin", "--dir", c.Dir}, args...)...)
		return exit != cli.NoLeader || !strings.Contains(errs, "Nothing was changed")
	})
	if exit != 0 {
		t.Fatalf("admin %v: exit status %d: %s", args, exit, errs)
	}
	return out
}

func TestRestoreRefusesWhatItCannotUse(t *testing.T) {
	t.Parallel()
	n1, _, stop := pair(t)
	whole := adminOf(t, n1, "backup")
	stop()
	dir := t.TempDir()
	write := func(name, data string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	damaged := []byte(whole)
	damaged[len(damaged)-1] ^= 1
	good, fresh := write("good", whole), filepath.Join(dir, "fresh")
	for _, c := range []struct {
		name, dir, from string
		exit            int
		says            string
	}{
		{"no file", fresh, filepath.Join(dir, "none"), 1, "none: no such file or directory.\n"},
		{"half a file", fresh, write("half", whole[:len(whole)/2]), 1, "it ends in the middle"},
		{"a damaged file", fresh, write("bad", string(damaged)), 1, "it is damaged"},
		{"another file", fresh, write("text", "hello\n"), 1, "it is not a backup of moniker.\n  Nothing was changed.\n"},
		{"a newer file", fresh, write("new", strings.Replace(whole, "\n\x02", "\n\x03", 1)), 1, "it was made by a newer release"},
		{"a folder with a node", n1.Dir, good, 1, "n1 is not empty.\n"},
		{"no --from", fresh, "", 2, "the value of --from is empty.\n"},
		{"no folder", "", good, 2, "the value of --dir is empty.\n"},
	} {
		exit, out, errs := command(t, "restore", "--dir", c.dir, "--from", c.from, "--name", "n1", "--ssh", "127.0.0.1:1", "--peer", "127.0.0.1:2")
		if exit != c.exit || !strings.Contains(errs, c.says) || out != "" {
			t.Errorf("%s: exit status %d, %s%s", c.name, exit, out, errs)
		}
		if _, err := os.Stat(fresh); err == nil {
			t.Fatalf("%s: it left a folder", c.name)
		}
	}
	wantUsage(t, "--from is missing.\n", "restore", "--dir", fresh)
	wantUsage(t, "--dir is missing.\n", "restore", "--from", good)
}

func TestBackupGoesThroughPipes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n1 := Config{Dir: filepath.Join(dir, "n1"), Name: "n1", SSH: ports.FreeAddr(t), Peer: ports.FreeAddr(t), Init: true}
	first, _ := start(t, n1)
	first.Await(t, "n1 is ready")
	file, err := os.Create(filepath.Join(dir, "backup"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if exit := Main(t.Context(), []string{"admin", "--dir", n1.Dir, "backup"}, Streams{Out: file, Err: file}); exit != 0 { // as with 2>&1
		t.Fatalf("exit status %d", exit)
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		t.Fatal(err)
	}
	out := new(rig.Output)
	line := []string{"restore", "--dir", filepath.Join(dir, "n2"), "--from", "-", "--name", "n2", "--ssh", "127.0.0.1:1", "--peer", "127.0.0.1:2"}
	if exit := Main(t.Context(), line, Streams{In: file, Out: out, Err: out}); exit != 0 || !strings.Contains(out.String(), "Restored the backup that n1 made") {
		t.Errorf("exit status %d: %s", exit, out)
	}
}

// A node that joined and stopped before it got the state has nothing to go on with.
func TestNodeWithoutDataIsNotRecovered(t *testing.T) {
	f, err := folder.Open(filepath.Join(t.TempDir(), "n3"), folder.Node)
	if err != nil {
		t.Fatal(err)
	}
	key, err := transport.NewNodeKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	r, keys, err := nodekeys.NewCluster(folder.Record{Name: "n3", SSH: "127.0.0.1:1", Peer: "127.0.0.1:2", Node: key.ID(), Initialised: true}, folder.Keys{Node: key})
	if err != nil {
		t.Fatal(err)
	}
	disk, err := store.Open(f.Dir(), r.Cluster+"/"+r.Node, true, hclog.NewNullLogger())
	if err = errors.Join(err, disk.Close(), f.SetKeys(keys), f.SetRecord(r), f.Close()); err != nil {
		t.Fatal(err)
	}
	exit, out, errs := command(t, "recover", "--dir", f.Dir(), "--yes")
	if exit != cli.Failed || out != "" || !strings.HasPrefix(errs, "moniker: n3 has no data of the cluster yet.\n") {
		t.Errorf("exit status %d, %s%s", exit, out, errs)
	}
}

func TestRecoverHelpSaysWhichNodeToChoose(t *testing.T) {
	_, help, _ := command(t, "recover", "--help")
	wantIn(t, strings.ReplaceAll(help, "\n", " "), "the highest term, and of those the one with the highest entry")
}

// restored returns a new node with a backup, and what restore has printed.
func restored(t *testing.T, data string) (Config, string) {
	t.Helper()
	c, file := founder(t, "n5"), filepath.Join(t.TempDir(), "backup")
	if err := os.WriteFile(file, []byte(data), 0o600); err != nil {
		t.Fatal(err)
	}
	exit, out, errs := command(t, "restore", "--dir", c.Dir, "--from", file, "--name", c.Name, "--ssh", c.SSH, "--peer", c.Peer)
	if exit != cli.Done {
		t.Fatalf("exit status %d: %s", exit, errs)
	}
	return c, out
}

func TestBackupHasTheHostKeysOfItsMoment(t *testing.T) {
	t.Parallel()
	n1 := founder(t, "n1")
	ready(t, n1)
	keysOf := func(c Config) string {
		table, _, _ := strings.Cut(adminOf(t, c, "hostkey", "show"), "\n\n")
		return table
	}
	for _, step := range [][]string{{"hostkey", "rotate"}, {"hostkey", "rotate", "--finish"}} {
		adminOf(t, n1, step...)
		want := keysOf(n1)
		c, said := restored(t, adminOf(t, n1, "backup"))
		wantIn(t, said, append(regexp.MustCompile(`SHA256:\S+`).FindAllString(want, -1), "A rotation that the backup does not have is lost.")...)
		ready(t, c)
		if got := keysOf(c); got != want {
			t.Fatalf("after %v the restored cluster has\n%swant\n%s", step, got, want)
		}
		more := joiner(t, c, "n6", "--non-voter")
		ready(t, more)
		rig.Eventually(t, time.Minute, "a node that joins has the keys", func() bool { return keysOf(more) == want })
	}
}

func TestCopyOfTheOnlyVoterBeginsAnEpochWithItsHostKeys(t *testing.T) {
	t.Parallel()
	c := founder(t, "n1")
	_, stop := ready(t, c)
	adminOf(t, c, "hostkey", "rotate")
	keys, was := adminOf(t, c, "hostkey", "show"), clusterID(t, c)
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	exit, out, errs := command(t, "recover", "--dir", c.Dir, "--from-copy", "--yes")
	if exit != cli.Done || clusterID(t, c) == was {
		t.Fatalf("exit status %d: %s%s", exit, out, errs)
	}
	wantIn(t, out, regexp.MustCompile(`SHA256:\S+`).FindAllString(keys, -1)...)
	ready(t, c)
	if adminOf(t, c, "hostkey", "show") != keys {
		t.Error("the host keys have changed")
	}
}

func TestDamagedFileOfANodeWithPeersGetsTheAdviceToEmptyTheFolder(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, folder.RecordFile), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	var said strings.Builder
	cli.Print(&said, failedStart(t, Config{Dir: dir, Peers: "127.0.0.1:1", SecretText: rand.Text() + rand.Text()}))
	wantIn(t, said.String(), "node.json is damaged", "With --peers it then replaces itself.")
}
