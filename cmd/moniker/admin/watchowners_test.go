package admin

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront"
)

func TestWatchBeginsWithPresentOwners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newPopulatedCluster(t)
		for line, want := range map[string]string{
			"":                        watchHeader + aliceAtStart + malloryAtStart,
			"mallory bob ALICE alice": watchHeader + aliceAtStart + malloryAtStart,
			"mallory":                 watchHeader + malloryAtStart,
			"bob":                     watchHeader,
			"--json":                  "",
		} {
			expectExactOutput(t, f.startWatch(f.commands(), sshfront.AdminRequest{Width: 80}, line).stop(), cli.Done, want, "")
		}
	})
}

func TestWatchShowsNoOwnersToOtherUsers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newPopulatedCluster(t)
		expectExactOutput(t, f.startWatch(f.commands(), sshfront.AdminRequest{Who: mallory}, "").stop(), cli.Failed, "",
			"moniker: only operators may use admin.\n  An operator can add your key: moniker admin operator add "+string(mallory)+"\n")
	})
}

// busyNode applies a change after each View, as a node does whose log never rests.
type busyNode struct {
	*fakeCluster
	change func()
}

func (n busyNode) View(read func(*fsm.State)) {
	n.fakeCluster.View(read)
	n.change()
}

// logInNumbered logs in the user "userN" on n1.
func (f *fakeCluster) logInNumbered(n int) {
	s := id.Session{Incarnation: inc1, Number: uint64(n)}
	f.mustApply(inc1, fsm.Attach{Session: s, Identity: id.Identity(fmt.Sprint("SHA256:", n)), Nick: testNick(fmt.Sprint("user", n))})
}

func TestWatchShowsEachClaimOnceWhileItStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const users = 5
		f, loggedIn := newEmptyCluster(t), 1
		f.logInNumbered(loggedIn)
		node := busyNode{f, func() {
			if loggedIn < users {
				loggedIn++
				f.logInNumbered(loggedIn)
			}
		}}
		out := f.startWatch(New(node, f, f.config()), sshfront.AdminRequest{}, "").stop().out
		for n := 1; n <= users; n++ {
			if rows := strings.Count(out, fmt.Sprint("user", n)); rows != 1 {
				t.Errorf("user%d has %d rows, want 1:\n%s", n, rows, out)
			}
		}
	})
}

func TestWatchLeavesOutTooManyOwners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newEmptyCluster(t)
		watch := func(line string) callResult { return f.startWatch(f.commands(), sshfront.AdminRequest{}, line).stop() }
		for n := range maxOwnersShown {
			f.logInNumbered(n + 1)
		}
		if rows := strings.Count(watch("").out, "at start"); rows != maxOwnersShown {
			t.Errorf("%d owners are shown, want %d", rows, maxOwnersShown)
		}
		f.logInNumbered(maxOwnersShown + 1)
		expectExactOutput(t, watch(""), cli.Done, watchHeader,
			"1,001 nicknames are too many to begin with, so only changes are shown.\n  To list all nicknames: moniker admin nick list\n")
		expectExactOutput(t, watch("user7"), cli.Done, watchHeader+"at start    held      user7         7  SHA256:7         n1    in use\n", "")
	})
}
