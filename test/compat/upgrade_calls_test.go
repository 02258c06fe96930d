package compat

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

const (
	callPriority  = 5                                  // ntfy's highest
	alertedNobody = "the call may have alerted nobody" // why `send --call` exits with 1 after it has called
)

// teamWithPush is a cluster of three nodes, whose team has alice, bob, and the bots drill and alerts. All but alerts have
// push on.
type teamWithPush struct {
	t      *testing.T
	nodes  []*node
	topics map[string]string // of each user
}

// pushTokenOf returns a token that tells a pushServer which node a request is from.
func pushTokenOf(n *node) string { return "tk_" + n.Name }

func authorizationOf(n *node) string { return "Bearer " + pushTokenOf(n) }

// startTeamWithPush starts all nodes with the previous release. The cluster has the feature level of the release that
// has created it. The team also gets the further users.
func startTeamWithPush(t *testing.T, creator release, ntfyURL string, further ...string) teamWithPush {
	c, base := teamWithPush{t: t, topics: map[string]string{}}, t.TempDir()
	for _, name := range []string{"n1", "n2", "n3"} {
		n := newNode(t, base, name)
		n.env = []string{"MONIKER_PUSH=" + ntfyURL, "MONIKER_PUSH_TOKEN=" + pushTokenOf(n)}
		c.nodes = append(c.nodes, n)
	}
	bootstrapCluster(t, buildRelease(t, creator), c.nodes)
	if creator != previousRelease() {
		stopAll(t, c.nodes)
		startAll(t, buildPreviousRelease(t), c.nodes)
	}
	d := clusterDriver{t, c.nodes[0]}
	withPush := append([]string{"alice", "bob", "drill"}, further...)
	d.runLocalAdmin("team sync --yes " + writeTeamFile(t, append(withPush, "alerts")...))
	d.runLocalAdmin("bot add drill")
	d.runLocalAdmin("bot add alerts")
	for _, user := range withPush {
		d.sendLines(user, "/set push on")
		c.topics[user] = d.pushTopic(user)
	}
	return c
}

// restartWithCurrentBinary restarts a node, and waits until the command of the current manual lets an upgrade continue.
func (c teamWithPush) restartWithCurrentBinary(n *node) {
	n.shutDown(c.t)
	n.start(c.t, program)
	c.awaitUpgradeGate(currentUpgradeGate(c.t), true, n)
}

// rollBack restarts a node with the previous release, and waits until the command of that release's manual succeeds.
func (c teamWithPush) rollBack(n *node) {
	n.shutDown(c.t)
	n.start(c.t, buildPreviousRelease(c.t))
	c.awaitUpgradeGate(releasedUpgradeGate(c.t), true, c.nodes...)
}

// awaitStatus waits until the node's status has the text.
func (n *node) awaitStatus(t *testing.T, text string) {
	t.Helper()
	var got rig.Result
	if !rig.WaitUntil(waitTimeout, func() bool {
		got = n.Admin(t, "status")
		return strings.Contains(got.Out, text)
	}) {
		t.Fatalf("the status of %s lacks %q: %s", n.Name, text, got)
	}
}

// findUpgradeGate returns the command on a page of the manual for which a script waits before it upgrades the next node.
func findUpgradeGate(t *testing.T, page string) string {
	t.Helper()
	gate := regexp.MustCompile(`(?m)^moniker admin status --json \| jq .*$`).FindString(page)
	if gate == "" {
		t.Fatalf("the page has no such command:\n%s", page)
	}
	return gate
}

func currentUpgradeGate(t *testing.T) string {
	page, err := os.ReadFile("../../docs/nodes.md")
	must(t, err)
	return findUpgradeGate(t, string(page))
}

func releasedUpgradeGate(t *testing.T) string {
	return findUpgradeGate(t, readReleasedFile(t, previousRelease(), "docs/upgrade.md"))
}

// awaitUpgradeGate waits until the command succeeds or fails on the machine of each node, as wanted.
func (c teamWithPush) awaitUpgradeGate(gate string, wantOpen bool, nodes ...*node) {
	c.t.Helper()
	const moniker = `program=$1 dir=$2; moniker() { "$program" "$@" --dir "$dir"; }; `
	for _, n := range nodes {
		var got rig.Result
		if !rig.WaitUntil(waitTimeout, func() bool {
			got = runLocal(c.t.Context(), "sh", "-c", moniker+gate, "sh", n.Program, n.Dir)
			return (got.Exit == 0) == wantOpen && got.Out != ""
		}) {
			c.t.Fatalf("%s\nanswers on %s with %s", gate, n.Name, got)
		}
	}
}

// checkUpgradeGates checks that the commands of both manuals succeed, but not while the last node is down. The released
// command runs on every node, and the current one on the upgraded nodes.
func (c teamWithPush) checkUpgradeGates() {
	await := func(wantOpen bool, nodes []*node) {
		upgraded := slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return n.Program != program })
		c.awaitUpgradeGate(releasedUpgradeGate(c.t), wantOpen, nodes...)
		c.awaitUpgradeGate(currentUpgradeGate(c.t), wantOpen, upgraded...)
	}
	await(true, c.nodes)
	last := c.nodes[2]
	last.shutDown(c.t)
	await(false, c.nodes[:2])
	last.start(c.t, last.Program)
	await(true, c.nodes)
}

// countCalls returns the number of calls that a user has made in #lobby.
func (c teamWithPush) countCalls(user string) (calls int) {
	for line := range strings.Lines(clusterDriver{c.t, c.nodes[0]}.mustExec("alice", "history --json lobby").Out) {
		if strings.Contains(line, `"call":true`) && strings.Contains(line, `"nick":"`+user+`"`) {
			calls++
		}
	}
	return calls
}

// holdReleasedDrill runs the drill.sh of the previous release's package with OpenSSH, and lets alice and bob answer.
func (c teamWithPush) holdReleasedDrill() rig.Result {
	t := c.t
	const ssh = `ssh() { command ssh -F none -o IdentitiesOnly=yes -o UserKnownHostsFile="$HOME/.ssh/known_hosts" "$@"; }` + "\n"
	args := []string{"-c", ssh + readReleasedFile(t, previousRelease(), "cmd/moniker/package/drill.sh"), "drill.sh"}
	for _, n := range c.nodes {
		args = append(args, "ssh://"+n.SSH)
	}
	before := c.countCalls("drill")
	home := createClientHome(t, "drill", c.nodes)
	must(t, os.Rename(filepath.Join(home, ".ssh", "id_ed25519"), filepath.Join(home, ".ssh", "drill")))
	drill := startProcess(t, "sh", []string{"HOME=" + home}, args...)
	rig.Eventually(t, waitTimeout, "the drill calls", func() bool { return drill.Ended() || c.countCalls("drill") > before })
	for _, user := range []string{"alice", "bob"} {
		clusterDriver{t, c.nodes[0]}.sendLines(user, "here")
	}
	rig.Eventually(t, waitTimeout, "the drill ends", drill.Ended)
	return rig.Result{Exit: drill.ExitCode(), Out: drill.Out.String(), Err: drill.Err.String()}
}

// checkWebhookCalls posts an alert that must become a call.
func (c teamWithPush) checkWebhookCalls(webhook, text string) {
	before := c.countCalls("alerts")
	status, body, err := postAlert(webhook, "<!channel> "+text)
	if err != nil || status != http.StatusOK {
		c.t.Fatalf("the webhook answers %d: %s %v", status, body, err)
	}
	rig.Eventually(c.t, waitTimeout, "the alert calls", func() bool { return c.countCalls("alerts") == before+1 })
}

// The scripts run while one node is upgraded, when all are and `admin upgrade` has run, and after a rollback of all.
func TestDrillWebhookAndUpgradeScriptOfPreviousReleaseKeepWorking(t *testing.T) {
	requireReleaseBinaries(t)
	rig.RequireTools(t, "ssh", "jq")
	t.Parallel()
	t.Run("ntfy is up", func(t *testing.T) {
		t.Parallel()
		ntfy := startPushServer(t, ports.FreeAddr(t))
		c := startTeamWithPush(t, previousRelease(), ntfy.url)
		c.upgradeWithReleasedScripts(func() {
			rig.Eventually(t, waitTimeout, "the alert rings the phone of bob", func() bool {
				return slices.ContainsFunc(ntfy.received(c.topics["bob"]), func(p pushRequest) bool { return p.Priority == callPriority })
			})
			c.holdReleasedDrill().Want(t, 0, "2 of 2 have answered")
			ntfy.forget()
		})
	})
	t.Run("ntfy is down", func(t *testing.T) {
		t.Parallel()
		c := startTeamWithPush(t, previousRelease(), "http://"+ports.FreeAddr(t))
		c.upgradeWithReleasedScripts(func() {
			drill := c.holdReleasedDrill().Want(t, 1)
			if strings.Count(drill.Out, "the push test failed") != len(c.nodes) || !strings.Contains(drill.Out, "2 of 2 have answered") {
				t.Errorf("the drill must name each node, and still call: %s", drill)
			}
			c.nodes[0].awaitStatus(t, "the leader cannot push and no voter can stand in")
		})
	})
}

// upgradeWithReleasedScripts upgrades the cluster in two phases, and rolls it back in a third. Each phase runs the
// webhook, checkDrill and the upgrade script. The webhook is never restarted.
func (c teamWithPush) upgradeWithReleasedScripts(checkDrill func()) {
	t, first := c.t, c.nodes[0]
	webhook := startWebhook(t, buildPreviousRelease(t), c.nodes...)
	checkScripts := func(phase string) {
		t.Log(phase)
		makeLeader(t, first)
		c.checkWebhookCalls(webhook, phase)
		checkDrill()
		c.checkUpgradeGates()
	}
	c.restartWithCurrentBinary(first)
	checkScripts("one node is upgraded")
	for _, n := range c.nodes { // The first node restarts too, because it takes only one test push a minute from the drill.
		c.restartWithCurrentBinary(n)
	}
	first.RetryAdmin(t, "upgrade")
	checkScripts("all nodes are upgraded")
	for _, n := range c.nodes {
		c.rollBack(n)
	}
	checkScripts("all nodes are rolled back")
}

// awaitCallFrom waits until a user's phone rings, and checks that only the given node has pushed.
func (c teamWithPush) awaitCallFrom(ntfy *pushServer, n *node, user string) pushRequest {
	c.t.Helper()
	last := ntfy.await(c.t, c.topics[user])
	for _, push := range ntfy.received(c.topics[user]) {
		if push.authorization != authorizationOf(n) || push.Priority != callPriority {
			c.t.Errorf("want only a call from %s, and %s has got %+v", n.Name, user, push)
		}
	}
	return last
}

// Each call rings another user, because a phone gets only one call a minute.
func TestNodesOfBothReleasesStandInForEachOther(t *testing.T) {
	requireReleaseBinaries(t)
	rig.RequireTools(t, "jq")
	t.Parallel()
	ntfy := startPushServer(t, ports.FreeAddr(t))
	c := startTeamWithPush(t, previousRelease(), ntfy.url)
	n1, n2, n3 := c.nodes[0], c.nodes[1], c.nodes[2]
	n2.env = []string{"MONIKER_PUSH=off"} // Only n1 and n3 can push.
	c.restartWithCurrentBinary(n2)
	c.restartWithCurrentBinary(n3)
	for _, step := range []struct {
		leader, standIn *node
		caller, called  string
	}{{n1, n3, "alice", "bob"}, {n3, n1, "bob", "alice"}} {
		ntfy.cutOff.Store(authorizationOf(step.leader), true)
		makeLeader(t, step.leader)
		// `send --call` would exit with 1 if it saw the failure before the stand-in.
		clusterDriver{t, n2}.sendLines(step.caller, "/call "+step.called+" the leader cannot push")
		step.leader.awaitStatus(t, step.standIn.Name+" stands in for the leader")
		c.awaitCallFrom(ntfy, step.standIn, step.called)
		ntfy.cutOff.Delete(authorizationOf(step.leader))
		step.leader.shutDown(t) // A node that starts tests its pushes at once.
		step.leader.start(t, step.leader.Program)
		step.leader.RetryAdmin(t, "status", "--strict")
	}
}

func TestButtonOfPreviousReleaseWorksAfterUpgrade(t *testing.T) {
	requireReleaseBinaries(t)
	rig.RequireTools(t, "jq")
	t.Parallel()
	ntfy := startPushServer(t, ports.FreeAddr(t))
	c := startTeamWithPush(t, previousRelease(), ntfy.url)
	n1 := c.nodes[0]
	ntfy.awaitTestPost(t, pushTokenOf(n1))
	makeLeader(t, n1)
	clusterDriver{t, n1}.mustExec("alice", "send --call lobby before the upgrade")
	button := ntfy.awaitButton(t, c.topics["bob"])
	for _, n := range c.nodes {
		c.restartWithCurrentBinary(n)
	}
	c.checkTapAnswersCall(button, "bob")
}

// The cluster is at feature level 7, and one node still runs the previous release.
func TestCallsGetButtonOnlyAfterAdminUpgrade(t *testing.T) {
	requireReleaseBinaries(t)
	rig.RequireTools(t, "jq")
	t.Parallel()
	ntfy := startPushServer(t, ports.FreeAddr(t))
	c := startTeamWithPush(t, releaseNamed("0.8.0"), ntfy.url, "carol")
	n1, n2, n3 := c.nodes[0], c.nodes[1], c.nodes[2]
	n2.env = append(n2.env, "MONIKER_PUSH_TEXT=true")
	c.restartWithCurrentBinary(n2)
	c.restartWithCurrentBinary(n3)
	ntfy.awaitTestPost(t, pushTokenOf(n2))
	makeLeader(t, n2)
	clusterDriver{t, n1}.mustExec("alice", "send --call @carol only the feature level keeps the button away")
	if push := c.awaitCallFrom(ntfy, n2, "carol"); len(push.Actions) > 0 {
		t.Errorf("the call has a button at feature level 7: %+v", push)
	}

	c.restartWithCurrentBinary(n1)
	makeLeader(t, n2)
	n2.RetryAdmin(t, "upgrade")
	clusterDriver{t, n1}.mustExec("alice", "send --call lobby the level is raised")
	if push := c.awaitCallFrom(ntfy, n2, "bob"); !strings.Contains(push.Message, "the level is raised") {
		t.Errorf("the call lacks its text: %+v", push)
	}
	c.checkTapAnswersCall(ntfy.awaitButton(t, c.topics["bob"]), "bob")
}

// checkTapAnswersCall lets a user tap the button of alice's call in #lobby.
func (c teamWithPush) checkTapAnswersCall(button pushButton, user string) {
	t := c.t
	button.tap(t)
	clusterDriver{t, c.nodes[0]}.awaitComing("alice", "lobby", user)
	if roll := sshExec(t, c.nodes[0].SSH, "alice", "rollcall --json lobby"); !strings.Contains(roll.Out, `"coming":["`+user+`"]`) {
		t.Errorf("the roll must list %s as coming: %s", user, roll)
	}
}

// The cluster is at feature level 7, and no upgraded node may raise it by itself.
func TestCallsInARowAllCallOnlyAfterAdminUpgrade(t *testing.T) {
	requireReleaseBinaries(t)
	rig.RequireTools(t, "jq")
	t.Parallel()
	c := startTeamWithPush(t, releaseNamed("0.8.0"), startPushServer(t, ports.FreeAddr(t)).url)
	checkTwoCalls := func(room string, wantSecondExit int) {
		t.Helper()
		clusterDriver{t, c.nodes[0]}.mustExec("bob", "join "+room) // A call exits with 0 only if it rings a phone.
		for _, caller := range []string{"alice", "alerts"} {       // People and bots have separate intervals.
			clusterDriver{t, c.nodes[0]}.mustExec(caller, "join "+room)
			sshExec(t, c.nodes[0].SSH, caller, "send --call "+room+" the disk is almost full").Want(t, 0)
			sshExec(t, c.nodes[1].SSH, caller, "send --call "+room+" the database is down").Want(t, wantSecondExit)
		}
	}
	for _, n := range c.nodes {
		c.restartWithCurrentBinary(n)
		checkTwoCalls("after-"+n.Name, exitRefused)
	}
	c.nodes[0].RetryAdmin(t, "upgrade")
	checkTwoCalls("lobby", 0)
	awaitAllApplied(t, c.nodes[0])
	if people, bots := c.countCalls("alice"), c.countCalls("alerts"); people != 2 || bots != 2 {
		t.Errorf("#lobby has %d calls of the person and %d of the bot, want 2 each", people, bots)
	}
}
