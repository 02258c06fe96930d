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
	"moniker/test/support/fakecluster"
)

// Alice is kicked from a room while her client is suspended. Some of the lines that she typed during the suspension
// arrive before the session reclaims her nickname, and some arrive afterwards.
func TestInputTypedWhileSuspendedIsNotPostedInOtherRoom(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		alice.session.StandStillSince(time.Now())
		synctest.Wait()
		r.apply(fsm.RoomKick{Session: bobSession, Token: r.token("bob"), Room: "#ops", Who: idOf("alice")})
		r.cluster.FallBehind()
		alice.session.GoOn()
		alice.typeInput("before\r")
		synctest.Wait()
		r.cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
		if !alice.outputContains("#lobby alice> ") {
			t.Fatalf("alice was shown\n%s", alice.out.String())
		}
		alice.typeInput("after\r")
		alice.typeInput("hello\r")
		time.Sleep(r.host.Limits.Glance) // Give alice time to notice the new room.
		alice.typeInput("\r")
		if got := r.postedTexts("#lobby"); got != "hello" {
			t.Errorf("said in the lobby: %q", got)
		}
		if all := alice.session.base.screen.Editor.History(); !slices.Contains(all, "before") || !slices.Contains(all, "after") {
			t.Errorf("Up has %q", all)
		}
	})
}

// Alice tries to switch away from #ops and is suspended before she can see that the switch failed.
func TestInputTypedWhileSuspendedIsNotPostedAfterFailedSwitch(t *testing.T) {
	for how, typed := range map[string]string{"refused": "/join #closed\r", "dropped": "first\r/join #lobby\r"} {
		t.Run(how, func(t *testing.T) {
			withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
				r.apply(fsm.Join{Session: bobSession, Token: r.token("bob"), Room: "#closed", Skeletons: [2]string{"closed", "closed"}})
				r.cluster.FallBehind()
				r.apply(fsm.SetPrivate{Session: bobSession, Token: r.token("bob"), Room: "#closed", On: true})
				alice.typeInput(typed)
				synctest.Wait()
				alice.session.StandStillSince(time.Now())
				synctest.Wait()
				r.cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
				synctest.Wait()
				alice.session.GoOn()
				alice.typeInput("elsewhere\r")
				alice.typeInput("hello\r")
				time.Sleep(r.host.Limits.Glance) // Give alice time to notice that she is still in #ops.
				alice.typeInput("\r")
				got, up := r.postedTexts("#ops"), alice.session.base.screen.Editor.History()
				if strings.Contains(got, "elsewhere") || !strings.HasSuffix(got, "hello") || !slices.Contains(up, "elsewhere") {
					t.Errorf("#ops has %q, and Up has %q\n%s", got, up, alice.out.String())
				}
			})
		})
	}
}

func TestClientSuspendedDuringLoginIsDetached(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, _ *testUser) {
		r.cluster.FallBehind()
		carol := connect(r.host, "carol", idOf("carol").First())
		defer carol.hangUp()
		synctest.Wait()
		carol.session.StandStillSince(time.Now())
		synctest.Wait()
		r.cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
		synctest.Wait()
		if name := r.cluster.Leader.Lease().Nick("carol"); name.Owner != idOf("carol") || len(name.Live) > 0 {
			t.Errorf("the nickname is %+v", name)
		}
	})
}

// The leader grants alice's claim, but her node hears of it only after she has stopped waiting and claimed again.
func TestUnansweredClaimAfterSuspensionLeavesNoSessionBehind(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		sessions := func() int { return len(r.cluster.Leader.Lease().SessionsOf(idOf("alice"))) }
		before := sessions()
		alice.session.StandStillSince(time.Now())
		synctest.Wait()
		r.cluster.FallBehind()
		alice.session.GoOn()
		time.Sleep(r.host.Limits.Commit + reattachRetryDelay/2)
		r.cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
		time.Sleep(reattachRetryDelay + r.host.Limits.Glance)
		alice.typeInput("hello\r")
		if got := r.postedTexts("#ops"); got != "hello" || sessions() != before {
			t.Errorf("alice said %q, and has %d sessions instead of %d\n%s", got, sessions(), before, alice.out.String())
		}
		alice.typeInput("/quit\r")
		<-alice.done
		if got := sessions(); got != before-1 {
			t.Errorf("alice has %d sessions after she has left, want %d", got, before-1)
		}
	})
}

func TestNicknameChangeInFlightSurvivesSuspension(t *testing.T) {
	for when, returnsFirst := range map[string]bool{"client returns first": true, "answer comes first": false} {
		t.Run(when, func(t *testing.T) {
			withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
				r.cluster.PauseCommits()
				alice.typeInput("/nick alicia\r")
				synctest.Wait()
				alice.session.StandStillSince(time.Now())
				synctest.Wait()
				if returnsFirst {
					alice.session.GoOn()
					synctest.Wait()
				}
				r.cluster.ResumeCommits()
				synctest.Wait()
				if live := r.cluster.NickStatus("alicia").Live; !returnsFirst && len(live) > 0 {
					t.Errorf("the silent client still has the sessions %v", live)
				}
				alice.session.GoOn()
				time.Sleep(r.host.Limits.Glance)
				alice.typeInput("hello\r")
				got, shown := r.postedTexts("#ops"), alice.out.String()
				if got != "hello" || alice.session.Nick() != "alicia" || strings.Count(shown, "Welcome") != 1 {
					t.Errorf("%q said %q after\n%s", alice.session.Nick(), got, shown)
				}
			})
		})
	}
}

func TestResumeReportsMessagesExpiredDuringSuspension(t *testing.T) {
	for said, missing := range map[int]bool{5: false, 50: true} {
		withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
			r.apply(fsm.SetSetting{Name: setting.LimitRoomMessages, Value: 20})
			alice.session.StandStillSince(time.Now())
			synctest.Wait()
			for range said {
				r.postAsBob("meanwhile")
			}
			if missing {
				r.cluster.ExpireEvicted("#ops")
			}
			alice.session.GoOn()
			if !alice.outputContains("meanwhile") || alice.outputContains("no longer kept") != missing {
				t.Errorf("after %d messages alice was shown\n%s", said, alice.out.String())
			}
		})
	}
}

func TestPipedInputIsSentIfEOFArrivesWhileSuspended(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, _ *testUser) {
		program := connectPipe(r)
		defer program.hangUp()
		synctest.Wait()
		r.cluster.FallBehind() // This makes the lines wait in the queue.
		program.typeInput(strings.Repeat("x\n", 30))
		synctest.Wait()
		program.session.StandStillSince(time.Now())
		synctest.Wait()
		r.cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
		synctest.Wait()
		program.typeInput("")
		program.session.GoOn()
		<-program.done
		if n := strings.Count(r.postedTexts("#lobby"), "x"); n != 30 || program.status != 0 {
			t.Errorf("%d lines are said, exit status %d: %s", n, program.status, program.err.String())
		}
	})
}

func TestLineAndCtrlDTypedWhileSuspendedAreProcessed(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		alice.session.StandStillSince(time.Now())
		synctest.Wait()
		alice.typeInput("bye all\r\x04")
		synctest.Wait()
		alice.session.GoOn()
		<-alice.done
		if got := r.postedTexts("#ops"); got != "bye all" || alice.status != 0 {
			t.Errorf("said %q, exit status %d after\n%s", got, alice.status, alice.out.String())
		}
	})
}

func TestDirectMessageDraftIsNotRestoredInRoomAfterNicknameLoss(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		alice.typeInput("/query bob\r")
		synctest.Wait()
		alice.typeInput("for bob alone")
		for _, u := range r.all[:2] {
			synctest.Wait()
			u.session.StandStillSince(time.Now())
		}
		synctest.Wait()
		r.apply(fsm.FreeNick{Key: "alice"})
		r.apply(fsm.Attach{Session: id.Session{Incarnation: leaderNode, Number: 2}, Identity: idOf("eve"), Nick: nameOf("alice")})
		alice.session.GoOn()
		if !alice.outputContains("Another nickname") {
			t.Fatalf("alice was shown\n%s", alice.out.String())
		}
		time.Sleep(time.Minute / 2)
		alice.typeInput("\ranna\r")
		if b := &alice.session.base; !alice.outputContains("anna> ") || b.screen.Editor.Draft() != "" && b.timeline.Place != aliceBobConversation {
			t.Errorf("the prompt of %s has %q", b.timeline.Place, b.screen.Editor.Draft())
		}
	})
}
