package compat

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/test/chaos/autopsy"
)

// accessTrial is a cluster of the previous release whose logins are checked after each step of an upgrade.
type accessTrial struct {
	t        *testing.T
	released string
	nodes    []*node
	want     logins
	settle   func() // runs before each check
}

// newAccessTrial returns a trial whose nodes are not started yet.
func newAccessTrial(t *testing.T, names ...string) *accessTrial {
	requireReleaseBinaries(t)
	t.Parallel()
	a, base := &accessTrial{t: t, released: buildPreviousRelease(t), settle: func() {}}, t.TempDir()
	for _, name := range names {
		a.nodes = append(a.nodes, newNode(t, base, name))
	}
	return a
}

// check checks the logins on all nodes.
func (a *accessTrial) check(when string) {
	a.t.Helper()
	a.settle()
	a.want.check(a.t, when, a.nodes...)
}

// install restarts one node after another with a binary, and checks the logins on each.
func (a *accessTrial) install(step, binary string, nodes ...*node) {
	a.t.Helper()
	for _, n := range nodes {
		n.Stop(a.t, syscall.SIGTERM)
		n.start(a.t, binary)
		n.AwaitReady(a.t)
		a.settle()
		a.want.check(a.t, "after its "+step, n)
	}
}

// raise runs `admin upgrade` on a cluster whose nodes all run the current binary, and returns all that it prints.
func raise(t *testing.T, nodes []*node) string {
	t.Helper()
	for _, n := range nodes {
		n.AwaitReady(t)
		checkRaised(t, n)
	}
	r := nodes[0].Admin(t, "upgrade").Want(t, 0)
	if level := featureLevel(t, nodes[0]); level != fsm.Newest {
		t.Fatalf("the cluster is at feature level %d after: %s", level, r)
	}
	return r.Out + r.Err
}

// wantKeys checks which of the trial's keys the output of a command names.
func (a *accessTrial) wantKeys(output string, want ...string) {
	a.t.Helper()
	for key := range a.want.keys {
		if strings.Contains(output, fingerprint(key)) != slices.Contains(want, key) {
			a.t.Errorf("want exactly the keys %v, but %s differs in:\n%s", want, key, output)
		}
	}
}

// TestTeamKeepsItsLoginsThroughUpgrade follows a team, with every kind of key that the syncs of 0.7.0 have left behind,
// from the previous release through the automatic raise, a rollback, a second upgrade, `admin upgrade` and the way back
// from it. Only the operator's own commands may change who logs in, and nodes of both releases must apply them alike.
func TestTeamKeepsItsLoginsThroughUpgrade(t *testing.T) {
	a := newAccessTrial(t, "n1", "n2", "n3")
	n1 := a.nodes[0]
	team := a.createTeamWithLeftoverKeys()
	sync := func(n *node, wantExit int, texts ...string) string {
		t.Helper()
		r := n.Admin(t, "team", "sync", team.write(t)).Want(t, wantExit, texts...)
		return r.Out + r.Err
	}
	keyCommand := func(verb, nick, key string) string { return "key " + verb + " " + nick + " " + fingerprint(key) }
	d := clusterDriver{t, n1}
	a.check("on the release")
	a.install("upgrade", program, a.nodes...)
	a.install("rollback", a.released, a.nodes...)

	// The operator lists the backup job as the manual says, but overlooks the consultant.
	a.wantKeys(n1.RetryAdmin(t, "operator", "list"), "alice", "carol", "backups", "consultant")
	team["backups"] = "backups"
	a.install("second upgrade", program, n1)
	team["bob"] = "bob " + principalOf("bob")
	sync(n1, 0)
	a.want.keys["consultant"] = login{nobody, "consultant", nobody}
	a.want.keys["bob-phone"] = login{nobody, "bob", nobody}
	a.want.keys["dave-phone"] = login{nobody, "dave", nobody} // Erin's account still had the key.
	a.check("after a sync in the mixed cluster")

	team["dave"] += " dave-phone"
	sync(n1, exitRefused, keyCommand("add", "dave", "dave-phone"))
	a.want.check(t, "after a sync with a key of another account", n1)
	d.runLocalAdmin(keyCommand("add", "dave", "dave-phone"))
	sync(n1, 0)
	a.want.keys["dave-phone"] = login{"dave", "dave", "dave"}
	a.check("after a key has moved in the mixed cluster")
	checkSameState(t, a.nodes[1], n1)
	a.install("second rollback", a.released, n1)
	sync(n1, 0)
	a.want.check(t, "after a sync of the release", n1)

	a.install("third upgrade", program, a.nodes...)
	backup, inBackup := n1.takeBackup(t), a.want.clone()
	raise(t, a.nodes)
	a.check("after the raise")

	r := n1.Admin(t, "key", "list", "bob").Want(t, 0)
	a.wantKeys(r.Err, "bob-lost", "bob-certified")
	d.runLocalAdmin(keyCommand("remove", "bob", "bob-lost"))
	a.want.keys["bob-lost"] = login{nobody, "bob", nobody}
	team["dave"] += " dave-tablet"
	sync(n1, exitRefused, keyCommand("add", "dave", "dave-tablet"))
	d.runLocalAdmin(keyCommand("add", "dave", "dave-tablet"))
	sync(n1, 0)
	a.want.keys["dave-tablet"] = login{"dave", "dave", "dave"}
	a.check("after the steps of the manual")

	// The way back loses both key commands, because no sync repeats them.
	stopAll(t, a.nodes)
	restored, joined := newRestoredNode(t, program, backup), newNode(t, t.TempDir(), "n2")
	a.nodes = []*node{restored}
	restored.start(t, program)
	a.want = inBackup
	a.want.checkSuspended(t, restored)
	sync(restored, exitRefused, keyCommand("add", "dave", "dave-tablet"))
	a.check("after the restored node's sync")
	a.install("rollback from the raise", a.released, restored)
	joined.join(t, a.released, restored, "--non-voter")
	a.nodes = append(a.nodes, joined)
	a.install("last upgrade", program, a.nodes...)
	raise(t, a.nodes)
	a.check("after the last raise")
}

// checkSameState stops the node current, and checks that this checkout derives from its log the state that the running
// node old has.
func checkSameState(t *testing.T, old, current *node) {
	t.Helper()
	want := readBackup(t, old.takeBackup(t))
	awaitAllApplied(t, current)
	current.Stop(t, syscall.SIGTERM)
	got, err := autopsy.Replay(current.Dir, uint64(want.Applied()))
	must(t, err)
	if got.Digest() != want.Digest() {
		t.Errorf("%s and %s have different states at index %d", old.Name, current.Name, want.Applied())
	}
}

// teamFile maps each nickname to its keys and principals, in the form that writeTeamFile takes.
type teamFile map[string]string

func (f teamFile) write(t *testing.T) string {
	t.Helper()
	return writeTeamFile(t, slices.Sorted(maps.Values(f))...)
}

// createTeamWithLeftoverKeys starts the nodes with 0.7.0, whose syncs and commands then leave the keys that a.want
// lists, and restarts them with the previous release. It returns the file of the last sync.
func (a *accessTrial) createTeamWithLeftoverKeys() teamFile {
	t, n := a.t, a.nodes[0]
	bootstrapCluster(t, buildRelease(t, releaseNamed("0.7.0")), a.nodes)
	d := clusterDriver{t, n}
	team := teamFile{
		"alice": "alice", "carol": "carol", "erin": "erin",
		"bob": "bob bob-phone " + principalOf("bob"), "dave": "dave " + principalOf("dave"),
	}
	first := maps.Clone(team)
	first["bob"] += " bob-lost bob-certified bob-stolen"
	first["carol"] += " dave-tablet"
	first["erin"] += " dave-phone"
	first["frank"] = "frank " + principalOf("frank")
	d.runLocalAdmin("team sync " + first.write(t))
	d.runLocalAdmin(os.Expand("operator add $alice $carol $backups $consultant", fingerprint))
	for nick := range first {
		d.sendLines(nick, "hello")
	}
	corrected := maps.Clone(team)
	corrected["dave"] += " dave-tablet dave-phone"
	n.Admin(t, "team", "sync", corrected.write(t)).Want(t, exitRefused, "--confirm dave")
	d.runLocalAdmin("key remove bob " + fingerprint("bob-stolen"))
	stopAll(t, a.nodes)
	startAll(t, a.released, a.nodes)
	a.want = logins{
		operators: []string{"alice", "carol", "backups", "consultant"},
		keys: map[string]login{
			"alice":         {"alice", "alice", "alice"},
			"bob":           {"bob", "dave", "bob"}, // A key that logs in by itself ignores its certificate.
			"bob-phone":     {"bob", "bob", "bob"},
			"bob-lost":      {nobody, "bob", "bob"},  // retired
			"bob-certified": {nobody, "bob", "bob"},  // retired
			"bob-stolen":    {nobody, "bob", nobody}, // retired, and then revoked
			"bob-new":       {nobody, "bob", "bob"},  // in no file
			"carol":         {"carol", "carol", "carol"},
			"dave":          {"dave", "dave", "dave"},
			"dave-tablet":   {nobody, "dave", "dave"}, // misfiled under an operator, and removed
			"dave-phone":    {nobody, "dave", "dave"}, // misfiled under erin, and only off the allowlist
			"erin":          {"erin", "erin", "erin"},
			"frank":         {nobody, "frank", nobody}, // has left
			"backups":       {"backups", "backups", "backups"},
			"consultant":    {"consultant", "consultant", "consultant"},
			"stranger":      {nobody, "stranger", nobody},
		},
	}
	return team
}

// TestAllowSyncJobKeepsItsLoginsThroughUpgrade upgrades, rolls back, upgrades and raises a cluster with inherited keys,
// while an operator who is not on the allowlist runs `allow sync` through one node. Only the inherited key that the
// operator does not add to the file is locked out.
func TestAllowSyncJobKeepsItsLoginsThroughUpgrade(t *testing.T) {
	a := newAccessTrial(t, "n1", "n2", "n3")
	n1, n3 := a.nodes[0], a.nodes[2]
	a.createInheritedKeys()
	file := filepath.Join(t.TempDir(), "authorized_keys")
	cron := &jobs{t: t, nodes: []*node{n3}, periodic: newJobGroup(t)}
	writeKeys := func(keys ...string) {
		var text strings.Builder
		for _, key := range keys {
			text.WriteString(publicKeyLine(key))
		}
		must(t, os.WriteFile(file, []byte(text.String()), 0o600))
		cron.keyFile.Store(text.String())
	}
	a.check("on the release")

	// The dry run names the inherited keys that the file lacks. The operator keeps two of the three.
	writeKeys("bob", "carol-phone", "dave")
	a.wantKeys(n1.RetryAdmin(t, "allow", "sync", "--dry-run", file), "bob-phone", "bob-old", "carol")
	writeKeys("bob", "bob-phone", "carol", "carol-phone", "dave")
	cron.schedule("allow sync", 50*time.Millisecond, func(j *job) error { return j.ssh("alice", "admin allow sync", cron.keyFile.Load().(string)) })
	a.settle = cron.awaitSuccesses
	a.want.keys["bob-old"] = login{nobody, "bob", nobody}
	a.check("after the first sync")
	a.install("upgrade", program, a.nodes...)
	a.install("rollback", a.released, a.nodes...)
	a.install("second upgrade", program, a.nodes...)
	raise(t, a.nodes)
	a.check("after the raise")

	writeKeys("bob", "bob-phone", "bob-old", "carol-phone", "dave")
	a.want.keys["bob-old"] = login{"bob", "bob", "bob"}
	a.want.keys["carol"] = login{nobody, "carol", nobody}
	a.check("after a change of the file")
}

// createInheritedKeys lists users on a server of 0.3.0, which the previous release then raises. The other nodes then
// join it.
func (a *accessTrial) createInheritedKeys() {
	t, n := a.t, a.nodes[0]
	bootstrapCluster(t, buildRelease(t, releaseNamed("0.3.0")), a.nodes[:1])
	d := clusterDriver{t, n}
	d.sendLines("bob", "/register")
	d.sendLines("carol", "/register")
	for _, command := range []string{
		"operator add $alice", "allow add $bob $carol $dave", "setting set allowlist 1",
		"key add bob ${bob-phone}", "key add bob ${bob-old}", "key add carol ${carol-phone}",
	} {
		d.runLocalAdmin(os.Expand(command, fingerprint))
	}
	n.Stop(t, syscall.SIGTERM)
	n.start(t, a.released)
	for _, other := range a.nodes[1:] {
		other.join(t, a.released, n)
	}
	awaitVoters(t, a.nodes)
	a.want = logins{
		operators: []string{"alice"},
		keys: map[string]login{
			"alice":       {"alice", "alice", "alice"},
			"bob":         {"bob", "bob", "bob"},
			"bob-phone":   {"bob", "bob", "bob"},
			"bob-old":     {"bob", "bob", "bob"},
			"carol":       {"carol", "carol", "carol"},
			"carol-phone": {"carol", "carol", "carol"},
			"dave":        {"dave", "dave", "dave"},
			"stranger":    {nobody, "bob", nobody},
		},
	}
}

// TestOpenServerStaysOpenThroughAutomaticRaise upgrades a server of 0.7.0 whose operator has never set the allowlist,
// which is on by default after the raise. The server must admit a key that it has not seen after each step, until the
// operator syncs a team file.
func TestOpenServerStaysOpenThroughAutomaticRaise(t *testing.T) {
	a := newAccessTrial(t, "n1")
	n := a.nodes[0]
	bootstrapCluster(t, buildRelease(t, releaseNamed("0.7.0")), a.nodes)
	a.want.keys = map[string]login{}
	a.settle = func() {
		key := fmt.Sprint("stranger", len(a.want.keys))
		a.want.keys[key] = login{key, key, key}
	}
	a.install("upgrade to the previous release", a.released, n)
	backup := n.takeBackup(t)
	a.install("upgrade", program, n)
	checkRaised(t, n)
	a.install("rollback", a.released, n)
	a.install("second upgrade", program, n)
	a.want.check(t, "after a restore of the earlier backup", restoreCluster(t, program, backup))

	n.Admin(t, "team", "sync", writeTeamFile(t, "alice")).Want(t, 0)
	closed := logins{keys: map[string]login{"alice": {"alice", "alice", "alice"}, "stranger0": {nobody, "stranger0", nobody}}}
	closed.check(t, "after a sync", n)
}
