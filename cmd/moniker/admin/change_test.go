package admin

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront"
)

// nickWithKey returns a nickname with the given display form, and with key as its canonical form and skeletons.
func nickWithKey(display, key string) lease.Nick {
	return lease.Nick{Display: display, Key: key, Skeletons: [2]string{key, key}}
}

func TestKickedUserRetainsNickForGracePeriod(t *testing.T) {
	f := newPopulatedCluster(t)
	f.restartNode1()
	f.mustApply(inc3, fsm.Attach{Session: id.Session{Incarnation: inc3, Number: 2}, Identity: alice, Nick: testNick("alice")})
	expectExactOutput(t, f.run(terminal, "session kick n2-4fc1"), cli.Done, "Session n2-4fc1 ended. alice has another session on n1.\n", "")
	expectExactOutput(t, f.runRequest(sshfront.AdminRequest{Args: []string{"session", "kick", "n1-2f2"}}), cli.Done,
		"Session n1-2f2 ended. The nickname alice is kept for its owner for 10 min.\n", "")
	expectExactOutput(t, f.run(terminal, "session kick n1-2f2"), cli.Failed, "", "moniker: there is no session n1-2f2.\n  To list all sessions: moniker admin session list\n")
	f.mustApply(inc3, fsm.Attach{Session: id.Session{Incarnation: inc3, Number: 3}, Identity: alice, Nick: testNick("alice")})
	f.mustApply(inc3, fsm.AddOperator{Identity: mallory})
	expectExactOutput(t, f.runRequest(sshfront.AdminRequest{Args: []string{"session", "kick", "n1-2f3", "--json"}, Who: mallory}), cli.Done,
		`{"id":"n1-2f3","nick":"alice","state":"grace","expires_in_ms":600000}`+"\n", "")
	f.mustApply(inc3, fsm.SetSetting{Name: setting.LeaseGrace})
	f.mustApply(inc3, fsm.Attach{Session: id.Session{Incarnation: inc3, Number: 4}, Identity: alice, Nick: testNick("alice")})
	expectExactOutput(t, f.run(terminal, "session kick n1-2f4"), cli.Done, "Session n1-2f4 ended. The nickname alice is free.\n", "")
}

// A registered nickname stays reserved after a kick, even if the grace period is 0.
func TestKickedUserRetainsRegisteredNick(t *testing.T) {
	f := newPopulatedCluster(t)
	f.restartNode1()
	f.run(terminal, "nick register alice")
	expectExactOutput(t, f.run(terminal, "session kick n2-4fc1"), cli.Done, "Session n2-4fc1 ended. The nickname alice stays registered.\n", "")
	f.mustApply(inc3, fsm.SetSetting{Name: setting.LeaseGrace})
	f.mustApply(inc3, fsm.Attach{Session: id.Session{Incarnation: inc3, Number: 2}, Identity: alice, Nick: testNick("alice")})
	expectExactOutput(t, f.run(terminal, "session kick n1-2f2"), cli.Done, "Session n1-2f2 ended. The nickname alice stays registered.\n", "")
}

func TestKickRequiresFullSessionID(t *testing.T) {
	f := newPopulatedCluster(t)
	f.restartNode1()
	expectExactOutput(t, f.run(terminal, "session kick alice"), cli.Failed, "", "moniker: there is no session alice.\n  Did you mean n2-4fc1?\n")
	expectExactOutput(t, f.run(terminal, "session kick 4fc1"), cli.Failed, "", "moniker: there is no session 4fc1.\n  Did you mean n2-4fc1?\n")
	f.mustApply(inc3, fsm.Attach{Session: id.Session{Incarnation: inc3, Number: 2}, Identity: alice, Nick: testNick("alice")})
	expectExactOutput(t, f.run(terminal, "session kick Alice"), cli.Failed, "", "moniker: there is no session Alice.\n  Did you mean n1-2f2, n2-4fc1?\n")
	expectExactOutput(t, f.run(terminal, "session kick n2-4fc"), cli.Failed, "", "moniker: there is no session n2-4fc.\n  To list all sessions: moniker admin session list\n")
	expectExactOutput(t, f.run(terminal, "session kick"), cli.Usage, "", "moniker: ID is missing.\n  Usage: moniker admin session kick ID\n")
	expectExactOutput(t, f.run(terminal, "session kick n2-4fc1 --stale"), cli.Usage, "", "moniker: --stale is for commands that only read.\n  Leave --stale out.\n")
	if n := len(f.State.Lease().Sessions()); n != 2 {
		t.Errorf("%d sessions are left", n)
	}
}

func TestNickReleaseFreesNickAndEndsSessions(t *testing.T) {
	f := newPopulatedCluster(t)
	f.restartNode1()
	f.mustApply(inc3, fsm.Attach{Session: id.Session{Incarnation: inc3, Number: 2}, Identity: alice, Nick: testNick("alice")})
	expectExactOutput(t, f.run(terminal, "nick release ALICE"), cli.Done, "alice is free. 2 sessions ended.\n", "")
	expectExactOutput(t, f.run(terminal, "nick release alice"), cli.Failed, "", "moniker: no user has the nickname alice.\n  To list all nicknames: moniker admin nick list\n")
	expectExactOutput(t, f.run(terminal, "nick release mallory"), cli.Done, "mallory is free.\n", "")
	expectExactOutput(t, f.run(terminal, "nick release a:b"), cli.Failed, "", "moniker: \":\" cannot be in a nickname. Use 1 to 24 letters or digits, and - _ . between them.\n")
	f.mustApply(inc3, fsm.Attach{Session: id.Session{Incarnation: inc3, Number: 3}, Identity: alice, Nick: testNick("alice")})
	expectExactOutput(t, f.run(terminal, "nick release alice -o json"), cli.Done, `{"nick":"alice","owner":"`+string(alice)+`","sessions_ended":1}`+"\n", "")
	if names, sessions := f.State.Lease().Counts(); names+sessions != 0 {
		t.Errorf("%d names and %d sessions are left", names, sessions)
	}
}

func TestNodeLeadCommandRequestsLeadershipTransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newEmptyCluster(t)
		expectExactOutput(t, f.run(terminal, "node lead n2"), cli.Done, "", "")
		expectExactOutput(t, f.run(terminal, "node lead "+string(node1)), cli.Done, "", "")
		if len(f.leadCalls) != 2 || f.leadCalls[0] != node2 || f.leadCalls[1] != node1 {
			t.Errorf("it was asked of %v", f.leadCalls)
		}
		expectExactOutput(t, f.run(terminal, "node lead n9"), cli.Failed, "", "moniker: there is no node n9.\n  To list all nodes: moniker admin node list\n")
		f.leadErr = cluster.ErrNoLeader
		expectExactOutput(t, f.run(terminal, "node lead n2"), cli.NoLeader, "",
			"moniker: no leader answered n1 within 5 s.\n  Nothing was changed. To see which nodes are up: moniker admin status\n")
		f.leadErr = fmt.Errorf("%w: by raft's word", cluster.ErrNotVoter)
		expectExactOutput(t, f.run(terminal, "node lead n2"), cli.Failed, "",
			"moniker: n2 is a non-voter, so it cannot lead.\n  Make it a voter first: moniker admin node promote n2\n")
		f.leadErr = cluster.ErrTransferFailed
		expectExactOutput(t, f.run(terminal, "node lead n2"), cli.Failed, "",
			"moniker: n2 is down, cannot dial a majority, or did not take over in time.\n  To see the leader: moniker admin status\n")
		f.leadErr = context.DeadlineExceeded
		expectExactOutput(t, f.run(terminal, "node lead n2"), cli.Unknown, "",
			"moniker: no answer within 5 s: n2 may or may not be the leader now.\n  To see the leader: moniker admin status\n")
	})
}

func TestOperatorCanReserveAndRegisterNicks(t *testing.T) {
	f := newPopulatedCluster(t)
	f.restartNode1()
	carol := "SHA256:" + strings.Repeat("c", 42) + "A"
	expectExactOutput(t, f.run(terminal, "nick reserve carol "+carol), cli.Done,
		"carol is registered for SHA256:cccccccc. The registration ends when the nickname is unused for 90 d.\n", "")
	expectExactOutput(t, f.run(terminal, "nick reserve carol SHA256:x"), cli.Usage, "",
		"moniker: this fingerprint is not complete.\n  To see a complete one: ssh-keygen -lf FILE.pub\n")
	expectExactOutput(t, f.run(terminal, "nick reserve alice "+carol), cli.Failed, "",
		"moniker: alice belongs to another key, "+string(alice)+".\n  To free it: moniker admin nick release alice\n")
	expectExactOutput(t, f.run(terminal, "nick register alice"), cli.Done, "alice is registered. The registration ends when the nickname is unused for 90 d.\n", "")
	expectExactOutput(t, f.run(terminal, "nick register zed"), cli.Failed, "", "moniker: no user has the nickname zed.\n  To list all nicknames: moniker admin nick list\n")
	expectExactOutput(t, f.run(terminal, "nick show carol -o json"), cli.Done,
		`{"nick":"carol","owner":"`+carol+`","state":"reserved","registered":true,"token":"3","expires_in_ms":7776000000,"sessions":[]}`+"\n", "")
	expectExactOutput(t, f.run(terminal, "nick unregister carol"), cli.Done, "carol is free.\n", "")
	expectExactOutput(t, f.run(terminal, "nick unregister alice --json"), cli.Done, `{"nick":"alice","owner":"`+string(alice)+`","registered":false}`+"\n", "")
	expectExactOutput(t, f.run(terminal, "nick unregister alice"), cli.Done, "alice is no longer registered. It is free 10 min after its owner leaves.\n", "")
}

func TestNickHistoryListsOwnershipChanges(t *testing.T) {
	f := newPopulatedCluster(t)
	f.restartNode1()
	f.run(terminal, "nick register alice")
	f.run(terminal, "nick release alice")
	got := f.run(terminal, "nick history ALICE")
	if want := "unregistered"; got.exit != 0 || strings.Contains(got.out, want) {
		t.Fatalf("%+v", got)
	}
	lines := strings.Split(strings.TrimSpace(got.out), "\n")
	if len(lines) < 5 || strings.Join(strings.Fields(lines[0]), " ") != "TIME (UTC) EVENT TOKEN OWNER NODE WHY" {
		t.Fatalf("\n%s", got.out)
	}
	for i, want := range []string{"registered", "detached", "freed"} {
		line := lines[len(lines)-3+i]
		if f := strings.Fields(line); f[1] != want || i > 0 && !strings.Contains(line, "an operator") {
			t.Errorf("%d is %q, want %s", i, line, want)
		}
	}
	expectExactOutput(t, f.run(terminal, "nick history nobody"), cli.Done, "TIME (UTC)  EVENT  TOKEN  OWNER  NODE  WHY\n", "")
	expectExactOutput(t, f.run(terminal, "nick history nobody --json"), cli.Done, "[]\n", "")
}

func TestMotdCanBeSetShownAndCleared(t *testing.T) {
	f := newPopulatedCluster(t)
	f.restartNode1()
	f.mustApply(inc3, fsm.AddOperator{Identity: mallory})
	expectExactOutput(t, f.run(terminal, "motd show"), cli.Done, "SINCE (UTC)  BY  TEXT\n", "")
	expectExactOutput(t, f.runRequest(sshfront.AdminRequest{Args: []string{"motd", "set", "disks are changed\x1b[m", "at noon"}, Who: mallory}), cli.Done, "", "")
	expectExactOutput(t, f.run(terminal, "motd show"), cli.Done, "SINCE (UTC)  BY               TEXT\n10:52:08     SHA256:wKSXdhsX  disks are changed at noon\n", "")
	expectExactOutput(t, f.run(terminal, "motd show --json"), cli.Done,
		`{"text":"disks are changed at noon","by":"`+string(mallory)+`","by_nick":"mallory","since":"2026-01-06T10:52:08Z"}`+"\n", "")
	expectExactOutput(t, f.run(terminal, "motd set "+strings.Repeat("x", 1001)), cli.Failed, "", "moniker: TEXT has 1,001 characters, and the limit is 1,000.\n")
	expectExactOutput(t, f.run(terminal, "motd clear"), cli.Done, "", "")
	expectExactOutput(t, f.run(terminal, "motd show --json"), cli.Done, `{"text":null,"by":null,"by_nick":null,"since":null}`+"\n", "")
	if got := f.run(terminal, "motd set"); got.exit != 2 {
		t.Errorf("nothing is set: %+v", got)
	}
}
