package admin

import (
	"fmt"
	"testing"
	"time"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/calls/pushtopic"
)

func TestTeamListShowsWhoCanBeReached(t *testing.T) {
	f := newAuditedCluster(t)
	f.pushURL = "https://ntfy.example.org"
	expectExactOutput(t, f.run(noTerminal, "team list --json"), cli.Done, "[]\n", "")
	certified := func(name string) string {
		return name + ` cert-authority,principals="` + name + `" ` + generateKey("ca").line + "\n"
	}
	file := teamFile("ann ann", "cron cron", "eve eve", "fay fay") + certified("ann") + certified("ben")
	expectOutputContains(t, f.runRequest(teamRequest("", file+teamFile("dan old"))), cli.Done)
	number := uint64(100)
	logIn := func(name string, purpose fsm.Purpose, build func(id.Session, id.Token) fsm.Command) id.Session {
		number++
		s, n := id.Session{Incarnation: inc3, Number: number}, f.State.Lease().Nick(name)
		a := f.apply(s.Incarnation, fsm.Attach{Session: s, Identity: n.Owner, Nick: n.Nick, For: purpose})
		f.mustApply(s.Incarnation, build(s, a.Token))
		return s
	}
	logIn("ann", fsm.ForUser, fsm.SetPush{Value: "text", Topic: "secret"}.By)
	for _, name := range []string{"ben", "dan", "eve"} {
		f.mustApply(inc3, fsm.Detach{Session: logIn(name, fsm.ForUser, fsm.SetPush{Value: "on", Topic: "secret"}.By)})
	}
	f.mustApply(inc3, fsm.Detach{Session: logIn("ben", fsm.ForUser, fsm.SetBot{Bot: true}.By)}) // ben has push, so he is no bot
	f.advanceTime(50 * time.Hour)
	f.mustApply(inc3, fsm.Detach{Session: logIn("cron", fsm.ForCommand, fsm.SetBot{Bot: true}.By)})
	f.advanceTime(time.Minute)
	expectOutputContains(t, f.runRequest(teamRequest("--confirm dan", file+teamFile("dan new"))), cli.Done)
	f.runAndExpectOutput("operator add ann")
	f.runAndExpectOutput("ban add eve")

	expectExactOutput(t, f.run(noTerminal, "team list"), cli.Done, ""+
		"NAME  LAST LOGIN  PUSH   LOGS IN WITH      OPERATOR\n"+
		"ann   now         text   key, certificate  yes\n"+
		"ben   2 d ago     on     certificate\n"+
		"cron  1 min ago   bot    key\n"+
		"dan   2 d ago     renew  key\n"+
		"eve   2 d ago     off    nothing\n"+
		"fay   never       off    key\n"+
		"6 members. Without push: 2. Locked out if single sign-on fails: 2.\n", "")
	f.runAndExpectOutput("team list --json", `"logs_in_with":[],`,
		`{"nick":"fay","identity":"`+string(keyFingerprint("fay"))+`","connected":false,"last_login":null,"push":"off","logs_in_with":["key"],"operator":false,"bot":false}]`)
}

func TestTeamListCountsOnlyPushThatThisNodeCanSend(t *testing.T) {
	const server = "https://ntfy.example.org"
	f := newAuditedCluster(t)
	f.syncTeam("", "ann ann", "ben ben", "dan dan")
	topics := []string{pushtopic.New(server), pushtopic.New("https://ntfy.sh"), "moniker-untagged"}
	for i, name := range f.State.Lease().Team() {
		s := id.Session{Incarnation: inc3, Number: uint64(100 + i)}
		a := f.apply(inc3, fsm.Attach{Session: s, Identity: name.Owner, Nick: name.Nick, For: fsm.ForUser})
		f.mustApply(inc3, fsm.SetPush{Value: "on", Topic: topics[i]}.By(s, a.Token))
	}
	table := func(ben string, withoutPush int) string {
		return fmt.Sprintf("NAME  LAST LOGIN  PUSH  LOGS IN WITH  OPERATOR\n"+
			"ann   now         on    key\nben   now         %-6skey\ndan   now         on    key\n"+
			"3 members. Without push: %d.\n", ben, withoutPush)
	}
	expectExactOutput(t, f.run(noTerminal, "team list"), cli.Done, table("on", 3), "n1 has no --push, so it counts every member as without push.\n")

	f.pushURL = server
	expectExactOutput(t, f.run(noTerminal, "team list"), cli.Done, table("off", 1), "These have a push address for an ntfy server that n1 does not use: ben.\n"+
		"  Check that all nodes have the same --push. Then each must type /set push on.\n")
	expectOutputContains(t, f.run(noTerminal, "team list --json"), cli.Done, `"push":"off"`)
}

func TestSyncOfPrintedTeamFileChangesNoMember(t *testing.T) {
	f := newAuditedCluster(t)
	f.runRequest(teamRequest("", teamFile("ann laptop", "ann phone", "张伟 desk")+`ben cert-authority,principals="ben" `+generateKey("ca").line))
	printed := f.run(noTerminal, "team list --file")
	expectOutputContains(t, printed, cli.Done, "ann "+string(keyFingerprint("laptop"))+" laptop\n", "\nben SHA256:")
	f.expectNoChange(teamRequest("", printed.out), 0, "3 users with 4 keys, as before")

	f.mustApply(inc3, fsm.Allow{Identity: keyFingerprint("phone").Own(), Note: "replaces " + newKey})
	f.mustApply(inc3, fsm.DisallowKey{Key: keyFingerprint("desk")})
	f.runAndExpectOutput("setting set allowlist 0") // a key that is locked out must not return through the file
	printed = f.run(noTerminal, "team list --file")
	expectOutputContains(t, printed, cli.Done, "ann "+string(keyFingerprint("phone"))+"\n", "\n张伟\n")
	got := f.runRequest(teamRequest("", printed.out))
	expectOutputContains(t, got, cli.Failed, "note changed", "no usable key")
	if len(f.State.Lease().Team()) != 3 || len(f.State.ListedKeys()) != 3 {
		t.Errorf("the sync has changed a member: %s", got.out)
	}
	expectOutputContains(t, f.run(noTerminal, "team list --file --json"), cli.Usage, "no JSON form")
}

func TestPrintedTeamFileNamesUsersThatItLacks(t *testing.T) {
	f := newAuditedCluster(t)
	f.syncTeam("", "ann laptop")
	expectOutputContains(t, f.run(noTerminal, "allow add "+string(mallory)), cli.Done, "the next `team sync` locks this key out")
	f.runAndExpectOutput("operator add " + string(alice))
	expectExactOutput(t, f.run(noTerminal, "team list --file"), cli.Done, "ann "+string(keyFingerprint("laptop"))+" laptop\n",
		"# These users are not members, so a sync removes them unless you add their lines: alice, mallory\n")
}

func TestPrintedTeamFileHasUnlistedKeyOfOperator(t *testing.T) {
	f := newAuditedCluster(t)
	f.syncTeam("", "ann laptop")
	f.runAndExpectOutput("operator add ann")
	f.mustApply(inc3, fsm.DisallowKey{Key: keyFingerprint("laptop")})
	expectExactOutput(t, f.run(noTerminal, "team list --file"), cli.Done, "ann "+string(keyFingerprint("laptop"))+"\n", "")
}
