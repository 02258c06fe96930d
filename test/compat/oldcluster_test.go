package compat

import (
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/test/chaos/autopsy"
	"moniker/test/support/rig"
)

// forEachOldRelease runs test as a parallel subtest for releases whose data the raise converts in different ways. 0.1.0
// has no archive and the first formats, 0.3.0 has an allowlist of users, and 0.5.0 has teams.
func forEachOldRelease(t *testing.T, test func(*testing.T, release)) {
	requireReleaseBinaries(t)
	t.Parallel()
	forEachRelease(t, []release{releaseNamed("0.1.0"), releaseNamed("0.3.0"), releaseNamed("0.5.0")}, test)
}

// oldCluster is a cluster in which the binary of an old release has stored messages, direct messages and access rules.
type oldCluster struct {
	released string
	nodes    []*node
	users    *chatWorkload     // alice and bob, who post until the test stops them
	owners   map[string]string // of each nickname
	settings map[string]settingValue

	firstPosts map[*node]func() uint64 // waits until carol has posted through a node, and returns the entry's index
}

// newOldCluster starts nodes of a release, and creates data with commands that every release has.
func newOldCluster(t *testing.T, from release, names ...string) *oldCluster {
	t.Helper()
	c, base := &oldCluster{released: buildRelease(t, from), firstPosts: map[*node]func() uint64{}}, t.TempDir()
	for _, name := range names {
		c.nodes = append(c.nodes, newNode(t, base, name))
	}
	bootstrapCluster(t, c.released, c.nodes)
	d := clusterDriver{t, c.nodes[0]}
	for _, user := range []string{"alice", "bob", "carol", "dave", "erin", "mallory"} {
		d.sendLines(user, "/register", "hello from "+user)
	}
	d.linkSecondKey("bob", "laptop")
	d.sendLines("alice", "/join #ops", "/private", "/invite bob", "for the invited", "/join #open", "/ban carol", "/join #lobby")
	d.sendLines("bob", "/join #ops", "a tpyo", "/edit a typo", "a mistake", "/delete", "/join #lobby")
	d.sendLines("alice", "/msg bob between us 🤫")
	d.sendLines("bob", "/msg alice 當然")
	for _, command := range []string{
		"operator add $alice", "allow add $bob", "allow add $laptop", "allow add $carol", "allow add $dave", "allow add $mallory",
		"ban add mallory", "mute add dave", "nick reserve team $alice", "setting set lease.grace 7d", "setting set allowlist 1",
	} {
		d.runLocalAdmin(os.Expand(command, fingerprint))
	}
	c.checkAccessRules(t, c.nodes[0])
	c.owners, c.settings = nickOwners(t, c.nodes[0]), listSettings(t, c.nodes[0])
	c.users = startChatWorkload(t, c.nodes, "alice", "bob")
	c.users.awaitProgress(t)
	return c
}

// takeOver launches a stopped node with the current binary. Carol tries to post through it from then on, so that check
// can tell at which feature level the node has admitted her.
func (c *oldCluster) takeOver(t *testing.T, n *node, extraArgs ...string) {
	t.Helper()
	n.launch(t, program, extraArgs...)
	var posting sync.WaitGroup
	var sent rig.Result
	posted := make(chan struct{})
	t.Cleanup(posting.Wait)
	posting.Go(func() {
		if rig.Poll(t.Context(), 10*time.Millisecond, func() bool {
			sent = runSSH(t.Context(), n, "carol", func(s *ssh.Session) error { return s.Run("send --json lobby is it open?") })
			return sent.Exit == 0
		}) == nil {
			close(posted)
		}
	})
	c.firstPosts[n] = func() (index uint64) {
		select {
		case <-posted:
		case <-time.After(waitTimeout):
			t.Fatalf("%s does not admit carol", n.Name)
		}
		e, err := parseEvent(sent.Out)
		must(t, err)
		_, err = fmt.Sscanf(e.ID, "%d-", &index)
		must(t, err)
		return index
	}
}

// check waits until the nodes that takeOver has launched serve, checks that they have kept everything, and stops them.
func (c *oldCluster) check(t *testing.T, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		n.awaitServing(t)
		c.firstPosts[n]()
	}
	checkRaised(t, nodes...)
	c.users.stop()
	for _, n := range nodes {
		c.users.postViaNode(t, n)
		c.checkMessages(t, n)
		c.checkAccessRules(t, n)
		c.checkSettings(t, n)
		if after := nickOwners(t, n); !maps.Equal(after, c.owners) {
			t.Errorf("the owners of the nicknames were\n%v\nand on %s are\n%v", c.owners, n.Name, after)
		}
	}
	for _, n := range nodes {
		n.Stop(t, syscall.SIGKILL)
		state, err := autopsy.Replay(n.Dir, c.firstPosts[n]()-1)
		must(t, err)
		if state.Level() < fsm.Oldest {
			t.Errorf("%s has admitted a user at feature level %d", n.Name, state.Level())
		}
	}
}

func (c *oldCluster) checkMessages(t *testing.T, n *node) {
	t.Helper()
	occurrences := map[string]int{}
	for _, text := range lobbyMessages(t, n) {
		occurrences[text]++
	}
	c.users.checkMessageCounts(t, n.Name, occurrences)
	if occurrences["hello from carol"] != 1 {
		t.Errorf("%s lacks an early message of the lobby", n.Name)
	}
	for _, want := range []struct{ user, place, texts string }{
		{"alice", "@bob", "between us 🤫\n當然\n"},
		{"laptop", "@alice", "between us 🤫\n當然\n"},
		{"bob", "ops", "for the invited\na typo\n"},
	} {
		if got := sshExec(t, n.SSH, want.user, "history --raw "+want.place).Want(t, 0).Out; got != want.texts {
			t.Errorf("%s reads %q in %s on %s, want %q", want.user, got, want.place, n.Name, want.texts)
		}
	}
}

// checkAccessRules tries each rule that newOldCluster has made. The node may run any release.
func (c *oldCluster) checkAccessRules(t *testing.T, n *node) {
	t.Helper()
	for _, user := range []string{"alice", "bob", "carol", "dave"} {
		runChatSession(t, n.SSH, user, "/who").Want(t, 0)
	}
	sshExec(t, n.SSH, "alice", "admin operator list").Want(t, 0)
	if r := sshExec(t, n.SSH, "bob", "admin operator list"); r.Exit == 0 {
		t.Errorf("%s takes bob for an operator: %s", n.Name, r)
	}
	for _, refused := range []struct{ user, line, reason string }{
		{"erin", "/who", "list"},
		{"stranger", "/who", "list"},
		{"mallory", "/who", "banned"},
		{"dave", "hello", "muted"},
		{"carol", "/join #ops", "private"},
		{"carol", "/join #open", "banned"},
		{"carol", "/nick team", "team"},
		{"carol", "/nick erin", "erin"},
	} {
		if r := runChatSession(t, n.SSH, refused.user, refused.line); r.Exit == 0 || !strings.Contains(r.Out+r.Err, refused.reason) {
			t.Errorf("%s answers %q of %s with %s", n.Name, refused.line, refused.user, r)
		}
	}
}

// nickOwners returns the owner of every nickname. It leaves out the fencing tokens, which a restore renews.
func nickOwners(t *testing.T, n *node) map[string]string {
	t.Helper()
	owners := map[string]string{}
	for nick, ownerAndToken := range nickOwnersAndTokens(t, n) {
		owners[nick], _, _ = strings.Cut(ownerAndToken.(string), " ")
	}
	return owners
}

type settingValue struct {
	Name, Value, Default string
	SetAt                *string `json:"set_at"` // nil if the setting follows its default
}

// safeDefaults returns the settings whose default the automatic raise changes to 0, with their earlier defaults.
func safeDefaults() map[string]string {
	return map[string]string{"forget": "1", "retention.bytes": "4000000000"}
}

// getsSafeDefault reports whether the automatic raise must change a setting of the cluster.
func (c *oldCluster) getsSafeDefault(name string) bool {
	return safeDefaults()[name] != "" && c.settings[name].SetAt == nil
}

// checkNewDefaultsAreLogged checks that the nodes' logs name exactly the settings that the automatic raise has changed.
func (c *oldCluster) checkNewDefaultsAreLogged(t *testing.T) {
	t.Helper()
	var logs strings.Builder
	for _, n := range c.nodes {
		logs.WriteString(n.Err.String())
	}
	for name, old := range safeDefaults() {
		line := fmt.Sprintf("the default of %s is now 0. To keep the old value: moniker admin setting set %[1]s %s", name, old)
		if want := c.getsSafeDefault(name); strings.Contains(logs.String(), line) != want {
			t.Errorf("the raise changes %s: %t, and the nodes have logged:\n%s", name, want, &logs)
		}
	}
	if strings.Contains(logs.String(), "default of allowlist") {
		t.Errorf("the raise names the allowlist:\n%s", &logs)
	}
}

func listSettings(t *testing.T, n *node) map[string]settingValue {
	t.Helper()
	var rows []settingValue
	must(t, json.Unmarshal([]byte(n.RetryAdmin(t, "setting", "list", "-o", "json")), &rows))
	all := map[string]settingValue{}
	for _, row := range rows {
		all[row.Name] = row
	}
	return all
}

// checkSettings checks that the release's settings have kept their values, and that all others have their defaults. A
// setting that has followed its default gets the safe one.
func (c *oldCluster) checkSettings(t *testing.T, n *node) {
	t.Helper()
	for name, now := range listSettings(t, n) {
		want := now.Default
		if before, existed := c.settings[name]; existed {
			want = before.Value
		}
		if c.getsSafeDefault(name) {
			want = "0"
		}
		if now.Value != want {
			t.Errorf("%s is %s on %s, want %s", name, now.Value, n.Name, want)
		}
	}
}

// checkRaised checks that nodes that serve are at the oldest level that serves. Only `admin upgrade` may go higher.
func checkRaised(t *testing.T, nodes ...*node) {
	t.Helper()
	checkLevel(t, fsm.Oldest, nodes...)
}

func checkLevel(t *testing.T, want uint64, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		if level := featureLevel(t, n); level != want {
			t.Fatalf("%s is at feature level %d, want %d", n.Name, level, want)
		}
	}
}

// awaitClosedFor waits until /readyz and the log of a node name exactly the given members as those that it waits for.
// Its SSH port must be closed.
func (n *node) awaitClosedFor(t *testing.T, members ...*node) {
	t.Helper()
	var want []string
	for _, m := range members {
		want = append(want, m.Name)
	}
	nodeName := regexp.MustCompile(`\bn\d\b`)
	var status int
	var reason string
	if !rig.WaitUntil(waitTimeout, func() bool {
		status, reason = n.get("/readyz")
		reason = strings.TrimSpace(strings.TrimPrefix(reason, "starting:"))
		return status == http.StatusServiceUnavailable && slices.Equal(nodeName.FindAllString(reason, -1), want) && n.Err.Has(reason)
	}) {
		t.Fatalf("/readyz and the log of %s must name %v, and /readyz answers %d: %s", n.Name, want, status, reason)
	}
	n.checkClosed(t)
}

// checkClosed checks that a running node has not opened its SSH port.
func (n *node) checkClosed(t *testing.T) {
	t.Helper()
	if conn, err := net.Dial("tcp", n.SSH); err == nil {
		conn.Close()
		t.Fatalf("%s has opened its SSH port before the raise", n.Name)
	}
	if n.Ended() || n.Out.Has(n.Name+" is ready") {
		t.Fatalf("%s does not wait for the raise", n.Name)
	}
}
