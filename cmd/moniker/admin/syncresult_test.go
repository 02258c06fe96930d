package admin

import (
	"strings"
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/sshfront"
)

// syncRequest returns `team sync` or `allow sync` for a file of generated keys, with a prefix before each line.
func syncRequest(command, prefix string, keys ...string) sshfront.AdminRequest {
	var file strings.Builder
	for _, key := range keys {
		file.WriteString(prefix + generateKey(key).line + "\n")
	}
	return sshfront.AdminRequest{Args: []string{command, "sync", "-"}, Stdin: strings.NewReader(file.String())}
}

func TestTeamSyncFailsWhileFileListsRemovedKey(t *testing.T) {
	f, file := newAuditedCluster(t), teamFile("ann laptop", "ann phone", "ben desk")
	f.runRequest(teamRequest("", file))
	f.syncTeam("", "ann laptop", "ben desk")
	f.expectNoChange(teamRequest("--dry-run", file), 1, "stays out: ann "+shortKey(keyFingerprint("phone")))
	f.expectNoChange(teamRequest("--json", file), 1, `"in_doubt":[],"stays_out":[{"nick":"ann","key":"`+string(keyFingerprint("phone"))+`"}]`)
	if got := f.runRequest(teamRequest("", file)); got.out != "" {
		t.Errorf("the team differs from the file, and the sync prints %q", got.out)
	}
	expectOutputContains(t, f.runRequest(teamRequest("", file+"cy")), cli.Failed, "lists a removed key", "cy was not changed")
	expectOutputContains(t, f.syncTeam("", "ann laptop", "ben desk"), cli.Done, "as before")
}

func TestBanDoesNotFailSync(t *testing.T) {
	f := newTeamOfThree(t)
	expectOutputContains(t, f.run(noTerminal, "ban add ben"), cli.Done)
	expectOutputContains(t, f.syncTeam("", "ann ann", "ben ben", "cy cy"), cli.Done, "ben is in the file, but is banned")
	expectOutputContains(t, f.runRequest(syncRequest("allow", "", "ann", "ben", "cy")), cli.Done)
}

func TestSyncThatListsRemovedKeyResumesLogins(t *testing.T) {
	for command, name := range map[string]string{"team": "ann ", "allow": ""} {
		f := newAuditedCluster(t)
		f.syncTeam("", "ann laptop", "ann lost")
		f.syncTeam("", "ann laptop")
		f.State.SuspendLogins()
		f.Index++
		got := f.runRequest(syncRequest(command, name, "laptop", "lost"))
		expectOutputContains(t, got, cli.Failed, "lists a removed key")
		if f.State.LoginsSuspended() || f.loginIdentity("laptop") == "" || f.loginIdentity("lost") != "" {
			t.Errorf("after %s sync, logins are suspended, or the list is wrong: %v", command, f.State.ListedKeys())
		}
	}
}

func TestTeamFileBeyondLimitIsRefusedInTwoLines(t *testing.T) {
	f := newTeamOfThree(t)
	f.run(noTerminal, "setting set limit.allowed 4")
	team := teamFile("ann ann", "ben ben", "cy cy")
	long := team + teamFile("dee dee", "eve eve")
	expectExactOutput(t, f.runRequest(teamRequest("--yes", long)), cli.Failed, "", ""+
		"moniker: nothing was changed, because the file has 5 entries, and the limit is 4.\n"+
		"  To allow more: moniker admin setting set limit.allowed 5\n")
	if got := f.runRequest(teamRequest("", team+strings.Repeat("dee\n", 5))); got.exit != 1 || strings.Count(got.err, "\n") != 2 {
		t.Errorf("a file with many skipped lines exits with %d: %s", got.exit, got.err)
	}
	f.run(noTerminal, "setting set limit.allowed 5")
	expectOutputContains(t, f.runRequest(teamRequest("", long)), cli.Done, "5 users")
}

func TestLinesThatTakeNoRoomDoNotCountAgainstLimit(t *testing.T) {
	f, team := newTeamOfThree(t), teamFile("ann ann", "ben ben", "cy cy")
	f.runRequest(teamRequest("", team+teamFile("ann lost")))
	f.runRequest(teamRequest("", team))
	f.run(noTerminal, "setting set limit.allowed 1") // below the size of the list
	expectOutputContains(t, f.runRequest(teamRequest("", "# a comment\n\n"+team+team+"ann\n")), cli.Done, "as before")
	expectOutputContains(t, f.runRequest(teamRequest("", team+teamFile("ann lost"))), cli.Failed, "lists a removed key")
	expectOutputContains(t, f.syncTeam("", "ann ann", "ben ben"), cli.Done, "left")
}
