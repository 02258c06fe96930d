package compat

import (
	"os"
	"slices"
	"syscall"
	"testing"

	"moniker/test/chaos/autopsy"
)

// createLevel5Data creates a default room and a former one, adds these members to the team, and returns the new team:
//
//	sso       has only certificates, whose authority is replaced, and then turns on pushes with text
//	pushed    has push on
//	robbed    had push on, and has lost its topic through a ban
//	newcomer  has never logged in
//
// The names of the users and rooms begin with prefix. The allowlist is off afterwards, so that other users can create
// more data.
func (d clusterDriver) createLevel5Data(prefix string, team []string) []string {
	current, retired := prefix+"-sso@"+currentAuthority, prefix+"-sso@"+retiredAuthority
	pushed, robbed := prefix+"-pushed", prefix+"-robbed"
	d.runSSHAdmin("room default #" + prefix + "-welcome")
	d.runSSHAdmin("room default #" + prefix + "-ordinary")
	team = append(team, pushed, robbed, prefix+"-newcomer")
	sync := func(sso string) {
		d.runLocalAdmin("team sync --yes " + writeTeamFile(d.t, append(slices.Clone(team), sso)...))
	}
	sync(retired)
	d.sendLines(retired, "/msg pete signed by the first authority")
	sync(retired + " " + current)
	sync(current)
	d.runSSHAdmin("room default #" + prefix + "-ordinary --off")

	d.sendLines(current, "/set push text")
	d.sendLines(pushed, "/set push on", "/set push off", "/set push on")
	d.sendLines(robbed, "/set push on")
	d.runSSHAdmin("ban add " + robbed)
	d.runSSHAdmin("ban remove " + robbed)
	d.runSSHAdmin("setting set allowlist 0")
	return append(team, current)
}

// recordAccounts adds to l the identities of the users with certificates, and the topics of the users with push, as the
// release shows them. It writes l to path.
func (d clusterDriver) recordAccounts(path string, l listing) {
	for _, prefix := range []string{"early", "late"} {
		sso := prefix + "-sso@" + currentAuthority
		l["identity of "+sso] = d.identityOf(sso)
		for _, user := range []string{sso, prefix + "-pushed"} {
			l["topic of "+user] = d.pushTopic(user)
		}
	}
	must(d.t, os.WriteFile(path, l.format(), 0o644))
}

// identityOf returns the identity as which a test user logs in.
func (d clusterDriver) identityOf(user string) string {
	d.t.Helper()
	b := connectBot(d.t, d.n1, user)
	defer b.close()
	owner, _ := b.request(`{"do":"hello","version":1,"person":true}`)["owner"].(string)
	return owner
}

// recordInheritedKeys records a single server that 0.3.0 has bootstrapped and the release has upgraded. The three
// recorded nodes can have no inherited keys, because the release itself has bootstrapped them. The keys of heir are
// inherited, and the operator lists heir-listed again. Push is turned off.
func recordInheritedKeys(t *testing.T, rel release) {
	n := newNode(t, t.TempDir(), "n1")
	n.metrics = ""
	n.start(t, buildRelease(t, releaseNamed("0.3.0")), "--init")
	d := clusterDriver{t, n}
	d.sendLines("heir", "/register")
	for _, command := range []string{
		"operator add $alice", "allow add $heir $bob", "key add heir ${heir-phone}", "key add heir ${heir-listed}", "setting set allowlist 1",
	} {
		d.runLocalAdmin(os.Expand(command, fingerprint))
	}
	n.Stop(t, syscall.SIGTERM)
	n.env = []string{"MONIKER_PUSH=off"}
	n.start(t, buildRelease(t, rel))
	n.RetryAdmin(t, "upgrade")
	d.runLocalAdmin("allow add " + fingerprint("heir-listed"))
	d.writeBackup(rel.dataPath("inherited-backup"))
	index := awaitAllApplied(t, n)
	n.Stop(t, syscall.SIGKILL)
	packDataDir(t, n.Dir, rel.dataPath("inherited.tar.gz"))
	state, err := autopsy.Replay(n.Dir, index)
	must(t, err)
	writeAdminOutputs(t, state, index, rel.dataPath("inherited.json"), []string{"allow list", "key list heir"})
}
