package compat

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"moniker/fsm"
)

// TestJobsOfReleasesSurviveUpgradeDuringBursts runs the scripts, jobs and bots from a release's manual while its
// cluster is upgraded, rolled back and upgraded again during bursts of faults. In each phase, one colleague leaves the
// key file and another joins it. A release that has the newest feature level gets no `admin upgrade`.
func TestJobsOfReleasesSurviveUpgradeDuringBursts(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	forEachRelease(t, releasesSince("0.3.0"), func(t *testing.T, from release) {
		forEachSeed(t, from, func(r *upgradeTrial) { upgradeWithJobs(r, from) })
	})
}

func upgradeWithJobs(r *upgradeTrial, from release) {
	t := r.t
	staff := &staff{hasTeam: from.level >= fsm.KeyListLevel, hasAuthority: from.level >= 5}
	staff.setUp(t, r.nodes)
	clusterDriver{t, r.nodes[0]}.forceSnapshots(r.nodes)
	j := startJobs(t, r.nodes, from, staff.syncCommand(), staff.file())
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
	hasTeam      bool // the release has `team sync`
	hasAuthority bool // the release accepts certificates
	leavers      int  // number of colleagues who have left
}

// colleague returns the test user with the given number. If possible, every second colleague has only certificates.
func (s *staff) colleague(number int) string {
	if s.hasAuthority && number%2 == 1 {
		return fmt.Sprint("colleague", number, "@", currentAuthority)
	}
	return fmt.Sprint("colleague", number)
}

func (s *staff) users() []string {
	return []string{"alice", "bob", "carol", "ci", "alerts", "echo", "logger", s.colleague(s.leavers)}
}

func (s *staff) syncCommand() string {
	if s.hasTeam {
		return "admin team sync"
	}
	return "admin allow sync"
}

// file returns the input of the sync job. Carol has the second key "phone". Only a team file lists that key, because
// the allowlist of 0.3.0 admits all keys of a user.
func (s *staff) file() string {
	var file strings.Builder
	for _, user := range s.users() {
		if s.hasTeam {
			file.WriteString(nickOf(user) + " ")
		}
		file.WriteString(publicKeyLine(user))
	}
	if s.hasTeam {
		file.WriteString("carol " + publicKeyLine("phone"))
	}
	return file.String()
}

// setUp makes alice an operator, and closes the cluster to all users but the staff.
func (s *staff) setUp(t *testing.T, nodes []*node) {
	first := nodes[0]
	first.RetryAdmin(t, "operator", "add", fingerprint("alice"))
	if !s.hasTeam {
		first.RetryAdmin(t, "setting", "set", "registration.auto", "1")
	}
	script := &job{t: t, name: "setup", nodes: nodes}
	must(t, script.ssh("alice", s.syncCommand(), s.file()))
	must(t, script.ssh("carol", "join lobby", ""))
	must(t, script.ssh("logger", "join lobby", ""))
	if !s.hasTeam {
		first.RetryAdmin(t, "key", "add", "carol", fingerprint("phone"))
		first.RetryAdmin(t, "setting", "set", "allowlist", "1")
	}
	if s.hasAuthority {
		clusterDriver{t, first}.sendLines("bob", "/who")
		clusterDriver{t, first}.sendLines("alice", "/private #ops", "/invite bob")
		awaitOffline(t, first, "alice")
	}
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
