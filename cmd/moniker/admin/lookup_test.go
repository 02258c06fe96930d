package admin

import (
	"strings"
	"testing"
	"testing/synctest"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront"
	"moniker/sshfront/text/nick"
)

// nickWithSkeletons parses a nickname and computes its skeletons, as the SSH server does before it proposes a claim.
func nickWithSkeletons(t *testing.T, s string) lease.Nick {
	t.Helper()
	n, err := nick.Parse(s)
	if err != nil {
		t.Fatal(err)
	}
	return lease.Nick(n)
}

func TestCommandsDoNotMatchLookalikeNick(t *testing.T) {
	commands := []string{
		"ban add NAME", "mute add NAME", "nick show NAME", "nick history NAME",
		"nick release NAME", "nick rename NAME other", "nick register NAME", "nick unregister NAME",
	}
	f := newPopulatedCluster(t)
	f.restartNode1()
	at := id.Session{Incarnation: inc2, Number: 0xc1}
	f.mustApply(inc2, fsm.Claim{Session: at, Nick: nickWithSkeletons(t, "carol")})
	for _, line := range commands {
		expectExactOutput(t, f.run(terminal, strings.ReplaceAll(line, "NAME", "caroI")), cli.Failed, "",
			"moniker: no user has the nickname caroI.\n  carol looks similar, but is another nickname.\n  To list all nicknames: moniker admin nick list\n")
	}
	for _, line := range []string{"ban remove caroI", "mute remove caroI", "session kick caroI"} {
		if got := f.run(terminal, line); got.exit != 1 || strings.Contains(got.err, "carol") {
			t.Errorf("%s: exit status %d\n%s", line, got.exit, got.err)
		}
	}
	if len(f.changes) > 0 {
		t.Errorf("the state was changed by %+v", f.changes)
	}
	if n := f.State.Lease().Nick("carol"); n.Owner != alice || n.State != lease.Held {
		t.Errorf("carol is %+v", n)
	}
	for _, line := range commands[2:4] {
		if got := f.run(terminal, strings.ReplaceAll(line, "NAME", "CAROL")); got.exit != 0 {
			t.Errorf("%s: letters of another case are another nickname: %s", line, got.err)
		}
	}
}

// The nickname caroI (with a capital I) is released, and another user claims the lookalike carol. Banning caroI must
// ban its last owner, not the owner of carol.
func TestBanOfUnusedNickTargetsLastOwner(t *testing.T) {
	f := newPopulatedCluster(t)
	f.restartNode1()
	eve, alices := id.Session{Incarnation: inc3, Number: 1}, id.Session{Incarnation: inc2, Number: 0xc1}
	f.mustApply(inc3, fsm.Attach{Session: eve, Identity: carol, Nick: nickWithSkeletons(t, "caroI")})
	expectExactOutput(t, f.run(terminal, "nick release caroI"), cli.Done, "caroI is free. 1 session ended.\n", "")
	f.mustApply(inc2, fsm.Claim{Session: alices, Nick: nickWithSkeletons(t, "carol")})
	expectExactOutput(t, f.run(terminal, "ban add caroI"), cli.Done, "caroI (SHA256:cccccccc) is banned.\n", "This ban is permanent.\n")
	expectExactOutput(t, f.run(terminal, "ban remove caroI"), cli.Done, "caroI is no longer banned.\n", "")
}

func TestWatchWarnsOfLookalikeNick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newPopulatedCluster(t)
		f.restartNode1()
		f.mustApply(inc2, fsm.Claim{Session: id.Session{Incarnation: inc2, Number: 0xc1}, Nick: nickWithSkeletons(t, "carol")})
		w := f.startWatch(f.commands(), sshfront.AdminRequest{Width: 80}, "caroI")
		f.mustApply(inc2, fsm.Claim{Session: id.Session{Incarnation: inc2, Number: 0xc1}, Nick: nickWithSkeletons(t, "anna")})
		synctest.Wait()
		expectExactOutput(t, w.stop(), cli.Done, watchHeader, "no user has the nickname caroI, but carol looks similar\n")
	})
}
