package admin

import (
	"testing"
	"time"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
)

// Each case lets the time in the nickname's JSON pass, so that the state machine judges what `nick list` has said.
func TestNickListCountsDownOnlyNicksThatWillBeFreed(t *testing.T) {
	session := id.Session{Incarnation: inc1, Number: 1}
	register := fsm.ReserveNick{Nick: testNick("alice"), Owner: alice}
	team := fsm.JoinTeam(register)
	logIn, logOut := fsm.Attach{Session: session, Identity: alice, Nick: testNick("alice")}, fsm.Detach{Session: session}
	const neverExpires = "a nickname of the team does not expire"
	for name, c := range map[string]struct {
		commands   []fsm.Command
		cell, show string
		freed      bool
	}{
		"held":                 {[]fsm.Command{logIn}, "no (in use)", "then 10 min of grace", false},
		"in grace":             {[]fsm.Command{logIn, logOut}, "in 10 min", "10 min left, then free", true},
		"registered, held":     {[]fsm.Command{register, logIn}, "no (registered)", "then 10 min of grace", false},
		"registered, in grace": {[]fsm.Command{register, logIn, logOut}, "no (registered)", "then reserved", false},
		"registered, reserved": {[]fsm.Command{register}, "in 90 d", "90 d left, then free", true},
		"team, held":           {[]fsm.Command{team, logIn}, "no (team)", neverExpires, false},
		"team, in grace":       {[]fsm.Command{team, logIn, logOut}, "no (team)", neverExpires, false},
		"team, reserved":       {[]fsm.Command{team}, "no (team)", neverExpires, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := newEmptyCluster(t)
			for _, command := range c.commands {
				f.mustApply(inc1, command)
			}
			f.runAndExpectOutput("nick list", "  "+c.cell+"  ")
			f.runAndExpectOutput("nick show alice", c.show)

			expires := *nickToJSON(f.State, f.State.Lease().Nick("alice")).Expires
			f.advanceTime(time.Duration(expires+1) * time.Millisecond)
			f.mustApply(0, fsm.Tick{})
			if freed := f.State.Lease().Nick("alice").State == lease.Free; freed != c.freed {
				t.Errorf("EXPIRES was %q, and after %d ms freed is %v", c.cell, expires, freed)
			}
		})
	}
}

func TestNickShowPromisesGuestNoGrace(t *testing.T) {
	guest := nickJSON{Nick: "gus", Owner: id.Guest("1"), State: "held", Token: "1", Expires: new(int64(8800))}
	expectOutputContains(t, callResult{out: describeNick(guest, id.Minute, 0)}, cli.Done, "8.8 s left, then free")
}
