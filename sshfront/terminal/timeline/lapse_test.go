package timeline_test

import (
	"testing"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// endLease ends the lease of n1, which is behind, and lets it apply all missed entries at once.
func endLease(f *fronttest.Fixture) {
	n := f.Cluster.N1
	f.Cluster.MustApply(0, fsm.Register{Node: n.ID, Incarnation: n.Inc + 16, Replaces: n.Inc, Version: fsm.Newest})
	f.Cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
	f.WaitIdle()
}

func TestRecapAfterLapseShowsOnlyWhatUserMayStillRead(t *testing.T) {
	alice := testkey.ID("alice")
	for name, removal := range map[string]func(*fronttest.Fixture){
		"no removal": nil,
		"ban":        func(f *fronttest.Fixture) { f.ApplyAdmin(fsm.Ban{What: ban.Out, Subject: string(alice)}) },
		"kick":       func(f *fronttest.Fixture) { f.ApplyAsUser("bob", fsm.RoomKick{Room: "#ops", Who: alice}) },
		"end of the session": func(f *fronttest.Fixture) {
			f.ApplyAdmin(fsm.Kick{Session: f.Cluster.Seats()[0].Holds().Session})
		},
	} {
		t.Run(name, func(t *testing.T) {
			fronttest.WithFixture(t, func(f *fronttest.Fixture) {
				f.Cluster.SeatsFollowState = true
				f.Post("bob", "ops", "alice: missed")
				f.Cluster.FallBehind()
				v := f.Start(fronttest.InterfaceByName("terminal"), f.MustDial(), "ops")
				f.WaitIdle()
				if removal == nil {
					endLease(f)
					v.AssertShown("alice: missed")
					return
				}
				removal(f)
				endLease(f)
				v.AssertNotShown("alice: missed")
			})
		})
	}
}

func TestSwitchDuringLapseShowsEarlierEventsAndRecap(t *testing.T) {
	fronttest.WithFixture(t, func(f *fronttest.Fixture) {
		f.Cluster.SeatsFollowState = true
		f.JoinRoom("bob", "new")
		f.Post("bob", "new", "in the recap")
		v := f.Open(fronttest.InterfaceByName("terminal"), f.MustDial(), "ops")
		f.Cluster.FallBehind()
		v.Input("/join #new\n")
		f.WaitIdle()
		f.ApplyAsUser("bob", fsm.Post{To: "alice", Text: "before the switch"})
		endLease(f)
		v.AssertShown("before the switch", "in the recap")
	})
}
