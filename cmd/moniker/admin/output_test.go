package admin

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront"
)

const n1IsDownLine = "Safe to stop another node: no, because n1 is unreachable.\n"

func TestStatusOutput(t *testing.T) {
	f, newest := newEmptyCluster(t), fmt.Sprint(fsm.Newest)
	expectExactOutput(t, f.run(terminal, "status"), cli.Done, ""+
		"leader n3   term 5   quorum yes, 2 of 3 voters up   cluster time 1 h 12 min\n"+
		"NODE  VOTER  STATE             APPLIED  SESSIONS  SSH             RELEASE\n"+
		"n1    yes    unreachable, 6 s   18,224         -  127.0.0.1:2201  -\n"+
		"n2    yes    up                 18,231         1  127.0.0.1:2202  v1.4.0\n"+
		"n3    yes    leader             18,231         0  127.0.0.1:2203  v1.4.0\n"+
		newestLevelLine+n1IsDownLine, "")
	expectExactOutput(t, f.run(narrowTerminal, "status"), cli.Done, ""+
		"leader n3   term 5\n"+
		"NODE  VOTER  STATE             APPLIED\n"+
		"n1    yes    unreachable, 6 s   18,224\n"+
		"n2    yes    up                 18,231\n"+
		"n3    yes    leader             18,231\n"+
		newestLevelLine+n1IsDownLine, "")
	expectExactOutput(t, f.run(narrowTerminal, "status -o json"), cli.Done, `{"leader":"n3","term":5,"quorum":true,"cluster_time_ms":4320000,"nodes":[`+
		`{"name":"n1","id":"SHA256:n1n1n1n1n1n1","leader":false,"voter":true,"reachable":false,"applied_index":18224,"sessions":null,"ssh":"127.0.0.1:2201","peer":"127.0.0.1:7201","release":null,"known_feature_level":`+newest+`,"clock_ahead_ms":0,"lag_ms":0,"erased_text_since":null},`+
		`{"name":"n2","id":"SHA256:n2n2n2n2n2n2","leader":false,"voter":true,"reachable":true,"applied_index":18231,"sessions":1,"ssh":"127.0.0.1:2202","peer":"127.0.0.1:7202","release":"v1.4.0","known_feature_level":`+newest+`,"clock_ahead_ms":0,"lag_ms":0,"erased_text_since":null},`+
		`{"name":"n3","id":"SHA256:n3n3n3n3n3n3","leader":true,"voter":true,"reachable":true,"applied_index":18231,"sessions":0,"ssh":"127.0.0.1:2203","peer":"127.0.0.1:7203","release":"v1.4.0","known_feature_level":`+newest+`,"clock_ahead_ms":0,"lag_ms":0,"erased_text_since":null}],"feature_level":`+newest+`,"possible_feature_level":`+newest+`,"held_back_by":[],"slow":null,"degraded":true,"nodes_healthy":false,"safe_to_stop":false}`+"\n", "")
}

func TestStatusReportsBottleneckAndClockSkew(t *testing.T) {
	f := newEmptyCluster(t)
	f.status.Slow = &cluster.Slow{Node: "n2", Link: true, Took: 312_400 * time.Microsecond}
	f.status.Nodes[0].Ahead, f.status.Nodes[1].Ahead, f.status.Nodes[2].Ahead = -5*time.Minute, time.Second, 2*time.Second
	expectExactOutput(t, f.run(narrowTerminal, "status"), cli.Done, ""+
		"leader n3   term 5\n"+
		"NODE  VOTER  STATE             APPLIED\n"+
		"n1    yes    unreachable, 6 s   18,224\n"+
		"n2    yes    up                 18,231\n"+
		"n3    yes    leader             18,231\n"+
		"Messages take long to be accepted, because a message to n2 and back takes 312ms.\n"+
		"The clock of n1 is 5 min behind the other nodes' clocks.\n"+
		"The clock of n3 is 2 s ahead of the other nodes' clocks.\n"+
		newestLevelLine+n1IsDownLine, "")
	f.status.Slow = &cluster.Slow{Node: "n1", Took: time.Second}
	if out := f.run(narrowTerminal, "status -o json").out; !strings.Contains(out, `"slow":{"node":"n1","what":"disk","ms":1000}`) ||
		!strings.Contains(out, `"clock_ahead_ms":-300000`) {
		t.Error(out)
	}
}

func TestStatusWarnsOnlyOfOverdueErasures(t *testing.T) {
	f := newEmptyCluster(t)
	since := time.Date(2030, 5, 6, 7, 8, 9, 0, time.UTC)
	f.status.Nodes[1].ErasedSince, f.status.Nodes[2].ErasedSince, f.status.Nodes[2].ErasedOverdue = since, since, true
	if out := f.run(100, "status").out; strings.Count(out, "erased text") != 1 ||
		!strings.Contains(out, "n3 has had erased text on its disk since 6 May 2030 07:08 UTC") {
		t.Error(out)
	}
	if out := f.run(100, "status -o json").out; strings.Count(out, `"erased_text_since":"2030-05-06T07:08:09Z"`) != 2 ||
		strings.Count(out, `"erased_text_overdue":true`) != 1 {
		t.Error(out)
	}
}

func TestStatusExplainsMissingLeader(t *testing.T) {
	f := newEmptyCluster(t)
	f.status.Waits, f.status.Nodes[1].Stale = "n3 runs, and does not know this node", true
	want := "n1 waits for a leader: n3 runs, and does not know this node.\n" +
		"n2 has lost a membership change, so it does not stand for election.\n  " + cluster.StaleConfigurationAdvice
	if out := f.run(terminal, "status").out; !strings.Contains(out, want) {
		t.Error(out)
	}
	if out := f.run(terminal, "status -o json").out; !strings.Contains(out, `"waits_for_leader":"n3 runs`) || strings.Count(out, `"stale_configuration":true`) != 1 {
		t.Error(out)
	}
}

func TestStatusCheckFailsWithoutMajority(t *testing.T) {
	f := newEmptyCluster(t)
	if got := f.run(terminal, "status --check"); got != f.run(terminal, "status") || got.exit != 0 {
		t.Errorf("with a majority: exit %d\n%s%s", got.exit, got.out, got.err)
	}
	const do = "  Users can still read, and their new messages are queued. To see more: moniker admin status\n"
	f.status.Quorum = false
	expectExactOutput(t, f.run(terminal, "status --check --json"), cli.NoLeader, "",
		"moniker: no leader: n1 reaches 2 of 3 voters, and not n1. It has no contact with a leader.\n"+do)
	f.status.Nodes[0].Reachable = true
	expectExactOutput(t, f.run(terminal, "status --check"), cli.NoLeader, "", "moniker: no leader: n1 reaches 3 of 3 voters. It has no contact with a leader.\n"+do)
}

// The last node of three waits for a leader, so it is reachable but does not serve.
func TestCommandsCountVotersAlikeWithoutMajority(t *testing.T) {
	f := newEmptyCluster(t)
	f.readErr = context.DeadlineExceeded
	f.status.Quorum, f.status.Leader = false, ""
	f.status.Nodes = []cluster.NodeStatus{
		{Name: "n1", Voter: true, Reachable: true, NotServing: "waiting"}, {Name: "n2", Voter: true}, {Name: "n3", Voter: true},
	}
	for _, line := range []string{"status", "status --check", "nick list"} {
		if got := f.run(terminal, line); !strings.Contains(got.out+got.err, " 1 of 3 voters") {
			t.Errorf("%s does not count 1 of 3 voters:\n%s%s", line, got.out, got.err)
		}
	}
}

func TestStatusDoesNotCountNonServingNodeAsUp(t *testing.T) {
	f := newEmptyCluster(t)
	f.status.Nodes[0].Reachable, f.status.Nodes[0].NotServing = true, "read-only"
	got := f.run(terminal, "status --strict")
	if got.exit != 6 || !strings.Contains(got.err, "n1 accepts no messages (read-only).") ||
		!strings.Contains(got.out, "3 of 3 voters reachable, 2 serving") || !strings.Contains(got.out, "n1    yes    read-only") {
		t.Errorf("got %+v", got)
	}
	if out := f.run(terminal, "status --json").out; strings.Count(out, `"not_serving":"read-only"`) != 1 || !strings.Contains(out, `"degraded":true`) {
		t.Errorf("the JSON is %s", out)
	}
}

func TestStatusNamesStalledDisk(t *testing.T) {
	f := newEmptyCluster(t)
	n := &f.status.Nodes[0]
	n.Reachable, n.NotServing, n.DiskStall = true, "waiting", 4*time.Second
	const line = "The disk of n1 has been stalled for 4 s."
	if got := f.run(terminal, "status --strict"); got.exit != 6 || !strings.Contains(got.out, line) || !strings.Contains(got.err, "the disk of n1 is stalled") {
		t.Errorf("got %+v", got)
	}
	if out := f.run(terminal, "status --json").out; strings.Count(out, `"disk_stalled_ms":4000`) != 1 {
		t.Errorf("the JSON is %s", out)
	}
	f.status.Quorum = false
	if got := f.run(terminal, "status --check"); got.exit != 3 || !strings.Contains(got.err, line) {
		t.Errorf("without a quorum: %+v", got)
	}
}

func TestStrictStatusReportsADegradedCluster(t *testing.T) {
	f := newEmptyCluster(t)
	const do = "  The chat continues. Bring all voters back before you stop another node.\n"
	expectExactOutput(t, f.run(terminal, "status --check --strict"), cli.Degraded, f.run(terminal, "status").out, "moniker: the cluster is degraded: n1 is unreachable.\n"+do)
	f.status.Nodes[1].Lag = 42 * time.Second
	expectExactOutput(t, f.run(terminal, "status --strict --json"), cli.Degraded, f.run(terminal, "status --json").out,
		"moniker: the cluster is degraded: n1 is unreachable, n2 is at least 42 s behind.\n"+do)
	if got := f.run(terminal, "status --check"); got.exit != 0 || !strings.Contains(got.out, "n2    yes    behind, 42 s") {
		t.Errorf("without --strict: %+v", got)
	}
	f.status.Nodes[0].Voter, f.status.Nodes[1].Lag = false, time.Second
	if got := f.run(terminal, "status --strict --json"); got.exit != 0 || !strings.Contains(got.out, `"degraded":false`) || !strings.Contains(got.out, `"lag_ms":1000`) {
		t.Errorf("with a non-voter that is down, and a short lag: %+v", got)
	}
	f.status.Quorum = false
	if got := f.run(terminal, "status --strict"); got != f.run(terminal, "status --check") || got.exit != 3 {
		t.Errorf("without a majority: %+v", got)
	}
	if got := f.run(terminal, "status --json"); !strings.Contains(got.out, `"degraded":true`) {
		t.Errorf("without a majority: %+v", got)
	}
}

func TestNickListOutput(t *testing.T) {
	f := newPopulatedCluster(t)
	expectExactOutput(t, f.run(terminal, "nick list"), cli.Done, ""+
		"NAME     STATE  TOKEN  EXPIRES       OWNER            SESSIONS\n"+
		"alice    held       2  no (in use)   SHA256:JKd708Me  n2\n"+
		"mallory  grace      1  in 9 min 8 s  SHA256:wKSXdhsX  -\n", "")
	expectExactOutput(t, f.run(narrowTerminal, "nick list"), cli.Done, ""+
		"NAME     STATE  TOKEN  EXPIRES\n"+
		"alice    held       2  no (in use)\n"+
		"mallory  grace      1  in 9 min 8 s\n", "")
	expectExactOutput(t, f.run(narrowTerminal, "nick list --json"), cli.Done,
		`[{"nick":"alice","owner":"SHA256:JKd708MeFmayqgDUqu9TDZRq3prV1QulrI6oxwebmvg","state":"held","registered":false,"token":"2","expires_in_ms":8800,"sessions":[{"id":"n2-4fc1","node":"n2","since":"2026-01-06T10:52:07Z"}]},`+
			`{"nick":"mallory","owner":"SHA256:wKSXdhsXU3ntYzl8yYBUZVn6qEypyx7edzEXwxUItqw","state":"grace","registered":false,"token":"1","expires_in_ms":548800,"sessions":[]}]`+"\n", "")
}

func TestNickDetailsOutput(t *testing.T) {
	f := newPopulatedCluster(t)
	expectExactOutput(t, f.run(terminal, "nick show ALICE"), cli.Done, ""+
		"alice     held, fencing token 2; 8.8 s left, then 10 min of grace\n"+
		"owner     SHA256:JKd708MeFmayqgDUqu9TDZRq3prV1QulrI6oxwebmvg\n"+
		"session   n2-4fc1 on n2 since 10:52:07 UTC\n", "")
	expectExactOutput(t, f.run(terminal, "nick show mallory"), cli.Done, ""+
		"mallory   grace, fencing token 1; 9 min 8 s left, then free\n"+
		"owner     SHA256:wKSXdhsXU3ntYzl8yYBUZVn6qEypyx7edzEXwxUItqw\n", "")
	expectExactOutput(t, f.run(terminal, "nick show alice --json"), cli.Done,
		`{"nick":"alice","owner":"SHA256:JKd708MeFmayqgDUqu9TDZRq3prV1QulrI6oxwebmvg","state":"held","registered":false,"token":"2","expires_in_ms":8800,"sessions":[{"id":"n2-4fc1","node":"n2","since":"2026-01-06T10:52:07Z"}]}`+"\n", "")
	expectExactOutput(t, f.run(terminal, "nick show bob"), cli.Failed, "", "moniker: no user has the nickname bob.\n  To list all nicknames: moniker admin nick list\n")
	expectExactOutput(t, f.run(terminal, "nick show a:b"), cli.Failed, "", "moniker: \":\" cannot be in a nickname. Use 1 to 24 letters or digits, and - _ . between them.\n")
}

func TestSessionListOutput(t *testing.T) {
	f := newPopulatedCluster(t)
	expectExactOutput(t, f.run(terminal, "session list"), cli.Done, ""+
		"SESSION  NAME   NODE  SINCE (UTC)  LAST HEARD  ADDRESS  KEY              AWAY\n"+
		"n2-4fc1  alice  n2    10:52:07     1 s ago     -        SHA256:JKd708Me  -\n", "")
	expectExactOutput(t, f.run(narrowTerminal, "session list"), cli.Done, ""+
		"SESSION  NAME   NODE  SINCE (UTC)\n"+
		"n2-4fc1  alice  n2    10:52:07\n", "")
	expectExactOutput(t, f.run(narrowTerminal, "session list -o json"), cli.Done,
		`[{"id":"n2-4fc1","nick":"alice","identity":"SHA256:JKd708MeFmayqgDUqu9TDZRq3prV1QulrI6oxwebmvg","key":"SHA256:JKd708MeFmayqgDUqu9TDZRq3prV1QulrI6oxwebmvg","node":"n2","since":"2026-01-06T10:52:07Z","last_heard_ms":1200,"away_ms":null,"address":null,"purpose":"terminal"}]`+"\n", "")
}

func TestSessionListShowsAwayUsers(t *testing.T) {
	f := newPopulatedCluster(t)
	alice := f.State.Lease().Nick("alice")
	f.mustApply(alice.Live[0].Incarnation, fsm.SetAway{Session: alice.Live[0], Token: alice.Token, Away: true, Text: "lunch"})
	f.advanceTime(4 * time.Second)
	f.mustApply(0, fsm.Tick{})
	expectExactOutput(t, f.run(terminal, "session list"), cli.Done, ""+
		"SESSION  NAME   NODE  SINCE (UTC)  LAST HEARD  ADDRESS  KEY              AWAY\n"+
		"n2-4fc1  alice  n2    10:52:07     4 s ago     -        SHA256:JKd708Me  4 s\n", "")
	if got := f.run(narrowTerminal, "session list -o json").out; !strings.Contains(got, `"away_ms":4000,"address":null,"purpose":"terminal"}]`) {
		t.Errorf("%s", got)
	}
}

func TestRoomListOutput(t *testing.T) {
	f := newPopulatedCluster(t)
	expectExactOutput(t, f.run(terminal, "room list"), cli.Done, ""+
		"ROOM    MEMBERS  MESSAGES  PRIVATE  SLOW  ARCHIVED  BYTES  TOPIC\n"+
		"#lobby        2         0  no       -            0      0  -\n", "")
	expectExactOutput(t, f.run(terminal, "room list --json"), cli.Done,
		`[{"room":"#lobby","members":2,"messages":0,"since":null,"private":false,"read_only":false,"slow_ms":null,"topic":null,"default":false,"keeps_ms":null,"closed":false,"archived":0,"archived_bytes":0}]`+"\n", "")
}

func TestSettingListOutput(t *testing.T) {
	f := newEmptyCluster(t)
	f.mustApply(inc1, fsm.SetSetting{Name: setting.RateLines, Value: 600})
	wide := f.run(terminal, "setting list").out
	for _, row := range []string{
		"SETTING                      VALUE    DEFAULT  WHAT\n",
		"idle.away                       5m         5m  idle time after which a user i...\n",
		"keepalive.misses                 3          3  unanswered keepalives that end...\n",
		"limit.address.unproven           8          8  concurrent handshakes per node...\n",
		"limit.all.names             200000     200000  total nicknames\n",
		"rate.lines                     600         60  lines per minute that a user m...\n",
	} {
		if !strings.Contains(wide, row) {
			t.Errorf("no %q in\n%s", row, wide)
		}
	}
	if got := f.run(52, "setting list").out; strings.Contains(got, "WHAT") {
		t.Errorf("in 52 cells there is no room for sentences:\n%s", got)
	}
	if got := f.run(noTerminal, "setting list").out; strings.Contains(got, "...") {
		t.Errorf("without a terminal nothing is cut:\n%s", got)
	}
	if got := f.run(noTerminal, "setting list").out; !strings.Contains(got,
		"sessions per user; at the limit, a new terminal ends another session and a command is refused\n") {
		t.Errorf("the help of limit.sessions does not say which session ends:\n%s", got)
	}
	expectExactOutput(t, f.run(terminal, "setting set rate.lines 0"), cli.Failed, "", "moniker: rate.lines is between 1 and 600000.\n")
	expectExactOutput(t, f.run(terminal, "setting set rate.burst 10s"), cli.Usage, "", "moniker: \"10s\" is not a whole number.\n  rate.burst is between 1 and 10000.\n")
	expectExactOutput(t, f.run(terminal, "setting set limit.text 4001"), cli.Failed, "", "moniker: limit.text is between 100 and 4000.\n")
	expectExactOutput(t, f.run(terminal, "setting get unproven"), cli.Failed, "", "moniker: there is no setting unproven.\n  Did you mean limit.address.unproven?\n")
	expectExactOutput(t, f.run(terminal, "setting get rate.lines -o json"), cli.Done,
		`{"name":"rate.lines","value":"600","default":"60","min":"1","max":"600000","help":"lines per minute that a user may send after rate.burst","set_by":null,"set_at":"2026-01-06T10:31:00Z"}`+"\n", "")
}

func TestRoomDetailsOutput(t *testing.T) {
	f := newPopulatedCluster(t)
	expectExactOutput(t, f.run(terminal, "room show lobby"), cli.Done, ""+
		"#lobby    2 members, 1 connected\n"+
		"messages  0 stored\n"+
		"archive   0 messages, 0 bytes\n"+
		"online    alice\n"+
		"offline   mallory\n", "")
	session := id.Session{Incarnation: inc2, Number: 0xc1}
	f.mustApply(inc2, fsm.Join{Session: session, Token: 2, Room: "#ops", Skeletons: [2]string{"ops", "ops"}})
	f.mustApply(inc2, fsm.Post{Session: session, Token: 2, Room: "#ops", Text: "nobody reads this here"})
	expectExactOutput(t, f.run(terminal, "room show #OPS"), cli.Done, ""+
		"#ops      1 member, 1 connected\n"+
		"messages  1 stored, newest at 10:52:08 UTC\n"+
		"archive   1 message, 118 bytes\n"+
		"since     10:52:08 UTC\n"+
		"mods      alice\n"+
		"online    alice\n", "")
	expectExactOutput(t, f.run(terminal, "room show ops --json"), cli.Done,
		`{"room":"#ops","members":1,"messages":1,"since":"2026-01-06T10:52:08Z","private":false,"read_only":false,"slow_ms":null,"topic":null,"default":false,"keeps_ms":null,"closed":false,"archived":1,"archived_bytes":118,"connected":1,"newest":"2026-01-06T10:52:08Z",`+
			`"people":[{"nick":"alice","identity":"SHA256:JKd708MeFmayqgDUqu9TDZRq3prV1QulrI6oxwebmvg","connected":true,"operator":true}],"invited":[],"bans":[],"mutes":[]}`+"\n", "")
	expectExactOutput(t, f.run(terminal, "room show dev"), cli.Failed, "", "moniker: there is no room #dev.\n  To list all rooms: moniker admin room list\n")
	expectExactOutput(t, f.run(terminal, "room show a:b"), cli.Failed, "", "moniker: Rooms are named like nicknames. \":\" cannot be in a nickname. Use 1 to 24 letters or digits, and - _ . between them.\n")
}

// createModeratedRoom creates the private room #ops with alice as room operator. The room has a topic, slow mode, one
// ban and one mute.
func createModeratedRoom(f *fakeCluster) {
	f.restartNode1()
	bob := id.Session{Incarnation: inc3, Number: 1}
	alices := id.Session{Incarnation: inc2, Number: 0xc1}
	f.mustApply(inc3, fsm.Attach{Session: bob, Identity: carol, Nick: testNick("bob")})
	f.mustApply(inc2, fsm.Join{Session: alices, Token: 2, Room: "#ops", Skeletons: [2]string{"ops", "ops"}})
	f.mustApply(inc3, fsm.Join{Session: bob, Token: 3, Room: "#ops", Skeletons: [2]string{"ops", "ops"}})
	for _, c := range []fsm.Command{
		fsm.SetTopic{Session: alices, Token: 2, Room: "#ops", Text: "the pager"},
		fsm.SetSlow{Session: alices, Token: 2, Room: "#ops", Span: 30 * id.Second},
		fsm.SetPrivate{Session: alices, Token: 2, Room: "#ops", On: true},
		fsm.RoomOperator{Session: alices, Token: 2, Room: "#ops", Who: carol, On: true},
		fsm.RoomOperator{Session: alices, Token: 2, Room: "#ops", Who: carol},
		fsm.RoomBan{Session: alices, Token: 2, Room: "#ops", What: ban.Mute, Who: mallory, For: id.Hour},
		fsm.RoomBan{Session: alices, Token: 2, Room: "#ops", What: ban.Out, Who: carol, Reason: "loud"},
	} {
		f.mustApply(inc2, c)
	}
}

func TestRoomDetailsIncludeReadOnlyMode(t *testing.T) {
	f := newPopulatedCluster(t)
	createModeratedRoom(f)
	f.mustApply(inc2, fsm.SetReadOnly{Session: id.Session{Incarnation: inc2, Number: 0xc1}, Token: 2, Room: "#ops", On: true})
	for line, want := range map[string]string{"room show ops": "; read-only", "room show ops --json": `"read_only":true`} {
		if got := f.run(terminal, line).out; !strings.Contains(got, want) {
			t.Errorf("%s: %s", line, got)
		}
	}
}

func TestRoomDetailsIncludeInvitedAndLockedOutUsers(t *testing.T) {
	f := newPopulatedCluster(t)
	createModeratedRoom(f)
	f.mustApply(inc2, fsm.Invite{Session: id.Session{Incarnation: inc2, Number: 0xc1}, Token: 2, Room: "#ops", Who: mallory})
	expectOutputContains(t, f.run(terminal, "room show ops"), cli.Done, "online    alice\ninvited   mallory\nbanned")
	f.mustApply(inc2, fsm.Ban{What: ban.Out, Subject: string(mallory)})
	expectOutputContains(t, f.run(terminal, "room show ops"), cli.Done, "invited   mallory\nlocked    mallory\n")
	expectOutputContains(t, f.run(terminal, "room show ops --json"), cli.Done,
		`"invited":[{"nick":"mallory","identity":"`+string(mallory)+`","connected":false,"operator":false,"locked":true}]`)
}

func TestRoomDetailsIncludeModerationState(t *testing.T) {
	f := newPopulatedCluster(t)
	createModeratedRoom(f)
	expectExactOutput(t, f.run(terminal, "room list"), cli.Done, ""+
		"ROOM    MEMBERS  MESSAGES  PRIVATE  SLOW    ARCHIVED  BYTES  TOPIC\n"+
		"#lobby        3         0  no       -              0      0  -\n"+
		"#ops          1         0  yes      30.0 s         0      0  the pager\n", "")
	expectExactOutput(t, f.run(terminal, "room show ops"), cli.Done, ""+
		"#ops      1 member, 1 connected; private; slow: 30.0 s between two messages of a user\n"+
		"topic     the pager\n"+
		"messages  0 stored\n"+
		"archive   0 messages, 0 bytes\n"+
		"since     10:52:08 UTC\n"+
		"mods      alice\n"+
		"online    alice\n"+
		"banned    bob (for good)\n"+
		"muted     mallory (1 h)\n", "")
	expectExactOutput(t, f.run(terminal, "room show ops --json"), cli.Done,
		`{"room":"#ops","members":1,"messages":0,"since":"2026-01-06T10:52:08Z","private":true,"read_only":false,"slow_ms":30000,"topic":"the pager","default":false,"keeps_ms":null,"closed":false,"archived":0,"archived_bytes":0,"connected":1,"newest":null,`+
			`"people":[{"nick":"alice","identity":"`+string(alice)+`","connected":true,"operator":true}],`+
			`"invited":[],"bans":[{"nick":"bob","identity":"`+string(carol)+`","network":null,"reason":"loud","by":"`+string(alice)+`","by_nick":"alice","since":"2026-01-06T10:52:08Z","expires_in_ms":null}],`+
			`"mutes":[{"nick":"mallory","identity":"`+string(mallory)+`","network":null,"reason":null,"by":"`+string(alice)+`","by_nick":"alice","since":"2026-01-06T10:52:08Z","expires_in_ms":3600000}]}`+"\n", "")
}

func TestListOfNicksIsTruncatedToTerminalWidth(t *testing.T) {
	names := []string{"alice", "bob", "carol", "dave"}
	for width, want := range map[int]string{
		0: "alice, bob, carol, dave", 23: "alice, bob, carol, dave", 22: "alice, bob and 2 more", 20: "alice and 3 more", 3: "alice and 3 more",
	} {
		if got := joinNamesToWidth(names, width); got != want {
			t.Errorf("in %d cells: %q", width, got)
		}
	}
}

func TestEmptyListHasOnlyHeader(t *testing.T) {
	f := newEmptyCluster(t)
	for line, want := range map[string]string{
		"nick list":     "NAME  STATE  TOKEN  EXPIRES  OWNER  SESSIONS\n",
		"session list":  "SESSION  NAME  NODE  SINCE (UTC)  LAST HEARD  ADDRESS  KEY  AWAY  FOR\n",
		"operator list": "KEY  NOTE  SINCE (UTC)  BY  NAME\n",
	} {
		expectExactOutput(t, f.run(terminal, line), cli.Done, want, "")
		expectExactOutput(t, f.run(terminal, line+" --json"), cli.Done, "[]\n", "")
	}
}

func TestTablesNeverWrap(t *testing.T) {
	f := newPopulatedCluster(t)
	createModeratedRoom(f)
	f.run(terminal, "ban add mallory --for 2h --reason spam-and-worse")
	for _, line := range []string{"status", "nick list", "session list", "node list", "setting list", "operator list",
		"token list", "room list", "ban list", "mute list", "allow list"} {
		for width := 24; width <= 100; width++ {
			got := f.run(width, line)
			for row := range strings.Lines(strings.TrimSuffix(got.out, n1IsDownLine)) { // the terminal wraps sentences
				if len(row)-1 > width {
					t.Fatalf("%s at %d: %q", line, width, row)
				}
				if strings.HasSuffix(row, " \n") {
					t.Fatalf("%s at %d: blanks at the end of %q", line, width, row)
				}
			}
		}
	}
}

func TestColorOutputHasSameTextAsPlainOutput(t *testing.T) {
	f := newEmptyCluster(t)
	f.status.Quorum = false
	plain := f.run(terminal, "status").out
	color := f.runRequest(sshfront.AdminRequest{Args: []string{"status"}, Width: 80, Color: true}).out
	if !strings.Contains(color, "\x1b[1munreachable, 6 s\x1b[0m") {
		t.Errorf("trouble is not bold: %q", color)
	}
	if got := strings.NewReplacer("\x1b[1m", "", "\x1b[0m", "").Replace(color); got != plain {
		t.Errorf("with colour\n%s\nwithout\n%s", got, plain)
	}
}

func TestStaleStatusShowsAge(t *testing.T) {
	f := newEmptyCluster(t)
	want := f.run(terminal, "status")
	expectExactOutput(t, f.run(terminal, "status --stale"), cli.Done, want.out, "n1's own copy, up to 41 s old\n")
	want = f.run(terminal, "status --json")
	expectExactOutput(t, f.run(terminal, "status --json --stale"), cli.Done, want.out, "n1's own copy, up to 41 s old\n")
}

func TestFailedJSONOutputIsNotUsageError(t *testing.T) {
	_, closed := io.Pipe()
	closed.Close()
	r := sshfront.AdminRequest{Args: []string{"status", "--json"}, Stdout: closed, Stderr: io.Discard}
	if exit := dispatchRequest(t.Context(), newEmptyCluster(t).commands(), r); exit != 1 {
		t.Errorf("exit %d, want 1", exit)
	}
}

func TestNarrowListCountsOnlyOmittedNicknames(t *testing.T) {
	for names, want := range map[string]string{"": "", "alice": "alice", "alice bob": "alice and 1 more"} {
		if got := joinNamesToWidth(strings.Fields(names), 3); got != want {
			t.Errorf("%q: got %q, want %q", names, got, want)
		}
	}
}

func TestLongListIsShortenedWithoutTryingEveryLength(t *testing.T) {
	names := slices.Repeat([]string{"alice"}, 2000)
	var got string
	allocations := testing.AllocsPerRun(1, func() { got = joinNamesToWidth(names, 30) })
	if got != "alice, alice and 1,998 more" || int(allocations) > len(names) {
		t.Errorf("got %q after %.0f allocations", got, allocations)
	}
}

func TestNickHistoryDoesNotReportReleaseAsQuit(t *testing.T) {
	f := newPopulatedCluster(t)
	f.mustApply(inc2, fsm.Release{Session: id.Session{Incarnation: inc2, Number: 0xc1}})
	expectOutputContains(t, f.run(terminal, "nick history alice"), cli.Done, "/quit or /release\n")
	expectOutputContains(t, f.run(terminal, "nick history alice --json"), cli.Done, `"why":"/quit"`)
}

func TestStalledVoterDoesNotCountForDemotionOfAnother(t *testing.T) {
	f := newEmptyCluster(t)
	f.status.Nodes = []cluster.NodeStatus{
		{Name: "n1", ID: node1, Voter: true, Reachable: true, Leader: true},
		{Name: "n2", ID: node2, Voter: true, Reachable: true},
		{Name: "n3", ID: node3, Voter: true, Reachable: true, DiskStall: 7 * time.Second},
	}
	expectExactOutput(t, f.run(terminal, "node demote n2"), cli.Failed, "", "moniker: demoting n2 leaves 1 of 2 voters up, and a majority is 2.\n"+
		"  The disk of n3 has been stalled for 7 s. The node continues when its disk does.\n")
}
