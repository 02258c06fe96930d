package admin

import (
	"strings"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/nick"
)

// realNick returns a name with its skeletons, as the SSH server proposes it.
func realNick(t *testing.T, s string) lease.Nick {
	t.Helper()
	n, err := nick.Parse(s)
	if err != nil {
		t.Fatal(err)
	}
	return lease.Nick(n)
}

func TestLookAlikeNameIsNotActedOn(t *testing.T) {
	commands := []string{
		"ban add NAME", "mute add NAME", "nick show NAME", "nick history NAME",
		"nick release NAME", "nick rename NAME other", "nick register NAME", "nick unregister NAME",
	}
	f := peopled(t)
	f.again()
	at := id.Session{Incarnation: inc2, Number: 0xc1}
	f.ok(inc2, fsm.Claim{Session: at, Nick: realNick(t, "carol")})
	before := f.State.Check()
	for _, line := range commands {
		golden(t, f.run(80, strings.ReplaceAll(line, "NAME", "caroI")), 1, "",
			"moniker: no user has the name caroI.\n  carol looks similar, but is another name.\n  To list all names: moniker admin nick list\n")
	}
	for _, line := range []string{"ban remove caroI", "mute remove caroI", "session kick caroI"} {
		if got := f.run(80, line); got.exit != 1 || strings.Contains(got.err, "carol") {
			t.Errorf("%s: exit status %d\n%s", line, got.exit, got.err)
		}
	}
	if f.State.Check() != before {
		t.Error("the state was changed")
	}
	if n := f.State.Lease().Name("carol"); n.Owner != alice || n.State != lease.Held {
		t.Errorf("carol is %+v", n)
	}
	for _, line := range commands[2:4] {
		if got := f.run(80, strings.ReplaceAll(line, "NAME", "CAROL")); got.exit != 0 {
			t.Errorf("%s: letters of another case are another name: %s", line, got.err)
		}
	}
}

// carol took her name after the owner of caroI had left.
func TestBanOfUnusedNameMeansLastOwner(t *testing.T) {
	f := peopled(t)
	f.again()
	eve, alices := id.Session{Incarnation: inc3, Number: 1}, id.Session{Incarnation: inc2, Number: 0xc1}
	f.ok(inc3, fsm.Attach{Session: eve, Identity: carol, Nick: realNick(t, "caroI")})
	golden(t, f.run(80, "nick release caroI"), 0, "caroI is free. 1 session ended.\n", "")
	f.ok(inc2, fsm.Claim{Session: alices, Nick: realNick(t, "carol")})
	golden(t, f.run(80, "ban add caroI"), 0, "caroI (SHA256:cccccccc) is banned.\n", "This is a ban without an end.\n")
	golden(t, f.run(80, "ban remove caroI"), 0, "caroI is no longer banned.\n", "")
}

func TestWatchWarnsAboutLookAlikeName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := peopled(t)
		f.again()
		f.ok(inc2, fsm.Claim{Session: id.Session{Incarnation: inc2, Number: 0xc1}, Nick: realNick(t, "carol")})
		w := f.watch(f.commands(), Request{Width: 80}, "caroI")
		f.ok(inc2, fsm.Claim{Session: id.Session{Incarnation: inc2, Number: 0xc1}, Nick: realNick(t, "anna")})
		synctest.Wait()
		golden(t, w.end(), 0, watchHeader, "no user has the name caroI, but carol looks similar\n")
	})
}
