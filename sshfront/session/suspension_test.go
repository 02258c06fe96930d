package session

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/internal/fakecluster"
)

// The lines that were typed meanwhile arrive before and after the session has its name again.
func TestSuspendedTerminalDoesNotSpeakInAnotherRoom(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		alice.talk.StandStill()
		synctest.Wait()
		r.do(fsm.RoomKick{Session: bobs, Token: r.token("bob"), Room: "#ops", Who: idOf("alice")})
		r.cluster.FallBehind()
		alice.talk.GoOn()
		alice.types("before\r")
		synctest.Wait()
		r.cluster.CatchUp(fakecluster.ByEntries)
		if !alice.shows("#lobby alice> ") {
			t.Fatalf("alice was shown\n%s", alice.out.String())
		}
		alice.types("after\r")
		time.Sleep(r.host.Limits.Glance) // she has seen where she is
		alice.types("hello\r")
		if got := r.texts("#lobby"); got != "hello" {
			t.Errorf("said in the lobby: %q", got)
		}
		if all := alice.talk.base.screen.Editor.History(); !slices.Contains(all, "before") || !slices.Contains(all, "after") {
			t.Errorf("Up has %q", all)
		}
	})
}

// alice is in #ops, and cannot see that her way to the lobby has failed.
func TestSuspendedTerminalDoesNotSpeakWhereItHasTriedToLeave(t *testing.T) {
	for how, typed := range map[string]string{"refused": "/join #closed\r", "dropped": "first\r/join #lobby\r"} {
		t.Run(how, func(t *testing.T) {
			lagTest(t, func(t *testing.T, r *run, alice *user) {
				r.do(fsm.Join{Session: bobs, Token: r.token("bob"), Room: "#closed", Skeletons: [2]string{"closed", "closed"}})
				r.cluster.FallBehind()
				r.do(fsm.SetPrivate{Session: bobs, Token: r.token("bob"), Room: "#closed", On: true})
				alice.types(typed)
				synctest.Wait()
				alice.talk.StandStill()
				synctest.Wait()
				r.cluster.CatchUp(fakecluster.ByEntries)
				synctest.Wait()
				alice.talk.GoOn()
				alice.types("elsewhere\r")
				time.Sleep(r.host.Limits.Glance) // she has seen where she is
				alice.types("hello\r")
				got, up := r.texts("#ops"), alice.talk.base.screen.Editor.History()
				if strings.Contains(got, "elsewhere") || !strings.HasSuffix(got, "hello") || !slices.Contains(up, "elsewhere") {
					t.Errorf("#ops has %q, and Up has %q\n%s", got, up, alice.out.String())
				}
			})
		})
	}
}

func TestClientThatIsSuspendedDuringItsLoginLeaves(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, _ *user) {
		r.cluster.FallBehind()
		carol := connect(r.host, "carol", idOf("carol").First())
		defer carol.hangUp()
		synctest.Wait()
		carol.talk.StandStill()
		synctest.Wait()
		r.cluster.CatchUp(fakecluster.ByEntries)
		synctest.Wait()
		if name := r.cluster.Leader.Lease().Name("carol"); name.Owner != idOf("carol") || len(name.Live) > 0 {
			t.Errorf("the name is %+v", name)
		}
	})
}

func TestSuspendedTerminalIsShownThatMessagesAreMissing(t *testing.T) {
	for said, missing := range map[int]bool{5: false, 50: true} {
		lagTest(t, func(t *testing.T, r *run, alice *user) {
			r.do(fsm.SetSetting{Name: setting.LimitRoomMessages, Value: 20})
			alice.talk.StandStill()
			synctest.Wait()
			for range said {
				r.bobSays("meanwhile")
			}
			alice.talk.GoOn()
			if !alice.shows("meanwhile") || alice.shows("no longer kept") != missing {
				t.Errorf("after %d messages alice was shown\n%s", said, alice.out.String())
			}
		})
	}
}

func TestInputThatEndsWhileSuspendedIsSent(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, _ *user) {
		program := piped(r)
		defer program.hangUp()
		synctest.Wait()
		r.cluster.FallBehind() // so that lines wait
		program.types(strings.Repeat("x\n", 30))
		synctest.Wait()
		program.talk.StandStill()
		synctest.Wait()
		r.cluster.CatchUp(fakecluster.ByEntries)
		synctest.Wait()
		program.types("")
		program.talk.GoOn()
		<-program.gone
		if n := strings.Count(r.texts("#lobby"), "x"); n != 30 || program.status != 0 {
			t.Errorf("%d lines are said, exit status %d: %s", n, program.status, program.err.String())
		}
	})
}

func TestLineAndEndThatWereTypedWhileSuspendedCount(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		alice.talk.StandStill()
		synctest.Wait()
		alice.types("bye all\r\x04")
		synctest.Wait()
		alice.talk.GoOn()
		<-alice.gone
		if got := r.texts("#ops"); got != "bye all" || alice.status != 0 {
			t.Errorf("said %q, exit status %d after\n%s", got, alice.status, alice.out.String())
		}
	})
}

func TestPrivateDraftOfAUserWhoLostTheirNameStaysOutOfTheRoom(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		alice.types("/query bob\r")
		synctest.Wait()
		alice.types("for bob alone")
		for _, u := range r.all[:2] {
			synctest.Wait()
			u.talk.StandStill()
		}
		synctest.Wait()
		r.do(fsm.FreeName{Key: "alice"})
		r.do(fsm.Attach{Session: id.Session{Incarnation: leaderNode, Number: 2}, Identity: idOf("eve"), Nick: nameOf("alice")})
		alice.talk.GoOn()
		if !alice.shows("Another name") {
			t.Fatalf("alice was shown\n%s", alice.out.String())
		}
		time.Sleep(time.Minute / 2)
		alice.types("anna\r")
		if b := &alice.talk.base; !alice.shows("anna> ") || b.screen.Editor.Draft() != "" && b.timeline.Place != private {
			t.Errorf("the prompt of %s has %q", b.timeline.Place, b.screen.Editor.Draft())
		}
	})
}
