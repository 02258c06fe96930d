package admin

import (
	"strings"
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
)

const newKey = "SHA256:nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn"

// The user mallory has lost her key, and her nickname is in its grace period. An operator adds a new key and removes
// the lost one.
func TestOperatorReplacesLostKey(t *testing.T) {
	f := newAuditedCluster(t)
	expectExactOutput(t, f.run(noTerminal, "key add Mallory "+newKey), cli.Done, "SHA256:nnnnnnnn is a key of mallory (SHA256:wKSXdhsX) now.\n", "")
	expectExactOutput(t, f.run(noTerminal, "key list mallory"), cli.Done, ""+
		"KEY                                                 ADDED (UTC)  LAST LOGIN (UTC)  SESSIONS\n"+
		string(mallory)+"  first key    -                        0\n"+
		newKey+"  10:52:08     -                        0\n", "")
	her := id.Session{Incarnation: inc3, Number: 1}
	f.mustApply(inc3, fsm.Attach{Session: her, Identity: mallory, Nick: testNick("mallory"), By: newKey})
	old := id.Session{Incarnation: inc3, Number: 2}
	f.mustApply(inc3, fsm.Attach{Session: old, Identity: mallory, Nick: testNick("mallory")})
	expectExactOutput(t, f.run(noTerminal, "key remove mallory "+string(mallory)), cli.Done,
		"SHA256:wKSXdhsX is no longer a key of mallory (SHA256:wKSXdhsX), and cannot log in. 1 session ended.\n", "")
	expectExactOutput(t, f.run(noTerminal, "key list --json "+string(mallory)), cli.Done,
		`[{"key":"`+newKey+`","first":false,"added":"2026-01-06T10:52:08Z","used":"2026-01-06T10:52:08Z","sessions":1}]`+"\n", "")
	expectExactOutput(t, f.run(noTerminal, "key remove mallory "+newKey), cli.Failed, "",
		"moniker: SHA256:nnnnnnnn is the only key of mallory.\n  Add another one first: moniker admin key add mallory KEY\n")
	expectExactOutput(t, f.run(noTerminal, "key add --json "+newKey+" "+string(mallory)), cli.Done,
		`{"nick":"mallory","identity":"`+string(mallory)+`","key":"`+string(mallory)+`","sessions_ended":0}`+"\n", "")
}

func TestKeyAddCommandResolvesUnusedNickToLastOwner(t *testing.T) {
	f := newAuditedCluster(t)
	f.mustApply(inc3, fsm.FreeNick{Key: "mallory"})
	expectExactOutput(t, f.run(noTerminal, "key add mallory "+newKey), cli.Done, "SHA256:nnnnnnnn is a key of mallory (SHA256:wKSXdhsX) now.\n", "")
	if who, _ := f.State.Keys().Who(newKey); who != mallory {
		t.Errorf("the key is %s's", who)
	}
}

func TestKeyCommandErrorMessages(t *testing.T) {
	f := newAuditedCluster(t)
	f.mustApply(inc3, fsm.ReserveNick{Nick: lease.Nick(testNick("bob")), Owner: "SHA256:bobbobbobbobbobbobbobbobbobbobbobbobbobbobb"})
	f.mustApply(inc3, fsm.Ban{What: ban.Out, Subject: newKey})
	for line, want := range map[string]string{
		"key add zed " + newKey:                           "no user has the nickname zed.",
		"key list zed":                                    "no user has the nickname zed.",
		"key add mallory " + string(alice):                "SHA256:JKd708Me is the key of an operator.",
		"key add mallory " + string(mallory):              "SHA256:wKSXdhsX is a key of mallory already.",
		"key add mallory " + newKey:                       "SHA256:nnnnnnnn is banned.",
		"key add " + string(mallory[:49]) + "x " + newKey: "the cluster does not remember SHA256:wKSXdhsX.",
		"key remove mallory " + string(alice):             "SHA256:JKd708Me is not a key of mallory.",
		"key add mallory SHA256:short":                    "this fingerprint is not complete.",
		"key add mallory":                                 "KEY is missing.",
		"key add":                                         "NAME is missing.",
		"key add mallory SHA256:bobbobbobbobbobbobbobbobbobbobbobbobbobbobb": "SHA256:bobbobbo is the key of bob, who has registered this nickname and would be deleted.",
	} {
		if got := f.run(noTerminal, line); got.exit == 0 || !strings.HasPrefix(got.err, "moniker: "+want) {
			t.Errorf("%s: exit %d, %s%s", line, got.exit, got.out, got.err)
		}
	}
}

func TestRoomDetailsShowKeyOfMemberWhoseNickHasNewOwner(t *testing.T) {
	f := newAuditedCluster(t)
	f.mustApply(inc3, fsm.FreeNick{Key: "mallory"})
	f.mustApply(inc3, fsm.Attach{Session: id.Session{Incarnation: inc3, Number: 1}, Identity: newKey, Nick: testNick("mallory")})
	if got := f.run(noTerminal, "room show #lobby").out; !strings.Contains(got, "mallory (SHA256:wKSXdhsX)") || !strings.Contains(got, "alice, mallory\n") {
		t.Errorf("%s", got)
	}
}

func TestKeyAddMovesOnlyKeyThatIsLockedOut(t *testing.T) {
	f, misfiled := newAuditedCluster(t), generateKey("misfiled").fingerprint
	f.syncTeam("", "ann laptop", "ann misfiled", "ben desk")
	expectOutputContains(t, f.runArgs("key", "add", "ben", misfiled), cli.Failed, "logs in as ann", "first lock it out")
	expectOutputContains(t, f.syncTeam("", "ann laptop", "ben desk", "ben misfiled"), cli.Failed, "moniker admin key add ben "+misfiled)
	expectOutputContains(t, f.runArgs("key", "add", "ben", misfiled), cli.Done, "is a key of ben", "was taken from ann")
	if f.loginIdentity("misfiled") != f.loginIdentity("desk") {
		t.Errorf("the list is %v", f.State.ListedKeys())
	}
	f.syncTeam("--confirm ann", "ann phone", "ben desk")
	expectOutputContains(t, f.runArgs("key", "add", "ben", generateKey("laptop").fingerprint), cli.Failed, "is the first key of ann")
}

// The last owner of a free nickname may be another person than the new member.
func TestKeyAddOnlyFreesKeyIfNobodyHasTheNick(t *testing.T) {
	for _, name := range []string{"newcomer", "mallory"} {
		f := newAuditedCluster(t)
		f.mustApply(inc3, fsm.FreeNick{Key: "mallory"})
		f.syncTeam("", "ann laptop", "ann misfiled")
		advice := "key add " + name + " " + generateKey("misfiled").fingerprint
		expectOutputContains(t, f.syncTeam("", "ann laptop", name+" misfiled"), cli.Failed, advice)
		f.runAndExpectOutput(advice, "belongs to no user now")
		expectOutputContains(t, f.run(noTerminal, advice), cli.Failed, "no user has the nickname "+name)
		if f.loginIdentity("misfiled") != "" {
			t.Errorf("%s: the key logs in before the sync", name)
		}
		expectOutputContains(t, f.syncTeam("", "ann laptop", name+" misfiled"), cli.Done, "joined")
		if got := f.loginIdentity("misfiled"); got != keyFingerprint("misfiled").Own() {
			t.Errorf("%s: the key logs in as %q", name, got)
		}
	}
}

func TestKeyAddFreesKeyOfRenamedMemberForOldNick(t *testing.T) {
	f := newAuditedCluster(t)
	f.syncTeam("", "bob laptop", "bob misfiled")
	f.syncTeam("--confirm ann", "ann laptop")
	advice := "key add bob " + generateKey("misfiled").fingerprint
	expectOutputContains(t, f.syncTeam("", "ann laptop", "bob misfiled"), cli.Failed, advice)
	f.runAndExpectOutput(advice, "belongs to no user now")
	expectOutputContains(t, f.syncTeam("", "ann laptop", "bob misfiled"), cli.Done, "joined")
}

func TestKeyAddReachesLastOwnerBesideTeamByPrintedCommand(t *testing.T) {
	f := newAuditedCluster(t)
	f.mustApply(inc3, fsm.FreeNick{Key: "mallory"})
	f.syncTeam("", "ann laptop")
	advice := "key add " + string(mallory) + " " + newKey
	expectOutputContains(t, f.run(noTerminal, "key add mallory "+newKey), cli.Failed, advice)
	f.runAndExpectOutput(advice, "is a key of mallory")
}

func TestKeyThatWasFreedByTypingErrorCanBeLockedOutAgain(t *testing.T) {
	f := newAuditedCluster(t)
	f.syncTeam("", "ann laptop", "ann lost")
	f.syncTeam("", "ann laptop")
	got := f.runArgs("key", "add", "an", generateKey("lost").fingerprint)
	expectOutputContains(t, got, cli.Done, "because an has no account")
	for _, advice := range strings.Split(got.out, "moniker admin ")[1:] {
		f.runAndExpectOutput(advice)
	}
	if row, _ := f.State.Keys().Key(keyFingerprint("lost")); !row.IsRevoked() {
		t.Errorf("the key is %+v", row)
	}
}

func TestKeyRemoveSucceedsForKeyThatSyncHasRemoved(t *testing.T) {
	f, lost := newAuditedCluster(t), generateKey("lost").fingerprint
	f.syncTeam("", "ann laptop", "ann lost", "ben desk")
	f.syncTeam("", "ann laptop", "ben desk")
	expectOutputContains(t, f.runArgs("key", "remove", "ann", lost), cli.Done, "cannot log in")
	expectOutputContains(t, f.runArgs("key", "remove", "ben", lost), cli.Failed, "is not a key of ben")
}
