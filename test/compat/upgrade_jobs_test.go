package compat

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"moniker/fsm"
)

// TestJobsOfPreviousReleaseSurviveUpgradeDuringBursts runs the scripts, jobs and bots from the previous release's
// manual while its cluster is upgraded, rolled back and upgraded again during bursts of faults. In each phase, one
// colleague leaves the key file and another joins it. If there is a newer feature level, `admin upgrade` follows.
func TestJobsOfPreviousReleaseSurviveUpgradeDuringBursts(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	forEachSeed(t, previousRelease(), upgradeWithJobs)
}

func upgradeWithJobs(r *upgradeTrial) {
	t, from, staff := r.t, previousRelease(), &staff{}
	staff.setUp(t, r.nodes)
	clusterDriver{t, r.nodes[0]}.forceSnapshots(r.nodes)
	j := startJobs(t, r.nodes, staff.file())
	replaceColleague := func() {
		staff.leavers++
		j.keyFile.Store(staff.file())
	}
	checkPhase := func(name string) {
		t.Logf("checking the jobs %s", name)
		j.awaitSuccesses()
		staff.checkAccess(t, r.nodes)
	}
	installOnEachNode := func(step, binary string) {
		for _, i := range r.rng.Perm(len(r.nodes)) {
			r.runDuringBurst(func(b *faultBurst) {
				replaceColleague()
				b.install(r.nodes[i], binary)
			})
			checkPhase("after the " + step + " of " + r.nodes[i].Name)
		}
	}

	replaceColleague()
	checkPhase("on the release")
	installOnEachNode("upgrade", program)
	installOnEachNode("rollback", buildRelease(t, from))
	installOnEachNode("second upgrade", program)
	if from.level < fsm.Newest {
		r.runDuringBurst(func(b *faultBurst) {
			replaceColleague()
			b.startAdminCommand("upgrade")
		})
		r.nodes[0].RetryAdmin(t, "upgrade") // The faults may have prevented the first attempt.
		checkPhase("across admin upgrade")
	}
	replaceColleague()
	checkPhase("at the newest feature level")

	j.finish()
	if j.monitoredLevel != fsm.Newest {
		t.Errorf("the monitor reports feature level %d", j.monitoredLevel)
	}
}

// staff is the group of users whose keys the sync job maintains. It has the permanent users and one colleague.
type staff struct {
	leavers int // number of colleagues who have left
}

// colleague returns the test user with the given number. Every second colleague has only certificates.
func (s *staff) colleague(number int) string {
	if number%2 == 1 {
		return fmt.Sprint("colleague", number, "@", currentAuthority)
	}
	return fmt.Sprint("colleague", number)
}

func (s *staff) users() []string {
	return []string{"alice", "bob", "carol", "ci", "alerts", "echo", "logger", "pager", s.colleague(s.leavers)}
}

// file returns the team file of the sync job. Carol has the second key "phone".
func (s *staff) file() string {
	var file strings.Builder
	for _, user := range s.users() {
		file.WriteString(nickOf(user) + " " + publicKeyLine(user))
	}
	return file.String() + "carol " + publicKeyLine("phone")
}

// setUp makes alice an operator, and closes the cluster to all users but the staff.
func (s *staff) setUp(t *testing.T, nodes []*node) {
	first := nodes[0]
	first.RetryAdmin(t, "operator", "add", fingerprint("alice"))
	script := &job{t: t, name: "setup", nodes: nodes}
	must(t, script.ssh("alice", "admin team sync", s.file()))
	first.RetryAdmin(t, "bot", "add", "pager") // The job ci stays unmarked, because echo.py answers no bot.
	must(t, script.ssh("carol", "join lobby", ""))
	must(t, script.ssh("logger", "join lobby", ""))
	clusterDriver{t, first}.sendLines("bob", "/who")
	clusterDriver{t, first}.sendLines("alice", "/private #ops", "/invite bob")
	awaitOffline(t, first, "alice")
	must(t, script.ssh(s.colleague(0), "send lobby hello", ""))
}

// checkAccess checks that each node admits the staff and refuses the colleagues who have left.
func (s *staff) checkAccess(t *testing.T, nodes []*node) {
	t.Helper()
	awaitAllApplied(t, nodes[0])
	for _, n := range nodes {
		script := &job{t: t, name: "access check", nodes: []*node{n}}
		for _, key := range slices.Concat(s.users(), []string{"phone"}) {
			must(t, script.ssh(key, "who", ""))
		}
		must(t, script.ssh(s.colleague(s.leavers), "send lobby hello", ""))
		for i := range s.leavers {
			sshExec(t, n.SSH, s.colleague(i), "who").Want(t, 1, "list")
		}
	}
}
