package admin

import (
	"strings"
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront"
)

// newSuspendedCluster returns a healthy cluster whose logins are suspended. The keys laptop and stolen are listed.
func newSuspendedCluster(t *testing.T) *fakeCluster {
	f := newDefaultCluster(t, fsm.Newest)
	f.status.Nodes[0].Reachable = true
	expectOutputContains(t, f.runLocally("allow add -", fingerprintLines("laptop stolen")), cli.Done)
	f.suspendLogins()
	return f
}

func (f *fakeCluster) suspendLogins() {
	f.State.SuspendLogins()
	f.Index = f.State.Applied()
}

// runLocally runs a command through the node's socket, with the given standard input.
func (f *fakeCluster) runLocally(line, input string) callResult {
	return f.runRequest(sshfront.AdminRequest{Args: strings.Fields(line), Stdin: strings.NewReader(input)})
}

func TestStatusReportsSuspendedLoginsAsDegraded(t *testing.T) {
	f := newSuspendedCluster(t)
	expectOutputContains(t, f.run(noTerminal, "status --check"), cli.Done,
		"\nLogins are suspended after a restore", "admin team sync FILE\n", "admin allow sync FILE\n", "admin setting set allowlist 1\n")
	expectOutputContains(t, f.run(noTerminal, "status --strict --json"), cli.Degraded,
		`"degraded":true`, `"logins_suspended":true`, "degraded: logins are suspended after a restore or recovery.", "admin team sync FILE\n")
	expectOutputContains(t, f.run(noTerminal, "setting get allowlist --json"), cli.Done, `"value":"1"`, `"set_by":"restore"`)
	f.run(noTerminal, "setting set allowlist 1")
	if got := f.run(noTerminal, "status --strict --json"); got.exit != cli.Done || strings.Contains(got.out, "suspended") {
		t.Errorf("after logins were resumed: %+v", got)
	}
}

func TestStatusDoesNotReportSuspensionFromOldSnapshot(t *testing.T) {
	f := newSuspendedCluster(t)
	config := f.config()
	config.CaughtUp = make(chan struct{})
	var out strings.Builder
	dispatchRequest(t.Context(), New(f, f, config), sshfront.AdminRequest{Args: []string{"status"}, Stdout: &out, Stderr: &out})
	if !strings.Contains(out.String(), "feature level") || strings.Contains(out.String(), "suspended") {
		t.Errorf("a node that has not caught up prints\n%s", &out)
	}
}

func TestOnlySyncOrSettingResumesLogins(t *testing.T) {
	for _, c := range []struct {
		command, keys string
		resumes       bool
	}{
		{"setting set allowlist 1", "", true},
		{"setting set allowlist 0", "", true},
		{"allow sync -", "laptop", true},
		{"allow sync -", "laptop stolen", true},
		{"allow sync - --dry-run", "laptop", false},
		{"allow add -", "phone", false},
		{"allow remove -", "stolen", false},
		{"allow list", "", false},
		{"operator add -", "laptop", false},
	} {
		f := newSuspendedCluster(t)
		got := f.runLocally(c.command, fingerprintLines(c.keys))
		if got.exit != cli.Done || f.State.LoginsSuspended() == c.resumes ||
			strings.Contains(got.err, "Logins are resumed.\n") != c.resumes || strings.Contains(got.err, suspensionNotice) == c.resumes {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestInterruptedAllowSyncNeverAdmitsRemovedKey(t *testing.T) {
	for entries := 1; ; entries++ {
		f := newSuspendedCluster(t)
		f.failsFrom = f.Index + id.Index(entries)
		got := f.runLocally("allow sync -", fingerprintLines("laptop phone"))
		if f.State.LoginsSuspended() == (got.exit == cli.Done) {
			t.Fatalf("after %d entries, the exit status does not match the suspension: %+v", entries, got)
		}
		if got.exit != cli.Done {
			continue
		}
		last, _ := f.changes[len(f.changes)-1].(fsm.SetSetting)
		if last.Name != setting.Allowlist || f.loginIdentity("stolen") != "" {
			t.Errorf("the changes are %+v", f.changes)
		}
		return
	}
}

func TestSuspensionOfOldDataOutlastsConversion(t *testing.T) {
	f := newDefaultCluster(t, fsm.KeyListLevel-1)
	f.mustApply(inc1, fsm.Allow{Identity: keyFingerprint("laptop").Own()})
	f.mustApply(inc1, fsm.SetSetting{Name: setting.Allowlist, Value: 1})
	f.suspendLogins()
	expectOutputContains(t, f.runLocally("allow sync -", fingerprintLines("laptop")), cli.NoLeader, oldDataProblem)
	f.mustApply(0, fsm.RaiseLevel{Level: fsm.Oldest})
	expectOutputContains(t, f.runLocally("allow sync -", fingerprintLines("laptop")), cli.Done, "Logins are resumed.")
}

func TestAllowSyncWithoutDifferenceResumesTeamUnasked(t *testing.T) {
	f := newEmptyCluster(t)
	f.syncTeam("", "ann laptop")
	f.suspendLogins()
	expectOutputContains(t, f.runLocally("allow sync -", fingerprintLines("laptop")), cli.Done, "Logins are resumed.")
}
