package admin

import (
	"slices"
	"strings"
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
)

// newClusterWithSessions returns an open cluster in which five keys have sessions. The keys laptop and phone belong to
// one user. They and ben are listed. The operator op and stranger are not listed.
func newClusterWithSessions(t *testing.T) *fakeCluster {
	f := newEmptyCluster(t)
	f.mustApply(inc1, fsm.AddOperator{Identity: alice})
	for _, name := range []string{"laptop", "ben", "op", "stranger"} {
		commitLoginWithKey(f.Log, keyFingerprint(name), testNick(name))
	}
	f.mustApply(inc1, fsm.AssignKey{Who: keyFingerprint("laptop").Own(), Key: keyFingerprint("phone")})
	commitLoginWithKey(f.Log, keyFingerprint("phone"), testNick("laptop"))
	f.runWithStdin("allow add -", fingerprintLines("laptop phone ben"))
	f.runWithStdin("operator add -", fingerprintLines("op"))
	return f
}

func fingerprintLines(names string) (lines string) {
	for name := range strings.FieldsSeq(names) {
		lines += string(keyFingerprint(name)) + "\n"
	}
	return lines
}

// keysWithoutSession returns the keys of newClusterWithSessions whose sessions have ended.
func (f *fakeCluster) keysWithoutSession() string {
	open := map[id.Fingerprint]bool{}
	for _, s := range f.State.Lease().Sessions() {
		open[s.Print()] = true
	}
	all := []string{"laptop", "phone", "ben", "op", "stranger"}
	return strings.Join(slices.DeleteFunc(all, func(name string) bool { return open[keyFingerprint(name)] }), " ")
}

func TestTurningAllowlistOnEndsSessionsThatItExcludes(t *testing.T) {
	f := newClusterWithSessions(t)
	expectExactOutput(t, f.run(noTerminal, "setting set allowlist 0"), cli.Done, "", "")
	f.failsFrom = f.Index + 2 // after the audit entry and the setting
	expectOutputContains(t, f.run(noTerminal, "setting set allowlist 1"), cli.Failed, "The allowlist is on, but sessions that it excludes may still be open.")
	f.failsFrom = 0
	expectExactOutput(t, f.run(noTerminal, "setting set allowlist 1"), cli.Done, "", "Ended 1 session that the allowlist excludes.\n")
	if got := f.keysWithoutSession(); got != "stranger" {
		t.Errorf("the sessions of %q have ended", got)
	}
}

func TestRemovalEndsOnlySessionsThatItLocksOut(t *testing.T) {
	for _, c := range []struct {
		before, command, keys, ended string
	}{
		{"", "allow remove -", "phone", "laptop phone"},
		{"", "allow sync", "laptop", "phone ben"},
		{"", "allow sync --dry-run", "laptop", ""},
		{"", "operator remove -", "op", "op"},
		{"allow add -", "operator remove -", "op", ""},
		{"allow add -", "allow remove -", "op", ""},
		{"setting set allowlist 0", "allow remove -", "ben", ""},
	} {
		f := newClusterWithSessions(t)
		f.run(noTerminal, "setting set allowlist 1")
		if c.before != "" {
			expectOutputContains(t, f.runWithStdin(c.before, fingerprintLines(c.keys)), cli.Done)
		}
		expectOutputContains(t, f.runWithStdin(c.command, fingerprintLines(c.keys)), cli.Done)
		if got := f.keysWithoutSession(); got != strings.TrimSpace(c.ended+" stranger") {
			t.Errorf("%+v has ended the sessions of %q", c, got)
		}
	}
}

func TestRemovalFailsIfSessionsCannotBeEnded(t *testing.T) {
	f := newClusterWithSessions(t)
	f.run(noTerminal, "setting set allowlist 1")
	f.failsFrom = f.Index + 2 // after the audit entry and the removal
	expectOutputContains(t, f.runWithStdin("allow remove -", fingerprintLines("ben")), cli.Failed, "The list was changed, but sessions may still be open.")
}
