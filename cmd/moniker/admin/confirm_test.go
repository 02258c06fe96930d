package admin

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/sshfront"
)

const declinedMessage = "moniker: nothing was changed.\n"

// runWithPrompt runs a command as if at a terminal and calls answer to reply to its prompt. It returns the result and
// the text of the prompt.
func (f *fakeCluster) runWithPrompt(line string, answer func(context.Context) (string, error)) (r callResult, question string) {
	r = f.runRequest(sshfront.AdminRequest{Args: strings.Fields(line), Ask: func(ctx context.Context, q string) (string, error) {
		question = q
		return answer(ctx)
	}})
	return r, question
}

func fixedAnswer(answer string) func(context.Context) (string, error) {
	return func(context.Context) (string, error) { return answer, nil }
}

// newSharedAddressCluster returns a fake cluster in which mallory and carol are connected from 192.0.2.7. The user
// dave used the same address and has disconnected, and erin is connected from a different address.
func newSharedAddressCluster(t *testing.T) *fakeCluster {
	f := newEmptyCluster(t)
	for i, u := range []struct {
		who           id.Identity
		name, address string
	}{{"SHA256:dave", "dave", "192.0.2.7"}, {mallory, "mallory", "192.0.2.7"}, {carol, "carol", "192.0.2.7"}, {alice, "erin", "192.0.2.8"}} {
		f.mustApply(inc1, fsm.Attach{Session: id.Session{Incarnation: inc1, Number: uint64(i + 1)}, Identity: u.who, Nick: testNick(u.name), Address: u.address})
	}
	f.mustApply(inc1, fsm.Detach{Session: id.Session{Incarnation: inc1, Number: 1}})
	return f
}

func TestBanOfSharedAddressNeedsConfirmation(t *testing.T) {
	const hint = "  Behind a load balancer, see serve --proxy-from.\n"
	for line, want := range map[string]string{
		"ban add mallory --address":       "moniker: 192.0.2.7 is also the address of 2 other users (1 connected): carol, dave.\n" + hint + "Ban the address anyway? [y/N] ",
		"ban add 192.0.2.0/24":            "moniker: 192.0.2.0/24 is the address of 4 users (3 connected): carol, dave, erin, mallory.\n" + hint + "Ban it anyway? [y/N] ",
		"ban add mallory --address --yes": "", "ban add mallory": "", "ban add erin --address": "", "ban add 198.51.100.1": "",
	} {
		f := newSharedAddressCluster(t)
		r, question := f.runWithPrompt(line, fixedAnswer("n"))
		if banned := len(f.State.Bans().In("")) > 0; question != want || banned != (want == "") || (r.exit == 0) != banned {
			t.Errorf("%s asked %q and ended with %+v; banned: %v", line, question, r, banned)
		}
	}
}

func TestNetworkBanSkipsPromptIfUsersAlreadyBanned(t *testing.T) {
	f := newSharedAddressCluster(t)
	f.run(terminal, "ban add erin")
	if r, question := f.runWithPrompt("ban add 192.0.2.8", fixedAnswer("n")); question != "" || r.exit != 0 {
		t.Errorf("asked %q: %+v", question, r)
	}
}

func TestPromptAcceptsOnlyYes(t *testing.T) {
	for _, c := range []struct {
		answer string
		err    error
		bans   int
	}{
		{"y", nil, 2}, {" Yes ", nil, 2}, {"", sshfront.ErrNoKeyboard, 2},
		{"", nil, 0}, {"no", nil, 0}, {"yy", nil, 0}, {"y", io.EOF, 0},
	} {
		f := newSharedAddressCluster(t)
		r, _ := f.runWithPrompt("ban add mallory --address", func(context.Context) (string, error) { return c.answer, c.err })
		if n := len(f.State.Bans().In("")); n != c.bans || n == 0 && r != (callResult{1, "", declinedMessage}) {
			t.Errorf("%q, %v: %d bans, %+v", c.answer, c.err, n, r)
		}
	}
}

func TestDryRunOfBanChangesNothing(t *testing.T) {
	f := newSharedAddressCluster(t)
	f.mustApply(inc1, fsm.AddOperator{Identity: alice})
	before := f.Index
	r, question := f.runWithPrompt("ban add mallory --address --for 2h --dry-run", fixedAnswer("y"))
	expectExactOutput(t, r, cli.Done, "mallory (SHA256:wKSXdhsX) would be banned for 2 h. 1 session would end.\n"+
		"The address 192.0.2.7/32 would be banned. 2 other users from there: carol, dave.\nThis was a dry run, so nothing was changed.\n", "")
	expectExactOutput(t, f.run(terminal, "ban add 192.0.2.7 --for 1m --dry-run --json"), cli.Done,
		`{"nick":null,"identity":null,"network":"192.0.2.7/32","reason":null,"by":null,"by_nick":null,`+
			`"since":"2026-01-06T10:31:00Z","expires_in_ms":60000,"sessions_ended":null,`+
			`"networks":[{"network":"192.0.2.7/32","banned":true,"others":["carol","dave","mallory"]}],"dry_run":true}`+"\n", "")
	if r := f.run(terminal, "ban add erin --dry-run"); r.exit != 1 || !strings.Contains(r.err, "erin is an operator") {
		t.Errorf("an operator: %+v", r)
	}
	if f.Index != before || question != "" {
		t.Errorf("%d entries were added, and it asked %q", f.Index-before, question)
	}
}

// newHealthyCluster returns a cluster whose status shows three voters that are up.
func newHealthyCluster(t *testing.T) *fakeCluster {
	f := newEmptyCluster(t)
	f.status.Nodes[0].Reachable = true
	return f
}

func TestNodeRemovalNeedsConfirmation(t *testing.T) {
	f := newHealthyCluster(t)
	r, question := f.runWithPrompt("node remove n2", fixedAnswer(""))
	expectExactOutput(t, r, cli.Failed, "", declinedMessage)
	if want := "moniker: n2 is up and has 1 session. Without it, 2 of 2 voters are up.\n" +
		"  It can rejoin only with an empty data directory, after `token secret permit n2` or with a new join token.\nRemove n2 permanently? [y/N] "; question != want {
		t.Errorf("it asked\n%s", question)
	}
	r, _ = f.runWithPrompt("node remove n2", fixedAnswer("y"))
	expectExactOutput(t, r, cli.Done, "", removedN2)
}

func TestPreconditionsAreRecheckedAfterConfirmation(t *testing.T) {
	for says, meanwhile := range map[string]func(*fakeCluster){
		"leaves 1 of 2 voters up": func(f *fakeCluster) { f.status.Nodes[0].Reachable = false },
		"n2 is the leader":        func(f *fakeCluster) { f.status.Nodes[1].Leader = true },
		"only operators":          func(f *fakeCluster) { f.mustApply(inc1, fsm.RemoveOperator{Identity: alice}) },
		"no leader":               func(f *fakeCluster) { f.readErr = cluster.ErrUnknown },
	} {
		f := newHealthyCluster(t)
		f.mustApply(inc1, fsm.AddOperator{Identity: alice})
		r := f.runRequest(sshfront.AdminRequest{Args: []string{"node", "remove", "n2"}, Who: alice, Ask: func(context.Context, string) (string, error) {
			meanwhile(f)
			return "y", nil
		}})
		if _, role := f.member(node2); role != member.Voter || !strings.Contains(r.err, says) {
			t.Errorf("want %q: n2 is %d, %+v", says, role, r)
		}
	}
}

func TestShutdownInterruptsPromptAndStdinRead(t *testing.T) {
	const stopping = "moniker: n1 is stopping.\n  Nothing was changed. Use another node.\n"
	f := newHealthyCluster(t)
	f.stopping = make(chan struct{})
	r, _ := f.runWithPrompt("node remove n2", func(ctx context.Context) (string, error) {
		close(f.stopping)
		<-ctx.Done()
		return "", ctx.Err()
	})
	expectExactOutput(t, r, cli.NoLeader, "", stopping)
	expectExactOutput(t, f.runRequest(sshfront.AdminRequest{Args: []string{"allow", "add", "-"}, Stdin: iotest.ErrReader(errors.New("aborted"))}), cli.NoLeader, "", stopping)
}

func TestUnansweredPromptTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := newHealthyCluster(t).runWithPrompt("node remove n2", func(ctx context.Context) (string, error) {
			<-ctx.Done()
			return "", io.ErrClosedPipe
		})
		expectExactOutput(t, r, cli.Failed, "", "moniker: no answer within 30 s, so nothing was changed.\n  To skip the question in a script: add --yes\n")
	})
}

func TestNodeReplacedDuringPromptIsNotRemoved(t *testing.T) {
	f := newHealthyCluster(t)
	r, _ := f.runWithPrompt("node remove n2", func(context.Context) (string, error) {
		f.mustApply(inc1, fsm.RemoveMember{Node: node2})
		f.mustApply(inc1, fsm.MakeToken{ID: "t2", Role: member.Voter, TTL: id.Minute})
		f.mustApply(inc1, fsm.AddMember{Token: "t2", Node: "SHA256:new", Name: "n2", Peer: "127.0.0.1:7202", SSH: "127.0.0.1:2202"})
		return "y", nil
	})
	expectExactOutput(t, r, cli.Failed, "", "moniker: n2 was replaced in the meantime.\n  Nothing was changed. To remove the new node, repeat the command.\n")
}
