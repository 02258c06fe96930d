package admin

import (
	"strings"
	"testing"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/sshfront/chat/calls/pushstate"
)

func pushReport(state pushstate.State, cause string) cluster.PushReport {
	return cluster.PushReport{State: string(state), Cause: cause}
}

func TestStatusSaysWhetherPhonesRing(t *testing.T) {
	const (
		standIn = " stands in for the leader, and sends the pushes.\n"
		silent  = "Phones may stay silent, because the leader cannot push and no voter can stand in.\n"
		late    = "Phones may ring late or not at all.\n"
	)
	working, off, unknown := pushReport(pushstate.Working, ""), pushReport(pushstate.Off, ""), cluster.PushReport{}
	failing, limited := pushReport(pushstate.Failing, "HTTP 401."), pushReport(pushstate.Limited, "HTTP 429")
	for _, c := range []struct {
		name       string
		n1, n2, n3 cluster.PushReport // n1 leads
		lines      string
		problem    string // empty if the cluster is not degraded
	}{
		{"all work", working, working, working, "", ""},
		{"push is not set up", off, off, off, "", ""},
		{"the leader has push off", off, off, working, "n3" + standIn, ""},
		{"a follower fails", working, failing, working, "Pushes fail on n2: HTTP 401.\n", "pushes fail on n2"},
		{"the leader has no report", unknown, failing, working, "Pushes fail on n2: HTTP 401.\n", "pushes fail on n2"},
		{"the leader fails", failing, working, working, "Pushes fail on n1: HTTP 401.\nn2" + standIn, "pushes fail on n1"},
		{"the leader is limited", limited, working, working, "Pushes are limited on n1: HTTP 429.\n" + late, "pushes are limited on n1"},
		{
			"no voter can stand in", failing, unknown, failing,
			"Pushes fail on n1: HTTP 401.\nPushes fail on n3: HTTP 401.\n" + silent, "pushes fail on n1, n3",
		},
		{
			"the stand-in is limited", failing, limited, working,
			"Pushes fail on n1: HTTP 401.\nPushes are limited on n2: HTTP 429.\nn2" + standIn + late,
			"pushes fail on n1, and pushes are limited on n2",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newClusterLedByFirstNode(t)
			want := strings.Replace(f.run(noTerminal, "status").out, "\narchive ", "\n"+c.lines+"archive ", 1)
			f.status.Nodes[0].Push, f.status.Nodes[1].Push, f.status.Nodes[2].Push = c.n1, c.n2, c.n3
			expectExactOutput(t, f.run(noTerminal, "status --check"), cli.Done, want, "")
			if c.problem == "" {
				expectExactOutput(t, f.run(noTerminal, "status --strict"), cli.Done, want, "")
				expectOutputContains(t, f.run(noTerminal, "status --json"), cli.Done, `"degraded":false,"nodes_healthy":true`)
				return
			}
			expectExactOutput(t, f.run(noTerminal, "status --strict"), cli.Degraded, want, "moniker: the cluster is degraded: only "+c.problem+".\n"+
				"  All voters are healthy, so this need not delay a restart or an upgrade.\n")
			expectOutputContains(t, f.run(noTerminal, "status --json"), cli.Done, `"degraded":true,"nodes_healthy":true`)
		})
	}
}

func newClusterLedByFirstNode(t *testing.T) *fakeCluster {
	f := newClusterWithArchives(t)
	f.status.Leader = "n1"
	f.status.Level = fsm.Newest
	for i := range f.status.Nodes {
		f.status.Nodes[i].Leader = i == 0
	}
	return f
}

func TestStatusJSONHasPushFailuresOfVotersOnly(t *testing.T) {
	f := newClusterLedByFirstNode(t)
	f.status.Nodes[0].Push = pushReport(pushstate.Working, "")
	f.status.Nodes[2].Push = pushReport(pushstate.Failing, "no --push")
	f.status.Nodes[2].Voter = false
	if got := f.run(noTerminal, "status --strict --json"); got.exit != cli.Done || strings.Contains(got.out, "push_failure") {
		t.Errorf("%+v", got)
	}
	f.status.Nodes[1].Push = pushReport(pushstate.Limited, "HTTP 429")
	expectOutputContains(t, f.run(noTerminal, "status --json"), cli.Done, `"push_failure":{"state":"limited","cause":"HTTP 429"}`)
}

func TestOnlyServingVoterIsNamedAsStandIn(t *testing.T) {
	f := newClusterLedByFirstNode(t)
	f.status.Nodes[0].Push = pushReport(pushstate.Failing, "no answer")
	f.status.Nodes[1].Push, f.status.Nodes[1].NotServing = pushReport(pushstate.Working, ""), "read-only"
	f.status.Nodes[2].Push, f.status.Nodes[2].Voter = pushReport(pushstate.Working, ""), false
	expectOutputContains(t, f.run(noTerminal, "status"), cli.Done, "Pushes fail on n1: no answer.\nPhones may stay silent")
}

func TestFailingPushesHideNoOtherProblem(t *testing.T) {
	f := newClusterLedByFirstNode(t)
	f.status.Nodes[0].Push = pushReport(pushstate.Failing, "no answer")
	f.status.Nodes[1].BackupFailure.Cause = "no space"
	f.status.Nodes[2].Reachable = false
	const want = "degraded: n3 is unreachable, backups fail on n2, and pushes fail on n1.\n  The chat continues. Bring all voters back"
	if got := f.run(noTerminal, "status --strict"); !strings.Contains(got.err, want) {
		t.Errorf("want %q, got %+v", want, got)
	}
	expectOutputContains(t, f.run(noTerminal, "status --json"), cli.Done, `"degraded":true,"nodes_healthy":false`)
}

func closedTopicReport(state pushstate.State, topic string) cluster.PushReport {
	return cluster.PushReport{State: string(state), ClosedTopic: topic}
}

func TestStatusSaysHowToOpenTopicForTaps(t *testing.T) {
	const (
		noButton = ` have no button "I am coming". On the ntfy server, run:` + "\n"
		openA    = "  ntfy access moniker answers-a read-only\n  ntfy access everyone answers-a write-only\n"
		openB    = "  ntfy access moniker answers-b read-only\n  ntfy access everyone answers-b write-only\n"
		differ   = "The topics differ because the tokens do. Give all nodes the same --push-token.\n"
		appears  = "The button then appears within a minute.\n"
	)
	for _, c := range []struct {
		n1, n2, n3 string // the closed topic of each node
		lines      string
	}{
		{"", "answers-a", "", "Calls that are pushed by n2" + noButton + openA + appears},
		{"answers-a", "answers-a", "answers-a", "Calls that are pushed by n1, n2, n3" + noButton + openA + appears},
		{
			"answers-a", "answers-b", "answers-a",
			"Calls that are pushed by n1, n3" + noButton + openA + "Calls that are pushed by n2" + noButton + openB + differ + appears,
		},
	} {
		f := newClusterLedByFirstNode(t)
		want := strings.Replace(f.run(noTerminal, "status").out, "\narchive ", "\n"+c.lines+"archive ", 1)
		for i, topic := range []string{c.n1, c.n2, c.n3} {
			f.status.Nodes[i].Push = closedTopicReport(pushstate.Working, topic)
		}
		expectExactOutput(t, f.run(noTerminal, "status --strict"), cli.Done, want, "")
		expectOutputContains(t, f.run(noTerminal, "status --json"), cli.Done, `"closed_topic":"`+c.n2+`"`)
		expectOutputContains(t, f.run(noTerminal, "status --json"), cli.Done, `"degraded":false`)
	}
}

func TestStatusNamesOtherCausesOfFailingTapsWithoutCommands(t *testing.T) {
	f := newClusterLedByFirstNode(t)
	const line = `n2 cannot receive taps of the button "I am coming": the stream is silent.`
	want := strings.Replace(f.run(noTerminal, "status").out, "\narchive ", "\n"+line+"\narchive ", 1)
	f.status.Nodes[1].Push = cluster.PushReport{State: string(pushstate.Working), TapFailure: "the stream is silent"}
	expectExactOutput(t, f.run(noTerminal, "status --strict"), cli.Done, want, "")
	expectOutputContains(t, f.run(noTerminal, "status --json"), cli.Done, `"tap_failure":{"cause":"the stream is silent"}`)
}

func TestStatusShowsClosedTopicOnlyIfOpeningItBringsButton(t *testing.T) {
	level := fsm.KindTap.Level()
	for _, c := range []struct {
		state        pushstate.State
		level        uint64
		voter, shown bool
	}{
		{pushstate.Working, level, true, true},
		{pushstate.Working, level, false, false},
		{pushstate.Working, level - 1, true, false},
		{pushstate.Failing, level, true, false},
		{pushstate.Limited, level, true, false},
	} {
		f := newClusterLedByFirstNode(t)
		f.status.Level = c.level
		f.status.Nodes[2].Push = closedTopicReport(c.state, "answers-a")
		f.status.Nodes[2].Voter = c.voter
		for _, command := range []string{"status", "status --json"} {
			if got := f.run(noTerminal, command).out; strings.Contains(got, "answers-a") != c.shown {
				t.Errorf("%+v: %s prints:\n%s", c, command, got)
			}
		}
	}
}

func TestPushReportCannotControlTheTerminal(t *testing.T) {
	f := newClusterLedByFirstNode(t)
	f.status.Nodes[0].Push = pushReport(pushstate.Failing, "a\x1b[2Jb")
	f.status.Nodes[1].Push = closedTopicReport(pushstate.Working, "a\x1b[2Jb")
	f.status.Nodes[2].Push = cluster.PushReport{TapFailure: "a\x1b[2Jb"}
	if got := f.run(noTerminal, "status").out; strings.Contains(got, "\x1b") {
		t.Errorf("%q", got)
	}
}
