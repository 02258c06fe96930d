package admin

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/transport"
)

func TestReadNeedsLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newPopulatedCluster(t)
		f.readErr = cluster.ErrNoLeader
		f.status.Quorum, f.status.Leader = false, ""
		for i := range f.status.Nodes {
			f.status.Nodes[i].Reachable = i == 0
		}
		const none = "moniker: no leader: n1 reaches 1 of 3 voters, and a majority is 2.\n  Nothing was changed. To read n1's own copy, which may be out of date: add --stale\n"
		expectExactOutput(t, f.run(terminal, "nick list"), cli.NoLeader, "", none)
		expectExactOutput(t, f.run(terminal, "setting set lease.ttl 20s"), cli.NoLeader, "",
			"moniker: no leader: n1 reaches 1 of 3 voters, and a majority is 2.\n  Nothing was changed. To see which nodes are up: moniker admin status\n")
		if got := f.run(terminal, "status"); got.exit != 0 {
			t.Errorf("status exits %d without a majority", got.exit)
		}
		f.status.Nodes[1].Reachable = true
		expectExactOutput(t, f.run(terminal, "room list"), cli.NoLeader, "",
			"moniker: no leader answered n1 within 5 s.\n  Nothing was changed. To read n1's own copy, which may be out of date: add --stale\n")
	})
}

func TestStaleReadWorksWithoutMajority(t *testing.T) {
	f := newEmptyCluster(t)
	f.readErr = cluster.ErrNoLeader
	expectExactOutput(t, f.run(terminal, "nick list --stale"), cli.Done, "NAME  STATE  TOKEN  EXPIRES  OWNER  SESSIONS\n", "n1's own copy, up to 41 s old\n")
	expectExactOutput(t, f.run(terminal, "--stale node promote n2"), cli.Usage, "", "moniker: --stale is for commands that only read.\n  Leave --stale out.\n")
}

func TestProposeErrorsMapToExitStatuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newEmptyCluster(t)
		f.status.Nodes[0].Reachable = true // so that a quorum remains without n2
		f.hang, f.auditWorks = true, true
		expectExactOutput(t, f.run(terminal, "node demote n2"), cli.Unknown, "",
			"moniker: no answer within 5 s: the command may or may not have been applied.\n  Check the current state before you repeat it.\n")
		expectExactOutput(t, f.run(terminal, "token create"), cli.Unknown, "",
			"moniker: no answer within 5 s: the command may or may not have been applied.\n  Check the current state before you repeat it.\n")
		f.hang = false
		f.proposeErr = cluster.ErrUnsent
		expectExactOutput(t, f.run(terminal, "node demote n2"), cli.NoLeader, "",
			"moniker: the cluster declared n1 dead before the command was sent.\n  Nothing was changed. Try again.\n")
		f.proposeErr = cluster.ErrBusy
		expectExactOutput(t, f.run(terminal, "node demote n2"), cli.Failed, "",
			"moniker: too many commands are waiting for the leader.\n  Nothing was changed. Try again in a moment.\n")
		f.proposeErr = cluster.ErrNoLeader
		expectExactOutput(t, f.run(terminal, "node demote n2"), cli.NoLeader, "",
			"moniker: no leader answered n1 within 5 s.\n  Nothing was changed. To see which nodes are up: moniker admin status\n")
	})
}

func TestRemoteCallerMustBeOperator(t *testing.T) {
	f := newEmptyCluster(t)
	const refused = "moniker: only operators may use admin.\n  An operator can add your key: moniker admin operator add " + string(alice) + "\n"
	for _, line := range [][]string{{"status"}, {"nick", "list"}, {"nick", "list", "--stale"}, {"token", "create"}, {"node", "remove", "n2"}} {
		expectExactOutput(t, f.runRequest(sshfront.AdminRequest{Args: line, Who: alice}), cli.Failed, "", refused)
	}
	var errs strings.Builder
	if exit := f.commands().Run(t.Context(), sshfront.AdminRequest{Args: []string{"status"}, Stderr: &errs}); exit != 1 ||
		!strings.HasPrefix(errs.String(), "moniker: only operators may use admin.\n") {
		t.Errorf("a guest got exit status %d\n%s", exit, errs.String())
	}
	f.mustApply(inc1, fsm.AddOperator{Identity: alice})
	if got := f.runRequest(sshfront.AdminRequest{Args: []string{"status"}, Who: alice}); got.exit != 0 {
		t.Errorf("an operator got %+v", got)
	}
	expectExactOutput(t, f.runRequest(sshfront.AdminRequest{Args: []string{"setting", "set", "limit.names", "7"}, Who: alice}), cli.Done, "", "")
	if row, _ := f.State.Settings().Row(setting.LimitNames); row.By != alice {
		t.Errorf("the row is %+v", row)
	}
}

// Each command authorizes the caller itself, after reading the latest state. This test catches a new command that
// omits the check.
func TestEveryCommandNeedsAnOperator(t *testing.T) {
	f := newAuditedCluster(t)
	forEachCommand(t, func(words []string) {
		index := f.Index
		got := f.runRequest(sshfront.AdminRequest{Args: words, Who: mallory})
		if got.exit != 1 || got.out != "" || !strings.Contains(got.err, "only operators may use admin") || f.Index != index {
			t.Errorf("%q: %+v", words, got)
		}
	})
}

func TestUsageErrorMessages(t *testing.T) {
	f := newEmptyCluster(t)
	const all = "  Commands: allow, archive, audit, backup, ban, bot, ca, card, hostkey, key, message, motd, mute, nick, node, operator, person, room, session, setting, status, team, token, upgrade, watch\n"
	for _, c := range []struct{ line, err string }{
		{"lits", "moniker: unknown command: moniker admin lits.\n" + all},
		{"nick lits", "moniker: unknown command: moniker admin nick lits.\n  Did you mean moniker admin nick list?\n  Commands: history, list, permit, refuse, refused, register, release, rename, reserve, show, unregister\n"},
		{"nick", "moniker: moniker admin nick requires a subcommand.\n  Commands: history, list, permit, refuse, refused, register, release, rename, reserve, show, unregister\n"},
		{"nick show", "moniker: NAME is missing.\n  Usage: moniker admin nick show NAME\n"},
		{"nick show a b", "moniker: unexpected argument: b.\n  Usage: moniker admin nick show NAME\n"},
		{"status --loud", "moniker: moniker admin status has no option --loud.\n  Usage: moniker admin status\n"},
		{"status -x", "moniker: moniker admin status has no option -x.\n  Usage: moniker admin status\n"},
		{"status -o", "moniker: --output requires a value.\n  Usage: moniker admin status\n"},
		{"status -o yaml", "moniker: -o must be table or json, not yaml.\n  Usage: moniker admin status\n"},
		{"status --stale=perhaps", "moniker: invalid value for --stale: perhaps.\n  Usage: moniker admin status\n"},
		{"setting set lease.ttl 10", "moniker: \"10\" has a number without a unit: write 30s, 10m, 2h or 7d.\n  lease.ttl is between 3s and 10m.\n"},
		{"token create --ttl 60d", "moniker: --ttl is between 1s and 30d, not 60d.\n  Usage: moniker admin token create\n"},
		{"token create --ttl 40000d", "moniker: --ttl is between 1s and 30d, not 40000d.\n  Usage: moniker admin token create\n"},
		{"token create --ttl 500ms", "moniker: --ttl is between 1s and 30d, not 500ms.\n  Usage: moniker admin token create\n"},
		{"token create --ttl 2x", "moniker: \"2x\" is not a duration: write 30s, 10m, 2h or 7d.\n  --ttl is between 1s and 30d.\n"},
		{"operator add", "moniker: KEY is missing.\n  Usage: moniker admin operator add KEY\n  To read standard input: moniker admin operator add - < FILE\n"},
		{"operator add SHA256:JKd708Me", "moniker: this fingerprint is not complete.\n  To see a complete one: ssh-keygen -lf FILE.pub\n"},
		{"operator add alice", "moniker: alice is a nickname, not a key.\n  To see its key: moniker admin nick show alice\n"},
		{"operator add ssh-rsa oops", "moniker: this key is damaged or not complete.\n  Copy the whole line of the .pub file.\n"},
		{"operator add my key", "moniker: this is not a key.\n  KEY is a fingerprint (SHA256:...) or the line of a .pub file.\n"},
		{"help lits", "moniker: unknown command: lits.\n" + all},
	} {
		expectExactOutput(t, f.run(terminal, c.line), cli.Usage, "", c.err)
	}
}

func TestHelpWorksWithoutRunningNode(t *testing.T) {
	f := newEmptyCluster(t)
	for _, line := range []string{"", "--help", "nick --help", "help nick list"} {
		if got := f.run(terminal, line); got.exit != 0 || got.err != "" || got.out == "" {
			t.Errorf("%q: %+v", line, got)
		}
	}
}

func TestNodeCommandsTakeNameOrID(t *testing.T) {
	f := newEmptyCluster(t)
	f.status.Nodes = []cluster.NodeStatus{
		{Name: "n1", ID: node1, Voter: true, Reachable: true, Leader: true}, {Name: "n2", ID: node2, Voter: true, Reachable: true},
	}
	expectExactOutput(t, f.run(terminal, "node demote n2"), cli.Done, "", "")
	expectExactOutput(t, f.run(terminal, "node demote n1"), cli.Failed, "",
		"moniker: n1 is the last voter, and the cluster needs one.\n  Make another node a voter first: moniker admin node promote NAME\n")
	newest := fmt.Sprint(fsm.Newest)
	expectExactOutput(t, f.run(terminal, "node list"), cli.Done, ""+
		"NODE  ROLE       SSH             PEER            LEVEL  KEY              RELEASE\n"+
		"n1    voter      127.0.0.1:2201  127.0.0.1:7201      "+newest+"  SHA256:n1n1n1n1  -\n"+
		"n2    non-voter  127.0.0.1:2202  127.0.0.1:7202      "+newest+"  SHA256:n2n2n2n2  -\n"+
		newestLevelLine, "")
	expectExactOutput(t, f.run(terminal, "node promote "+string(node2)), cli.Done, "", "")
	expectExactOutput(t, f.run(terminal, "node remove n2"), cli.Done, "", removedN2)
	expectExactOutput(t, f.run(terminal, "node remove n2"), cli.Failed, "", "moniker: there is no node n2.\n  To list all nodes: moniker admin node list\n")
	n1, n2 := cluster.NodeStatus{Name: "n1", ID: node1, Leader: true, Voter: true}, cluster.NodeStatus{Name: "n2", ID: node2}
	f.status.Nodes = []cluster.NodeStatus{n1}
	expectExactOutput(t, f.run(terminal, "node remove n1"), cli.Failed, "",
		"moniker: n1 is the only node of the cluster.\n  To replace it, add another node first: moniker admin token create\n")
	f.status.Nodes = []cluster.NodeStatus{n1, n2}
	expectExactOutput(t, f.run(terminal, "node remove "+string(node1)), cli.Failed, "",
		"moniker: n1 is the last voter, and the cluster needs one.\n  Make another node a voter first: moniker admin node promote NAME\n")
	n2.Voter = true
	f.status.Nodes = []cluster.NodeStatus{n1, n2}
	expectExactOutput(t, f.run(terminal, "node remove n1"), cli.Failed, "",
		"moniker: n1 is the leader and cannot be removed.\n  Make another node the leader first: moniker admin node lead NAME\n")
	expectExactOutput(t, f.run(narrowTerminal, "node list --json"), cli.Done,
		`[{"name":"n1","id":"SHA256:n1n1n1n1n1n1","role":"voter","version":`+newest+`,"ssh":"127.0.0.1:2201","peer":"127.0.0.1:7201","since":"2026-01-06T10:31:00Z","release":null,"holds_back":false}]`+"\n", "")
}

func TestTokenSecretIsShownOnce(t *testing.T) {
	f := newEmptyCluster(t)
	got := f.run(terminal, "token create --ttl 90s --non-voter")
	token, err := transport.ParseJoinToken(got.out)
	if err != nil {
		t.Fatalf("%q: %v", got.out, err)
	}
	expectExactOutput(t, got, cli.Done, token.Text()+"\n",
		"One node can join with this token within 1 min 30 s: moniker serve ... --join ADDR --token @FILE\n"+
			"Other machines cannot reach n1 at 127.0.0.1:7201. For a node there, first restart n1 with: --peer :7201 --advertise-peer HOST:7201\n")
	k, ok := f.State.Members().Token(token.ID)
	if !ok || k.Expires != f.Now.Add(90*id.Second) {
		t.Fatalf("token is %+v", k)
	}
	expectExactOutput(t, f.run(terminal, "token list"), cli.Done, ""+
		"TOKEN             ROLE       LEFT        USED BY  BY\n"+
		token.ID+"  non-voter  1 min 30 s  -        a local user\n"+
		"t1                voter      1 min       n2       a local user\n", "")
	expectExactOutput(t, f.run(terminal, "token revoke t2"), cli.Failed, "", "moniker: there is no token t2.\n")
	expectExactOutput(t, f.run(terminal, "token revoke "+token.ID), cli.Done, "", "")
	expectExactOutput(t, f.run(terminal, "token list -o json"), cli.Done,
		`[{"id":"t1","role":"voter","expires_in_ms":60000,"by":null,"since":"2026-01-06T10:31:00Z","used_by":"n2"}]`+"\n", "")
}

func TestSettingValuesAreChecked(t *testing.T) {
	f := newEmptyCluster(t)
	expectExactOutput(t, f.run(terminal, "setting get lease.ttl"), cli.Done, "10s\n", "")
	expectExactOutput(t, f.run(terminal, "setting set lease.ttl 20s"), cli.Done, "", "")
	expectExactOutput(t, f.run(terminal, "setting get lease.ttl -o json"), cli.Done,
		`{"name":"lease.ttl","value":"20s","default":"10s","min":"3s","max":"10m","help":"how long an unreachable node keeps the nicknames of its users","set_by":null,"set_at":"2026-01-06T10:31:00Z"}`+"\n", "")
	expectExactOutput(t, f.run(terminal, "setting set lease.ttl 1s"), cli.Failed, "", "moniker: lease.ttl is between 3s and 10m.\n")
	expectExactOutput(t, f.run(terminal, "setting get misses"), cli.Failed, "", "moniker: there is no setting misses.\n  Did you mean keepalive.misses?\n")
	expectExactOutput(t, f.run(terminal, "setting get names"), cli.Failed, "", "moniker: there is no setting names.\n  Did you mean limit.all.names, limit.names, page.names?\n")
	expectExactOutput(t, f.run(terminal, "setting get nonsense"), cli.Failed, "", "moniker: there is no setting nonsense.\n  To list all settings: moniker admin setting list\n")
}

func TestOperatorsAreAddedAndRemovedByKey(t *testing.T) {
	f := newEmptyCluster(t)
	expectExactOutput(t, f.run(terminal, "operator list"), cli.Done, "KEY  NOTE  SINCE (UTC)  BY  NAME\n", "")
	expectExactOutput(t, f.run(noTerminal, "operator add ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGPKSUTyz1HwHReFVvD5obVsALAgJRNarH4TRpNePnAS alice at home"), cli.Done, "", "")
	expectExactOutput(t, f.run(noTerminal, "operator add --note x "+string(alice)), cli.Done, "", "")
	got := f.run(terminal, "operator list -o json")
	if want := 2; len(f.State.Members().Operators()) != want || got.exit != 0 {
		t.Fatalf("operators are %+v", f.State.Members().Operators())
	}
	expectExactOutput(t, f.run(noTerminal, "operator remove "+string(alice)), cli.Done, "", "")
	expectExactOutput(t, f.run(terminal, "operator remove "+string(alice)), cli.Failed, "", "moniker: there is no operator SHA256:JKd708Me.\n")
	if o := f.State.Members().Operators(); len(o) != 1 || o[0].Note != "alice at home" {
		t.Errorf("operators are %+v", o)
	}
}

// Two of five voters are down. Removing or demoting a live voter would leave two of four voters up, which is not a
// quorum.
func TestVoterIsNotRemovedIfMajorityWouldBeLost(t *testing.T) {
	f := newEmptyCluster(t)
	f.status.Nodes = []cluster.NodeStatus{
		{Name: "n1", ID: node1, Voter: true, Reachable: true, Leader: true},
		{Name: "n2", ID: node2, Voter: true, Reachable: true},
		{Name: "n3", ID: node3, Voter: true, Reachable: true},
		{Name: "n4", ID: "SHA256:n4", Voter: true},
		{Name: "n5", ID: "SHA256:n5", Voter: true},
	}
	for _, what := range []string{"remov", "demot"} {
		expectExactOutput(t, f.run(terminal, "node "+what+"e n2"), cli.Failed, "", "moniker: "+what+"ing n2 leaves 2 of 4 voters up, and a majority is 3.\n"+
			"  Remove the dead nodes first: moniker admin node remove n4, moniker admin node remove n5\n")
	}
	if _, role := f.member(node2); role != member.Voter {
		t.Fatalf("n2 is %d after two refusals", role)
	}
	f.status.Nodes[1].Reachable = false // a dead voter can be removed, because 3 of the other 4 are up
	f.status.Nodes[3].Reachable = true
	expectExactOutput(t, f.run(terminal, "node remove n2"), cli.Done, "", removedN2)
	if len(f.awaitNoVoteCalls) != 1 || f.awaitNoVoteCalls[0] != node2 {
		t.Errorf("the votes of %v were waited for to end", f.awaitNoVoteCalls)
	}
}

const removedN2 = "n2 is removed. You may switch it off and delete its data directory.\n"

func TestNodeRemovalCanBeRepeatedAfterTimeout(t *testing.T) {
	f := newEmptyCluster(t)
	f.status.Nodes = []cluster.NodeStatus{
		{Name: "n1", ID: node1, Voter: true, Reachable: true, Leader: true}, {Name: "n2", ID: node2, Voter: true, Reachable: true},
	}
	f.voteStillCounts = true
	const pending = "moniker: the cluster still counts the vote of n2 after 5 s.\n  Keep n2 running until its vote does not count any more: moniker admin status\n"
	expectExactOutput(t, f.run(terminal, "node remove n2"), cli.Unknown, "", pending)
	f.status.Nodes[1].Leaving = true
	expectExactOutput(t, f.run(terminal, "node remove n2"), cli.Unknown, "", pending)
	expectExactOutput(t, f.run(terminal, "status"), cli.Done, ""+
		"leader n3   term 5   quorum yes, 2 of 2 voters up   cluster time 1 h 12 min\n"+
		"NODE  VOTER  STATE    APPLIED  SESSIONS  SSH  RELEASE\n"+
		"n1    yes    leader         0         0       -\n"+
		"n2    yes    leaving        0         0       -\n"+
		newestLevelLine+"Safe to stop another node: no, because n2 is about to lose its vote.\n", "")
	f.voteStillCounts = false
	expectExactOutput(t, f.run(terminal, "node remove n2"), cli.Done, "", removedN2)
}

func (f *fakeCluster) member(node id.Node) (name string, role member.Role) {
	m, _ := f.State.Members().Member(node)
	return m.Name, m.Role
}

// The local client warns about overridden flags before it calls a node. A call over SSH bypasses the local client, so
// the node must print the same warning.
func TestNodeWarnsAboutOverriddenFlags(t *testing.T) {
	f := newPopulatedCluster(t)
	expectExactOutput(t, f.run(noTerminal, "ban list -o table -o json"), cli.Done, "[]\n", "moniker: --output is given more than once, so its last value counts.\n")
	expectExactOutput(t, f.run(noTerminal, "ban list -o table --json"), cli.Done, "[]\n", "moniker: -o is ignored, because --json is given.\n")
}
