package admin

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"moniker/cmd/moniker/cli"
	"moniker/sshfront"
)

// newTeamOfThree returns a cluster whose team is ann, ben and cy. ann is its operator.
func newTeamOfThree(t *testing.T) *fakeCluster {
	f := newAuditedCluster(t)
	f.syncTeam("", "ann ann", "ben ben", "cy cy")
	f.runAndExpectOutput("operator add ann")
	return f
}

func TestSyncThatLocksOutMostMembersNeedsConsent(t *testing.T) {
	f := newTeamOfThree(t)
	expectExactOutput(t, f.syncTeam("", "ann ann", "ben new", "vera vera"), cli.Failed, "", ""+
		"moniker: nothing was changed, because this file would lock out 2 of 3 users: ben, cy.\n"+
		"  ben is on hold, because only new keys would get the account of ben, with its rights, rooms and direct messages.\n"+
		"  If the ben who has the nickname now is another user, first sync without that name's lines, and run: moniker admin nick release ben\n"+
		"  To agree, repeat the command with: --confirm ben\n")
	if got := f.syncTeam("", "ben new"); strings.Contains(got.err, "--confirm") || !strings.Contains(got.err, "ben is on hold") {
		t.Errorf("--confirm is not enough for this file, and the refusal is: %s", got.err)
	}
	otherTeam := teamFile("w w", "x x", "y y", "z z")
	f.expectNoChange(teamRequest("", otherTeam), 1, "lock out 3 of 3 users", "team list --file", "add --yes")
	f.expectNoChange(teamRequest("--dry-run", otherTeam), 0, "left", "Without consent nothing would be changed")
	expectOutputContains(t, f.syncTeam("--confirm ben", "ann ann", "ben new"), cli.Done, "left")
	expectOutputContains(t, f.syncTeam("", "ann ann"), cli.Done, "left") // half of the team is no majority
	expectOutputContains(t, f.syncTeam("--confirm ann", "ann phone"), cli.Done, "key removed")
	expectOutputContains(t, f.runRequest(teamRequest("--yes", otherTeam)), cli.Done, "The team has 4 users")
}

func TestSyncThatTakesItsCallersRightsNeedsConsent(t *testing.T) {
	f := newTeamOfThree(t)
	asAnn := func(options string, pairs ...string) sshfront.AdminRequest {
		r := teamRequest(options, teamFile(append(pairs, "ben ben", "cy cy")...))
		r.Who, r.Key = keyFingerprint("ann").Own(), keyFingerprint("ann")
		return r
	}
	f.expectNoChange(asAnn(""), 1, "would take your own operator rights, and lock out 1 of 3 users: ann.")
	f.expectNoChange(asAnn("", "ann phone"), 1, "your own operator rights", "--confirm ann")
	expectOutputContains(t, f.runRequest(asAnn("--confirm ann", "ann phone")), cli.Done, "Your own key")
	if !f.State.IsOperator(f.loginIdentity("phone")) {
		t.Error("ann has lost her rights with her key")
	}
}

func TestOnlyAnAnswerOfYesConsentsToTheLockoutThatWasShown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newTeamOfThree(t)
		request := func(ask func(context.Context, string) (string, error)) sshfront.AdminRequest {
			r := teamRequest("", teamFile("ann ann"))
			r.Ask = ask
			return r
		}
		f.expectNoChange(request(answerWith("n")), 1, "nothing was changed")
		f.expectNoChange(request(func(ctx context.Context, _ string) (string, error) {
			<-ctx.Done()
			return "", ctx.Err()
		}), 1, "nothing was changed, because")
		expectOutputContains(t, f.runRequest(request(func(_ context.Context, shown string) (string, error) {
			if !strings.Contains(shown, "lock out 2 of 3 users: ben, cy.") {
				t.Errorf("the question is %q", shown)
			}
			f.syncTeam("", "ann ann", "ben ben", "cy cy", "dee dee")
			return "y", nil
		})), cli.Failed, "nothing was changed, because this file would lock out 3 of 4")
		expectOutputContains(t, f.runRequest(request(answerWith("y"))), cli.Done, "The team has 1 user")
	})
}

func TestFirstSyncThatLocksOutMostListedUsersNeedsConsent(t *testing.T) {
	f := newAuditedCluster(t)
	f.runArgs("allow", "add", generateKey("ann").line, generateKey("phone").line, generateKey("ben").line)
	expectOutputContains(t, f.run(noTerminal, "team list --file"), cli.Failed, "has no team", "allow add KEY")
	f.expectNoChange(teamRequest("", teamFile("vera vera")), 1, "lock out 3 of 3 users", "admin allow list")
	expectOutputContains(t, f.syncTeam("", "ann ann", "ann phone"), cli.Done, "key removed")
}

func TestAnswerOfYesGivesNoAccountToOnlyNewKeys(t *testing.T) {
	for name, lines := range map[string][]string{
		"ben":  {"ben new"},
		"bert": {"bert lost", "bert new"}, // a removed key names the account, but cannot log in
	} {
		f := newAuditedCluster(t)
		f.syncTeam("", "ann ann", "ben ben", "ben lost", "cy cy", "dee dee")
		f.syncTeam("", "ann ann", "ben ben", "dee dee")
		file := teamFile(append(lines, "ann ann", "cy cy", "dee dee")...)
		r := teamRequest("", file)
		r.Ask = func(_ context.Context, shown string) (string, error) {
			if !strings.Contains(shown, "Even after a yes, "+name+" stays out") || strings.Contains(shown, "cy stays out") {
				t.Errorf("the question is %q", shown)
			}
			return "y", nil
		}
		expectOutputContains(t, f.runRequest(r), cli.Failed, "repeat the command with: --confirm "+name+"\n")
		if f.loginIdentity("new") != "" || f.loginIdentity("ben") != "" || f.loginIdentity("cy") == "" {
			t.Errorf("after a yes for %s, the list is %v", name, f.State.ListedKeys())
		}
		f.runRequest(teamRequest("--confirm "+name, file))
		if got := f.loginIdentity("new"); got != keyFingerprint("ben").Own() {
			t.Errorf("after --confirm %s, the new key logs in as %q", name, got)
		}
	}
}

func TestLockoutWithOnlyNewKeysIsRefusedWithoutQuestion(t *testing.T) {
	f := newTeamOfThree(t)
	request := func(options string) sshfront.AdminRequest {
		r := teamRequest(options, teamFile("ann one", "ben two", "cy cy"))
		r.Ask = func(_ context.Context, shown string) (string, error) {
			t.Errorf("the sync asks %q", shown)
			return "y", nil
		}
		return r
	}
	f.expectNoChange(request(""), 1, "lock out 2 of 3 users", "--confirm ann --confirm ben")
	expectOutputContains(t, f.runRequest(request("--confirm ann --confirm ben")), cli.Done, "The team has 3 users")
}
