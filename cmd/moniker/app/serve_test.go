package app

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/datadir"
	"moniker/fsm"
	"moniker/test/support/cmdtest"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
	"moniker/transport"
)

func TestNodesCanBootstrapJoinAndRestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n1 := config.Config{Dir: filepath.Join(dir, "n1"), Name: "n1", SSH: ports.FreeAddr(t), Peer: ports.FreeAddr(t), Init: true}
	first, stopFirst := startNode(t, n1)
	first.Await(t, "n1 is ready: ssh -p ")

	exit, token, errs := runWithLeader(t, "admin", "--dir", n1.Dir, "token", "create")
	if exit != 0 || !strings.Contains(errs, "One node can join with this token within 1 h") {
		t.Fatalf("exit %d, %s", exit, errs)
	}
	if err := os.WriteFile(filepath.Join(dir, "token"), []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	named, err := config.NewTokenLoader("@"+filepath.Join(dir, "token"), "", os.ReadFile)
	if err != nil {
		t.Fatal(err)
	}
	n2 := config.Config{Dir: filepath.Join(dir, "n2"), Name: "n2", SSH: ports.FreeAddr(t), Peer: ports.FreeAddr(t), Join: n1.Peer, Token: named}
	second, stopSecond := startNode(t, n2)
	second.Await(t, "n2 is ready: ssh -p ")
	if exit, out, errs := runWithLeader(t, "admin", "--dir="+dir, "node", "list", "--json"); exit != 0 || strings.Count(out, `"name":"n`) != 2 {
		t.Errorf("exit %d, %s%s", exit, out, errs)
	}
	wantSameHostKey(t, n1.Dir, n2.Dir)

	if err := stopSecond(); err != nil {
		t.Errorf("n2: %v", err)
	}
	scrape := ports.FreeAddr(t)
	again, stopAgain := startNode(t, config.Config{Dir: n2.Dir, Metrics: scrape, AdvertiseSSH: "chat.example:2222"})
	again.Await(t, fmt.Sprintf("n2 is starting: moniker serve --dir %s --name n2 --ssh %s --peer %s --advertise-ssh chat.example:2222 --metrics %s\n", cli.QuoteArg(n2.Dir), n2.SSH, n2.Peer, scrape))
	again.Await(t, "n2 is ready: ssh -p 2222 chat.example\n")
	runWithLeader(t, "admin", "--dir="+n1.Dir, "nick", "list") // Unlike status, this waits until n1 has the newest entries.
	if exit, out, errs := runMoniker(t, "admin", "--dir="+n1.Dir, "status", "--json"); exit != 0 || !strings.Contains(out, `"chat.example:2222"`) {
		t.Errorf("exit %d, %s%s", exit, out, errs)
	}
	if exit, _, errs := runWithLeader(t, "admin", "--dir", n2.Dir, "motd", "set", "hello"); exit != 0 {
		t.Errorf("exit %d, %s", exit, errs)
	}
	checkStartupMetrics(t, "http://"+scrape+"/metrics")
	if page := httpGet(t, "http://"+scrape+"/"); !strings.Contains(page, "as n2 sees it") || !strings.Contains(page, "<td>n1</td>") {
		t.Errorf("the status page is\n%s", page)
	}
	if text := httpGet(t, "http://"+scrape+"/healthz"); text != "ok\n" {
		t.Errorf("/healthz is %q", text)
	}
	if _, out, _ := runMoniker(t, "__complete", "admin", "--dir", n1.Dir, "node", "remove", "n"); !strings.HasPrefix(out, "n1\nn2\n:") {
		t.Errorf("Tab completes nodes to %q", out)
	}
	if err := stopAgain(); err != nil {
		t.Errorf("n2: %v", err)
	}
	if err := stopFirst(); err != nil {
		t.Errorf("n1: %v", err)
	}
	for _, dir := range []string{n1.Dir, n2.Dir} {
		if r, _, err := datadir.ReadRecord(dir); err != nil || !r.Initialised || r.Level != fsm.Newest {
			t.Errorf("the record in %s is %+v, %v", dir, r, err)
		}
	}
	if exit, _, errs := runMoniker(t, "admin", "--dir", dir, "status"); exit != 3 || !strings.HasPrefix(errs, "moniker: none of the 2 nodes in ") {
		t.Errorf("exit %d, %s", exit, errs)
	}
}

// checkStartupMetrics checks the metrics of a node that has just started.
func checkStartupMetrics(t *testing.T, url string) {
	t.Helper()
	text := httpGet(t, url)
	for line, want := range map[string]bool{
		"moniker_sessions 0\n": true, "moniker_applied_entries_total 0\n": false, "moniker_voters 0\n": false,
		"moniker_fsync_seconds_count 0\n": false, "moniker_commit_seconds_count 0\n": false, "moniker_disk_free_bytes -1\n": false,
		"moniker_build_info{goversion=": true,
	} {
		if strings.Contains(text, "\n"+line) != want {
			t.Errorf("%q is there: %v", line, !want)
		}
	}
}

func httpGet(t *testing.T, url string) string {
	t.Helper()
	answer, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func wantSameHostKey(t *testing.T, dirs ...string) {
	t.Helper()
	var keys []string
	for _, d := range dirs {
		data, err := os.ReadFile(filepath.Join(d, datadir.HostKeyFile))
		if err != nil {
			t.Fatal(err)
		}
		keys = append(keys, string(data))
	}
	if keys[0] != keys[1] {
		t.Error("the nodes have different SSH host keys")
	}
}

func TestAddressOrDataDirInUseIsReported(t *testing.T) {
	dir := t.TempDir()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	busy := l.Addr().String()
	c := config.Config{Dir: dir, Name: "n1", SSH: busy, Peer: ports.FreeAddr(t), Init: true}
	cmdtest.WantError(t, serve(t.Context(), c), 1, busy+" is in use by another program.")
	c.SSH, c.Peer = c.Peer, busy
	cmdtest.WantError(t, serve(t.Context(), c), 1, busy+" is in use by another program.")
	c.SSH, c.Peer, c.Metrics = ports.FreeAddr(t), ports.FreeAddr(t), busy
	cmdtest.WantError(t, serve(t.Context(), c), 1, busy+" is in use by another program.")
	c.Metrics = ""
	if _, ok, _ := datadir.ReadRecord(dir); ok {
		t.Error("a node that never ran is remembered")
	}
	c.Peer = ports.FreeAddr(t)
	f, err := datadir.Open(dir, datadir.Node)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	cmdtest.WantError(t, serve(t.Context(), c), 1, fmt.Sprintf("%s is in use by a running node (pid %d).", dir, os.Getpid()))
}

func TestInterruptedEnrollmentResumes(t *testing.T) {
	f, err := datadir.Open(t.TempDir(), datadir.Node)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	c := config.Config{Dir: f.Dir(), Init: true}
	r := datadir.Record{Name: "n1", SSH: "a:1", Peer: "a:2"}
	one, keys, err := newTestEnroller(c, f).enroll(t.Context(), r)
	if err != nil || !one.Bootstrapped || one.Cluster == "" {
		t.Fatalf("the first enroll = %+v, %v, want a bootstrapped cluster", one, err)
	}
	f.Remove("node.crt") // as if the process had died before the last write
	two, again, err := newTestEnroller(c, f).enroll(t.Context(), one)
	if err != nil || again.Node.ID() != keys.Node.ID() {
		t.Fatalf("the second enroll = %+v, %v, want the same node key", two, err)
	}
	two.Initialised = true
	if _, _, err := newTestEnroller(config.Config{Dir: f.Dir()}, f).enroll(t.Context(), two); err != nil {
		t.Error(err)
	}
	f.Remove("node.key")
	_, _, err = newTestEnroller(c, f).enroll(t.Context(), two)
	cmdtest.WantError(t, err, 1, f.Path("node.key")+" is damaged: it is missing, and the cluster identifies n1 by it.")
}

func TestJoinFailsWhenTargetIsUnreachable(t *testing.T) {
	addr := ports.FreeAddr(t)
	token, _ := transport.NewJoinToken(strings.NewReader(strings.Repeat("x", 40)))
	c := config.Config{
		Dir: t.TempDir(), Name: "n2", SSH: ports.FreeAddr(t), Peer: ports.FreeAddr(t), Join: addr,
		Token: func() (transport.JoinToken, error) { return token, nil },
	}
	cmdtest.WantError(t, serve(t.Context(), c), cli.Failed, "no answer from "+addr+": connection refused.")
}

func TestJoinErrorDistinguishesRejectedFromMistypedToken(t *testing.T) {
	const addr = "10.0.0.1:7201"
	const want = addr + " does not accept this join token."
	for _, err := range []error{
		transport.ErrTokenRefused, transport.ErrServerUnproven,
	} {
		cmdtest.WantError(t, explainJoinError(addr, err), cli.Failed, want)
	}
	cmdtest.WantError(t, explainJoinError(addr, &transport.RefusedError{Text: "there is an n2"}), cli.Failed, addr+" refused the join: there is an n2.")
	token, _ := transport.NewJoinToken(strings.NewReader(strings.Repeat("x", 40)))
	swapped := strings.Replace(token.Text(), "eHh4", "eHhX", 1)
	mistyped, err := config.NewTokenLoader("", swapped, os.ReadFile)
	if err != nil {
		t.Fatal(err)
	}
	c := config.Config{Dir: t.TempDir(), Name: "n2", SSH: ports.FreeAddr(t), Peer: ports.FreeAddr(t), Join: addr, Token: mistyped}
	cmdtest.WantError(t, serve(t.Context(), c), cli.Failed, "the join token in MONIKER_TOKEN is mistyped or incomplete.")
}

func newTestEnroller(c config.Config, f *datadir.Directory) enroller {
	return enroller{config: c, dir: f, network: &boundNetwork{Network: transport.TCP{}}, standby: new(standbyNode)}
}

func TestJoinTriesEachAddress(t *testing.T) {
	dir := t.TempDir()
	n1 := config.Config{Dir: filepath.Join(dir, "n1"), Name: "n1", SSH: ports.FreeAddr(t), Peer: ports.FreeAddr(t), Init: true}
	first, _ := startNode(t, n1)
	first.Await(t, "n1 is ready")
	file := filepath.Join(dir, "token")
	token := mustRunAdmin(t, n1, "token", "create", "--non-voter", "-o", "json")
	if err := os.WriteFile(file, []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	own, dead, gone := ports.FreeAddr(t), ports.FreeAddr(t), ports.FreeAddr(t)
	line := []string{"serve", "--dir", filepath.Join(dir, "n2"), "--name", "n2", "--ssh", ports.FreeAddr(t), "--peer", own, "--join", own + ",\n" + dead}

	exit, _, errs := runMoniker(t, append(line, "--join", gone, "--token", "@"+file)...)
	if want := "moniker: the join failed at each address of --join.\n  no answer from " + dead + ": connection refused.\n  no answer from " + gone +
		": connection refused.\n  Is it the --peer address of a running node?\n"; exit != cli.Failed || errs != want {
		t.Errorf("exit status %d: %s", exit, errs)
	}

	ctx, stop := context.WithCancel(t.Context())
	out, ended := new(rig.Output), make(chan int)
	defer func() {
		stop()
		<-ended
	}()
	go func() {
		ended <- Main(ctx, append(line, "--join", n1.Peer, "--join", gone, "--token", "-"), cmdio.Streams{In: strings.NewReader(token), Out: out, Err: out})
	}()
	out.Await(t, "n2 is ready")
}
