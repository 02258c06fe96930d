package admin

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf16"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront"
)

// teamFile builds a team file from pairs such as "ann laptop". The first word of a pair is the nickname, and the
// second is passed to generateKey.
func teamFile(pairs ...string) string {
	var file strings.Builder
	for _, pair := range pairs {
		name, key, _ := strings.Cut(pair, " ")
		file.WriteString(name + " " + generateKey(key).line + "\n")
	}
	return file.String()
}

func keyFingerprint(key string) id.Fingerprint { return id.Fingerprint(generateKey(key).fingerprint) }

func teamRequest(options, file string) sshfront.AdminRequest {
	return sshfront.AdminRequest{Args: strings.Fields("team sync - " + options), Stdin: strings.NewReader(file)}
}

func (f *fakeCluster) syncTeam(options string, pairs ...string) callResult {
	return f.runRequest(teamRequest(options, teamFile(pairs...)))
}

// loginIdentity returns the identity that a generated key logs in as, or "" if the key cannot log in.
func (f *fakeCluster) loginIdentity(key string) id.Identity {
	who, valid := f.State.Keys().Who(keyFingerprint(key))
	if !valid || f.State.UnlistedKey(keyFingerprint(key)) {
		return ""
	}
	return who
}

// expectNoChange runs r, checks its exit status and output, and fails the test if it proposed anything.
func (f *fakeCluster) expectNoChange(r sshfront.AdminRequest, exit int, parts ...string) {
	f.t.Helper()
	index := f.Index
	expectOutputContains(f.t, f.runRequest(r), exit, parts...)
	if f.Index != index {
		f.t.Errorf("the call with %q has proposed something", parts)
	}
}

func TestTeamSyncShowsItsChanges(t *testing.T) {
	f := newAuditedCluster(t)
	file := teamFile("ann laptop", "ann phone")
	table := "" +
		"CHANGE            NAME   KEY              NOTE\n" +
		"joined            ann    " + shortKey(keyFingerprint("laptop")) + "  laptop\n" +
		"key added         ann    " + shortKey(keyFingerprint("phone")) + "  phone\n" +
		"operator removed  alice  " + shortKey(alice.First()) + "  -\n" +
		"allowlist on      -      -                other sessions end\n"
	f.expectNoChange(teamRequest("--dry-run", file), 0, table, "dry run")
	f.expectNoChange(teamRequest("--dry-run --json", file), 0,
		`{"change":"joined","nick":"ann","key":null,"note":null},{"change":"key added","nick":"ann","key":"`+string(keyFingerprint("laptop")))
	expectExactOutput(t, f.runRequest(teamRequest("", file)), cli.Done,
		table+"The team has 1 user with 2 keys.\nThe allowlist is on now, so only these keys can log in.\n",
		"alice loses the operator rights. To undo that, sync a file that admits this user, and run: moniker admin operator add "+string(alice)+"\n")
	if got := f.lastAuditedCommand(); !strings.HasPrefix(got, "team sync - < 5 changes: ann joined, ann key added SHA256:") {
		t.Errorf("the audit has %s", got)
	}
	f.expectNoChange(teamRequest("--json", file), 0, `{"changes":[],"users":1,"keys":2,"dry_run":false,"in_doubt":[],"stays_out":[]}`)
	expectOutputContains(t, f.run(noTerminal, "nick show ann"), cli.Done, "does not expire")
	f.advanceTime(time.Second)
	f.mustApply(0, fsm.Tick{})
	expectOutputContains(t, f.run(noTerminal, "nick show ann --json"), cli.Done, `"expires_in_ms":7776000000,`, `"team":true`)
	for _, line := range []string{"nick release ann", "nick unregister ann", "nick rename ann anna", "nick reserve ann " + newKey} {
		expectOutputContains(t, f.run(noTerminal, line), cli.Failed, "ann is a nickname of the team", "team sync")
	}
	expectOutputContains(t, f.run(noTerminal, "key add ann "+newKey), cli.Done, "Change its file too")
}

func TestTeamSyncToleratesFileEncodingAndFormatting(t *testing.T) {
	file := teamFile("zoë laptop", "zoë phone", "张伟 desk")
	wide := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(file)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	want := newAuditedCluster(t).runRequest(teamRequest("", file))
	for name, saved := range map[string]string{
		"UTF-16":         string(wide),
		"Windows":        "\ufeff" + strings.ReplaceAll(file, "\n", "\r\n"),
		"only CR":        strings.ReplaceAll(file, "\n", "\r"),
		"tabs":           strings.ReplaceAll(file, " ", "\t"),
		"no-break space": strings.ReplaceAll(file, " ", "\u00a0"),
		"comments":       "# our team\n\n  " + strings.ReplaceAll(file, "\n", "  \n # next\n\n"),
		"colons":         strings.ReplaceAll(file, " ssh-", ": ssh-"),
		"two columns":    strings.ReplaceAll(file, " ssh-", ",ssh-"),
		"wrapped":        strings.ReplaceAll(file, " AAAAC3Nza", "\nAAAAC3\nNza"),
		"decomposed":     strings.Replace(file, "ë", "e\u0308", 1),
		"twice":          file + strings.ReplaceAll(file, "zoë", "Zoë"),
	} {
		t.Run(name, func(t *testing.T) {
			expectExactOutput(t, newAuditedCluster(t).runRequest(teamRequest("", saved)), cli.Done, want.out, want.err)
		})
	}
}

func TestTeamSyncRejectsFileWithInvalidLine(t *testing.T) {
	f, key := newAuditedCluster(t), generateKey("desk")
	for line, wantMessage := range map[string]string{
		key.line:        "does not begin with a nickname",
		key.fingerprint: "does not begin with a nickname",
		"256 " + key.fingerprint + " x (ED25519)": "does not begin with a nickname",
		"no-pty " + key.line:                      "does not begin with a nickname",
		"Ben Smith " + key.line:                   "a nickname of one word",
		"ben " + key.line[:40]:                    "damaged",
		"ben! " + key.line:                        "not a valid nickname",
		"bi1l " + key.line:                        "looks like bill",
		"ben " + key.line + " " + newKey:          "has another key",
	} {
		f.expectNoChange(teamRequest("--yes", teamFile("bill laptop")+line), 2, "line 2: ", wantMessage)
	}
	f.expectNoChange(teamRequest("--yes", "# nobody\n"), 2, "has no key")
}

func TestTeamSyncRemovesLeaverDespiteConflict(t *testing.T) {
	for wantMessage, pairs := range map[string][]string{
		"belongs to ben, and ann is another account":  {"ann desk"},
		"belongs to ann, and anna is another account": {"ann phone", "anna laptop"},
		"line 2 is banned":                            {"ann banned"},
		"the key of an operator":                      {"ann root"},
		"limit.keys 3":                                {"ann one", "ann two"},
		"limit.allowed 6":                             {"cat one", "dan two", "eve three"},
	} {
		f := newAuditedCluster(t)
		f.syncTeam("", "ann laptop", "ben desk")
		f.mustApply(inc3, fsm.Ban{What: ban.Out, Subject: string(keyFingerprint("banned"))})
		f.mustApply(inc3, fsm.AddOperator{Identity: keyFingerprint("root").Own()})
		f.mustApply(inc3, fsm.SetSetting{Name: setting.LimitKeys, Value: 2})
		f.mustApply(inc3, fsm.SetSetting{Name: setting.LimitAllowed, Value: 5})
		file := teamFile("new first") + teamFile(pairs...)
		f.expectNoChange(teamRequest("--dry-run --yes", file), 1, wantMessage, "left")
		expectOutputContains(t, f.runRequest(teamRequest("--yes", file)), cli.Failed, wantMessage, "left")
		if f.loginIdentity("desk") != "" || f.loginIdentity("first") == "" {
			t.Errorf("%s: the list is %v", wantMessage, f.State.ListedKeys())
		}
	}
}

func TestQuestionNamesLeaversThatNoWouldKeep(t *testing.T) {
	f := newAuditedCluster(t)
	f.syncTeam("", "ann laptop", "ben desk")
	r := teamRequest("", teamFile("anna laptop"))
	var shown string
	r.Ask = func(_ context.Context, question string) (string, error) {
		shown = question
		return "n", nil
	}
	f.expectNoChange(r, 1, "nothing was changed")
	if !strings.Contains(shown, "also removes ben.") {
		t.Errorf("the question is %q", shown)
	}
}

func TestTeamSyncPromptsBeforeReassigningAccount(t *testing.T) {
	for wantMessage, c := range map[string]struct {
		pair    string
		account id.Identity
	}{
		"new keys would get the account of mallory": {"mallory new", mallory},
		"new keys would get the account of ben":     {"ben new", keyFingerprint("desk").Own()},
		"new keys would get the account of ann":     {"ann new", keyFingerprint("lost").Own()},
		"ben would return, and get":                 {"ben desk", keyFingerprint("desk").Own()},
		"of ben would get the nickname cat":         {"cat desk", keyFingerprint("desk").Own()},
		"of ann would get the nickname anna":        {"anna phone", keyFingerprint("lost").Own()},
	} {
		f, file := newAuditedCluster(t), teamFile("zed zed", c.pair)
		f.syncTeam("", "zed zed", "ann lost", "ann phone", "ben desk")
		expectOutputContains(t, f.syncTeam("", "zed zed", "ann phone"), cli.Done, "left")
		expectOutputContains(t, f.runRequest(teamRequest("", file)), cli.Failed, wantMessage, "--confirm "+strings.Fields(c.pair)[0])
		f.expectNoChange(teamRequest("", file), 1, wantMessage)
		f.expectNoChange(teamRequest("--dry-run", file), 0, wantMessage)
		f.expectNoChange(teamRequest("--dry-run --yes", file), 0, wantMessage, "You have agreed")
		r := teamRequest("", file)
		r.Ask = answerWith("y")
		if strings.HasPrefix(wantMessage, "new keys") {
			r.Args = append(r.Args, "--confirm", strings.Fields(c.pair)[0])
		}
		expectOutputContains(t, f.runRequest(r), cli.Done)
		if got := f.loginIdentity(strings.Fields(c.pair)[1]); got != c.account {
			t.Errorf("%s: the key logs in as %q", c.pair, got)
		}
	}
}

func answerWith(answer string) func(context.Context, string) (string, error) {
	return func(context.Context, string) (string, error) { return answer, nil }
}

func TestTeamSyncExplainsHowToRecoverFromMistypedNick(t *testing.T) {
	f := newAuditedCluster(t)
	f.syncTeam("", "carol lost")
	f.syncTeam("--yes", "carlo new")
	got := f.syncTeam("", "carol new")
	expectOutputContains(t, got, cli.Failed, "person forget "+string(keyFingerprint("new")), "never logged in")
	f.runArgs("person", "forget", "--yes", string(keyFingerprint("new")))
	f.syncTeam("--yes", "carol new")
	if strings.Contains(got.err, "nick release") || f.loginIdentity("new") != keyFingerprint("lost").Own() {
		t.Errorf("the key logs in as %s after the advice: %s", f.loginIdentity("new"), got.err)
	}
}

func TestTeamSyncRejectsSecondaryNickOfAnotherUser(t *testing.T) {
	f := newAuditedCluster(t)
	f.syncTeam("", "ben desk")
	expectOutputContains(t, f.runArgs("nick", "reserve", "cat", generateKey("desk").fingerprint), cli.Done)
	f.expectNoChange(teamRequest("--confirm cat", teamFile("ben desk", "cat new")), 1, "cat is another nickname of ben", "nick release cat")
	expectOutputContains(t, f.syncTeam("--yes", "cat new", "cat desk"), cli.Done, "was ben")
}

func TestRemovedKeyInFileDoesNotBlockTeamSync(t *testing.T) {
	f := newAuditedCluster(t)
	f.syncTeam("", "ann laptop", "ann lost", "ben desk")
	expectOutputContains(t, f.runArgs("key", "remove", "ann", generateKey("lost").fingerprint), cli.Done)
	advice := "key add ann " + generateKey("lost").fingerprint
	expectOutputContains(t, f.syncTeam("--yes", "ann laptop", "ann lost"), cli.Failed, "line 2 was removed from ann, and stays out", advice)
	if f.loginIdentity("lost") != "" || f.loginIdentity("desk") != "" {
		t.Errorf("the list is %v", f.State.ListedKeys())
	}
	f.runAndExpectOutput(advice)
	if f.syncTeam("", "ann laptop", "ann lost").exit != 0 || f.loginIdentity("lost") == "" {
		t.Errorf("after the advice the list is %v", f.State.ListedKeys())
	}
}

func TestTeamSyncRevokesPlainKeyBesideAuthority(t *testing.T) {
	f := newAuditedCluster(t)
	authority := `ann cert-authority,principals="ann" ` + generateKey("ca").line + "\n"
	f.runRequest(teamRequest("", authority+teamFile("ann lost")))
	expectOutputContains(t, f.runRequest(teamRequest("", authority)), cli.Done, "Certificates for the removed key "+string(keyFingerprint("lost")))
	if row, _ := f.State.Keys().Key(keyFingerprint("lost")); !row.IsRevoked() {
		t.Errorf("the key is %+v", row)
	}
}

func TestTeamSyncWarnsOfCertificatesAlsoIfKeyWasLockedOutBefore(t *testing.T) {
	f := newAuditedCluster(t)
	file := teamFile("ben desk") + `ann cert-authority,principals="ann" ` + generateKey("ca").line
	f.syncTeam("", "ben desk", "ann laptop")
	expectOutputContains(t, f.runRequest(teamRequest("", file)), cli.Failed, "--confirm ann")
	expectOutputContains(t, f.runRequest(teamRequest("--confirm ann", file)), cli.Done, "Certificates for the removed key")
}

func TestMemberWithoutUsableLineKeepsNoRestoredKey(t *testing.T) {
	f := newAuditedCluster(t)
	f.syncTeam("", "ann laptop", "ben lost")
	f.State.SuspendLogins()
	f.Index++
	expectOutputContains(t, f.run(noTerminal, "team list --file"), cli.Done, "keys of the restored data")
	expectOutputContains(t, f.runRequest(teamRequest("", teamFile("ann laptop")+"ben")), cli.Failed, "restored data are not kept", "logins resumed")
	if f.loginIdentity("lost") != "" {
		t.Error("the restored key logs in")
	}
}

func TestRefusedRemovalKeepsRestoredServerClosed(t *testing.T) {
	f := newAuditedCluster(t)
	f.syncTeam("", "ann laptop", "ann lost")
	f.State.SuspendLogins()
	f.Index++
	f.refusedKind = fsm.KindRevokeKey
	expectOutputContains(t, f.syncTeam("", "ann laptop"), cli.Failed, "a change was refused", "Logins are suspended")
	if !f.State.LoginsSuspended() {
		t.Error("the lost key can log in")
	}
}

func TestTeamSyncOpensRestoredServerOnlyAfterItsRemovals(t *testing.T) {
	for steps := id.Index(1); ; steps++ {
		f := newAuditedCluster(t)
		f.syncTeam("", "ann laptop", "ann lost", "ben desk")
		f.State.SuspendLogins()
		f.Index++
		f.failsFrom = f.Index + steps
		got := f.syncTeam("", "ann laptop")
		if !f.State.LoginsSuspended() && f.loginIdentity("lost")+f.loginIdentity("desk") != "" {
			t.Fatalf("after %d steps the server is open, and the list is %v", steps, f.State.ListedKeys())
		}
		if got.exit == 0 {
			f.failsFrom = 0
			f.State.SuspendLogins()
			f.Index++
			expectOutputContains(t, f.syncTeam("", "ann laptop"), cli.Done, "logins resumed")
			if f.State.LoginsSuspended() {
				t.Error("a sync without a difference leaves the server closed")
			}
			return
		}
	}
}

func TestTeamSyncIgnoresAnswerIfQuestionHasChanged(t *testing.T) {
	f := newAuditedCluster(t)
	f.syncTeam("", "ann one", "ben two", "zed zed")
	f.syncTeam("--yes", "zed zed")
	r := teamRequest("", teamFile("ann one", "ben two", "zed zed"))
	r.Ask = func(context.Context, string) (string, error) {
		f.run(noTerminal, "nick release ben")
		f.run(noTerminal, "nick reserve bert "+string(keyFingerprint("two")))
		return "y", nil
	}
	expectOutputContains(t, f.runRequest(r), cli.Failed, "ben was not changed")
	if f.loginIdentity("one") == "" || f.loginIdentity("two") != "" {
		t.Errorf("the list is %v", f.State.ListedKeys())
	}
}

// newTeamAfterDepartures returns a cluster whose team is eve and zed, after cy and dee have left.
func newTeamAfterDepartures(t *testing.T) *fakeCluster {
	f := newAuditedCluster(t)
	f.syncTeam("", "cy laptop", "dee phone", "eve desk", "zed zed")
	f.syncTeam("", "eve desk", "zed zed")
	return f
}

func TestTeamSyncNamesAccountsInDoubtWithWorkingAdvice(t *testing.T) {
	for _, width := range []int{80, 40} {
		f, r := newTeamAfterDepartures(t), teamRequest("", teamFile("cy laptop", "zed zed"))
		r.Width = width
		expectExactOutput(t, f.runRequest(r), cli.Failed, "CHANGE  NAME  KEY  NOTE\nleft    eve   -    -\n", ""+
			"moniker: cy was not changed, because cy would return, and get the account back, with its rooms and direct messages.\n"+
			"  If a key was lost, replace or delete its line first. If the user was erased, delete their lines.\n"+
			"  To agree, repeat the command with: --confirm cy\n")
	}
	f := newTeamAfterDepartures(t)
	got := f.syncTeam("--json", "cy laptop", "dee phone", "zed zed")
	expectOutputContains(t, got, cli.Failed, `"in_doubt":[{"nick":"cy","reason":"cy would return`, `"confirmable":true},{"nick":"dee"`, "2 accounts are on hold: cy, dee.")
	_, advised, _ := strings.Cut(got.err, "the command with: ")
	expectOutputContains(t, f.syncTeam(advised, "cy laptop", "dee phone", "zed zed"), cli.Done, "The team has 3 users")
	if got := f.lastAuditedCommand(); !strings.HasPrefix(got, "team sync - --confirm cy,dee < 4 changes") {
		t.Errorf("the audit has %s", got)
	}
}

func TestTeamSyncRemovesLeaverUnlessDeclined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, r := newTeamAfterDepartures(t), teamRequest("", teamFile("cy laptop", "zed zed"))
		r.Ask = answerWith("n")
		f.expectNoChange(r, 1, "nothing was changed")
		r = teamRequest("", teamFile("cy laptop", "zed zed"))
		r.Ask = func(ctx context.Context, _ string) (string, error) {
			<-ctx.Done()
			return "", ctx.Err()
		}
		expectOutputContains(t, f.runRequest(r), cli.Failed, "--confirm cy")
		if listed := f.State.ListedKeys(); len(listed) != 1 || f.loginIdentity("zed") == "" {
			t.Errorf("the list is %v", listed)
		}
	})
}

func TestTeamSyncRemovesKeysAfterRefusedProposal(t *testing.T) {
	for _, kind := range []fsm.Kind{fsm.KindAllow, fsm.KindJoinTeam, fsm.KindAssignKey} {
		f := newAuditedCluster(t)
		f.syncTeam("", "ann lost", "eve desk")
		f.mustApply(inc3, fsm.AddOperator{Identity: keyFingerprint("lost").Own()})
		f.refusedKind = kind
		expectOutputContains(t, f.syncTeam("--confirm ann", "ann phone", "new first"), cli.Failed, "a change was refused")
		if f.loginIdentity("lost")+f.loginIdentity("desk") != "" {
			t.Errorf("%v: the list is %v", kind, f.State.ListedKeys())
		}
		f.refusedKind = 0
		expectOutputContains(t, f.syncTeam("--confirm ann", "ann phone", "new first"), cli.Done)
	}
}

func TestTeamSyncUpdatesOperatorKeysAndRights(t *testing.T) {
	f := newAuditedCluster(t)
	f.runArgs("operator", "add", generateKey("phone").line, generateKey("desk").line)
	expectOutputContains(t, f.syncTeam("", "ann laptop", "ann phone", "ben desk"), cli.Done,
		"ann is an operator, so the key on line 1 gets these rights", "operator removed  alice")
	if f.State.IsOperator(alice) || len(f.State.Lease().SessionsOf(alice)) > 0 {
		t.Error("alice is still an operator, or still connected")
	}
	ann := f.loginIdentity("laptop")
	for pair, warning := range map[string]string{"ann phone": "Your own key", "ben desk": "your own operator rights"} {
		r := teamRequest("--dry-run", teamFile(pair))
		r.Who, r.Key = ann, keyFingerprint("laptop")
		f.expectNoChange(r, 0, warning)
	}
	expectOutputContains(t, f.syncTeam("", "ann laptop"), cli.Done, "was an operator")
	if f.loginIdentity("phone") != "" || f.loginIdentity("desk") != "" || !f.State.IsOperator(ann) {
		t.Errorf("the operators are %v", f.State.Members().Operators())
	}
	if list := f.run(noTerminal, "operator list").out; !strings.Contains(list, string(keyFingerprint("laptop"))) ||
		strings.Contains(list, string(keyFingerprint("phone"))) {
		t.Errorf("the list of operators does not have the keys that log in:\n%s", list)
	}
}

func TestOperatorsKeyUnderAnotherMemberLosesItsRights(t *testing.T) {
	f := newAuditedCluster(t)
	f.syncTeam("", "ann laptop")
	f.runArgs("operator", "add", generateKey("root").line)
	expectOutputContains(t, f.syncTeam("", "ann laptop", "ann root"), cli.Failed, "the key of an operator", "operator add ann")
	expectOutputContains(t, f.syncTeam("", "ann laptop", "ann root"), cli.Done)
	if ann := f.loginIdentity("laptop"); f.loginIdentity("root") != ann || f.State.IsOperator(ann) {
		t.Errorf("the operators are %v", f.State.Members().Operators())
	}
}

func TestTeamSyncCanBeRepeatedAfterAFailureAtAnyStep(t *testing.T) {
	after := []string{"ann phone", "cat one", "cat two"}
	for steps := id.Index(1); ; steps++ {
		f := newAuditedCluster(t)
		f.syncTeam("", "ann lost", "ben desk")
		f.failsFrom = f.Index + steps
		got := f.syncTeam("--confirm ann", after...)
		if got.exit == 0 {
			return
		}
		expectOutputContains(t, got, cli.Failed, "Repeat the command")
		if f.loginIdentity("lost") == "" && f.loginIdentity("phone") == "" {
			t.Errorf("after %d steps ann has no key", steps)
		}
		f.failsFrom = 0
		expectOutputContains(t, f.syncTeam("--confirm ann", after...), cli.Done)
		if f.loginIdentity("phone") != keyFingerprint("lost").Own() || f.loginIdentity("two") != keyFingerprint("one").Own() || len(f.State.ListedKeys()) != 3 {
			t.Fatalf("after %d steps and a repeat the list is %v", steps, f.State.ListedKeys())
		}
	}
}

func TestHalfJoinedNewcomerInDoubtKeepsKeyOnlyWhileFileListsIt(t *testing.T) {
	f := newAuditedCluster(t)
	f.syncTeam("", "ann laptop")
	f.unsentKind = fsm.KindJoinTeam
	expectOutputContains(t, f.syncTeam("", "ann laptop", "ben phone"), cli.Failed, "Repeat the command")
	f.unsentKind = 0
	f.run(noTerminal, "ban add "+string(keyFingerprint("tablet")))
	expectOutputContains(t, f.syncTeam("", "ann laptop", "ben phone", "ben tablet"), cli.Failed, "ben was not changed")
	if _, joined := f.State.TeamNick(keyFingerprint("phone").Own()); joined || f.loginIdentity("phone") == "" {
		t.Errorf("ben has joined (%t), and the list is %v", joined, f.State.ListedKeys())
	}
	expectOutputContains(t, f.syncTeam("", "ann laptop"), cli.Done)
	if f.loginIdentity("phone") != "" {
		t.Error("a key logs in that the file has dropped")
	}
}

func TestFailedReplacementOfOnlyKeyKeepsOperatorRights(t *testing.T) {
	f := newAuditedCluster(t)
	f.syncTeam("", "ann lost")
	f.run(noTerminal, "operator add ann")
	f.unsentKind = fsm.KindAssignKey
	expectOutputContains(t, f.syncTeam("--confirm ann", "ann phone"), cli.Failed, "Repeat the command")
	f.unsentKind = 0
	expectOutputContains(t, f.syncTeam("--confirm ann", "ann phone"), cli.Done)
	if !f.State.IsOperator(f.loginIdentity("phone")) {
		t.Error("ann has lost her rights")
	}
}

// The sshfront.AdminRequest.Changed callback must run only after a mutating command succeeds. A nil error is not a
// sufficient condition, because `admin watch` also returns nil when the operator who runs it loses access.
func TestChangeCallbackRunsOnlyAfterSuccessfulMutation(t *testing.T) {
	for line, want := range map[string]bool{"team sync - --yes": true, "nick release nobody": false, "allow list": false} {
		got := false
		newAuditedCluster(t).runRequest(sshfront.AdminRequest{Args: strings.Fields(line), Who: alice, Changed: func() { got = true }})
		if got != want {
			t.Errorf("%s: changed is %v", line, got)
		}
	}
}

func TestTeamSyncNamesErasureAsCauseOfLockedKey(t *testing.T) {
	f, ben := newAuditedCluster(t), keyFingerprint("phone").Own()
	team := []string{"ann laptop", "ben phone", "ben tablet"}
	f.syncTeam("", team...)
	expectOutputContains(t, f.runArgs("mute", "add", string(ben)), cli.Done) // the keys of a muted user outlast the erasure
	f.mustApply(inc3, fsm.ForgetUser{Who: ben})
	f.expectNoChange(teamRequest("", teamFile(team...)), 1, "was erased")
}

func TestAllowSyncNeedsConsentToOverrideTeam(t *testing.T) {
	f := newAuditedCluster(t)
	f.syncTeam("", "ann laptop")
	request := func(options ...string) sshfront.AdminRequest {
		return sshfront.AdminRequest{Args: append([]string{"allow", "sync", "-"}, options...), Stdin: strings.NewReader(string(keyFingerprint("phone")))}
	}
	f.expectNoChange(request(), 1, "has a team", "--yes")
	f.expectNoChange(request("--dry-run"), 0)
	expectOutputContains(t, f.runRequest(request("--yes")), cli.Done, "added")
}

func TestAllowSyncFailsIfPlanChangesDuringPrompt(t *testing.T) {
	f := newAuditedCluster(t)
	f.syncTeam("", "ann laptop")
	hireBen := func(context.Context, string) (string, error) {
		f.syncTeam("", "ann laptop", "ben desk")
		return "y", nil
	}
	request := func() sshfront.AdminRequest {
		return sshfront.AdminRequest{Args: []string{"allow", "sync", "-"}, Stdin: strings.NewReader(string(keyFingerprint("phone"))), Ask: hireBen}
	}
	expectOutputContains(t, f.runRequest(request()), cli.Failed, "have changed while the question was open")
	if !f.State.UnlistedKey(keyFingerprint("phone")) {
		t.Error("the outdated plan was applied")
	}
	expectOutputContains(t, f.runRequest(request()), cli.Done, "1 added, 2 removed")
	if got := f.lastAuditedCommand(); !strings.Contains(got, "1 added, 2 removed") {
		t.Errorf("the audit log lacks the confirmed difference: %s", got)
	}
}

func TestSkippedLineFailsTeamSyncOnlyIfUserIsLeftOut(t *testing.T) {
	restricted := func(name, key string) string { return name + ` from="192.0.2.0/24" ` + generateKey(key).line + "\n" }
	for name, c := range map[string]struct {
		lines string
		exit  int
	}{
		"dead line":               {teamFile("ann phone") + restricted("ann", "other"), 0},
		"newcomer with a key":     {teamFile("ann phone", "cy new") + restricted("cy", "other"), 0},
		"restricted newcomer":     {teamFile("ann phone") + restricted("cy", "other"), 1},
		"newcomer without a key":  {teamFile("ann phone") + "cy\n", 1},
		"key becomes restricted":  {restricted("ann", "phone"), 1},
		"nickname replaces a key": {"ann\n", 1},
	} {
		t.Run(name, func(t *testing.T) {
			f, file := newAuditedCluster(t), teamFile("ann laptop")+c.lines
			f.syncTeam("", "ann laptop", "ann phone", "eve desk")
			f.expectNoChange(teamRequest("--dry-run", file), c.exit, "is skipped")
			expectOutputContains(t, f.runRequest(teamRequest("--json", file)), c.exit, "is skipped", `"change":"left"`)
		})
	}
}

func TestSkippedLineFailsAllowSyncOnlyIfItsKeyIsRemoved(t *testing.T) {
	f, ann, bob := newAuditedCluster(t), generateKey("ann").line, generateKey("bob").line
	request := func(options string) sshfront.AdminRequest {
		return sshfront.AdminRequest{Args: strings.Fields("allow sync - " + options), Stdin: strings.NewReader(ann + "\nno-pty " + bob)}
	}
	f.runArgs("allow", "add", ann, bob)
	f.expectNoChange(request("--dry-run"), 1, "1 removed", "skipped line leaves the allowlist")
	expectOutputContains(t, f.runRequest(request("")), cli.Failed, "1 removed")
	f.expectNoChange(request(""), 0, "is skipped")
}

func TestWrongAuthorityLineIsAnsweredWithItsForm(t *testing.T) {
	f := newAuditedCluster(t)
	for _, start := range []string{`bob principals="bob" cert-authority `, "bob @cert-authority * ", `bob principals="bob" `, `cert-authority,principals="bob" `} {
		f.expectNoChange(teamRequest("", start+generateKey("ca").line), 2, `alice cert-authority,principals="alice@example.org"`)
	}
}

func TestOperatorsAreNamedByTeamNickname(t *testing.T) {
	f, ann := newAuditedCluster(t), keyFingerprint("lost").Own()
	f.syncTeam("", "ann lost")
	f.syncTeam("--confirm ann", "ann laptop", "x.pub desk")
	expectExactOutput(t, f.run(noTerminal, "operator add Ann"), cli.Done, "", "")
	expectOutputContains(t, f.run(noTerminal, "operator list"), cli.Done, "NAME\n", " ann\n")
	expectOutputContains(t, f.run(noTerminal, "operator list --json"), cli.Done, string(ann), `"nick":"ann"`)
	expectOutputContains(t, f.run(noTerminal, "operator add mallory"), cli.Usage, "nor a nickname of the team")
	expectOutputContains(t, f.run(noTerminal, "operator add x.pub"), cli.Usage, "looks like a file")
	expectOutputContains(t, f.run(noTerminal, "allow add ann"), cli.Usage, "not a key")
	expectExactOutput(t, f.run(noTerminal, "operator remove ann"), cli.Done, "", "")
	if f.State.IsOperator(ann) || f.loginIdentity("lost") != "" {
		t.Error("ann is still an operator, or her lost key logs in")
	}
}

func TestUserWhoseLastKeyHasMovedCanBeShown(t *testing.T) {
	f := newAuditedCluster(t)
	f.syncTeam("", "ann lost", "ben desk")
	f.syncTeam("--confirm ann", "ann phone", "ben desk")
	f.syncTeam("", "ben desk")
	expectOutputContains(t, f.runArgs("key", "add", "ben", generateKey("phone").fingerprint), cli.Done)
	for _, line := range []string{"key list ann", "nick show ann", "person export ann"} {
		expectOutputContains(t, f.run(noTerminal, line), cli.Done)
	}
	var adoption hostKeyAdoption
	ann, _ := f.State.Users().Get(keyFingerprint("lost").Own())
	adoption.addUser(f.State, ann, "SHA256:host")
	if adoption.recentUsers != 0 {
		t.Error("a rotation of the host key waits for a user without a key")
	}
}

func TestNickOfWrongAccountCanBeReleasedOnceItIsLockedOut(t *testing.T) {
	f, right := newAuditedCluster(t), "mallory "+string(mallory)
	f.runRequest(teamRequest("", right))
	f.runRequest(teamRequest("--confirm malory", "malory "+string(mallory)))
	f.syncTeam("--yes", "mallory wrong")
	expectOutputContains(t, f.runRequest(teamRequest("--yes", right)), cli.Failed, "moniker admin nick release mallory")
	expectOutputContains(t, f.run(noTerminal, "nick release mallory"), cli.Done)
	expectOutputContains(t, f.runRequest(teamRequest("--confirm mallory", right)), cli.Done)
	if name, _ := f.State.TeamNick(mallory); name.Key != "mallory" || f.State.Unlisted(mallory) {
		t.Errorf("the account has the nickname %q, and the list is %v", name.Key, f.State.ListedKeys())
	}
}
