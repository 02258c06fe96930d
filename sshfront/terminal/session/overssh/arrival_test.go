package overssh

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

const pushOffer = "To get calls on your phone"

func TestLatecomerMatchesGoldenScreens(t *testing.T) {
	for _, width := range []int{80, 40} {
		synctest.Test(t, func(t *testing.T) {
			const height = 100
			h := startTeamServer(t)
			h.Cluster.MustApply(h.Cluster.N1.Inc, defaultRoomCommand("#ops"))
			alice := logInAsPerson(h, "alice", width, height)
			enter(alice, "/join #ops", "@all the database is down, go to #inc-db", "/private #inc-db", "/invite heidi", "@heidi please restore the backup")
			enter(alice, "/topic db1 is down, bridge 555-0100")
			for i := range 21 {
				enter(alice, fmt.Sprint("step ", i))
			}
			heidi := logInAsPerson(h, "heidi", width, height)
			enter(heidi, "/join #inc-db", "/mentions", "/help", "/help @all", "/help push")
			checkGolden(t, fmt.Sprint("latecomer-", width), heidi.ScreenWithSize(width, 2*height)+"\n")
		})
	}
}

func TestLoginShowsThreeReadMessagesAndEndsWithTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startTeamServer(t)
		alice, heidi := logInAsPerson(h, "alice", 80, 24), logInAsPerson(h, "heidi", 80, 24)
		enter(alice, "/join #inc", "/topic bridge 555-0100", "one", "two", "three", "four", "five")
		enter(heidi, "/join #inc", "/quit")
		enter(alice, "heidi: six")
		heidi = logInAsPerson(h, "heidi", 80, 24)
		heidi.WaitForScreen(`
Welcome back, heidi. #inc on n1. Here: alice, heidi.
10:30    alice  three
10:30    alice  four
10:30    alice  five
-- 1 message since you left at 10:30 -------------------------------------------
10:30>   alice  heidi: six
Topic: bridge 555-0100 (alice)
#inc heidi>`)
	})
}

// The numbers of later messages move the call across the top of the screen.
func TestLoginShowsEachUnreadCallAndMentionOnceOnScreen(t *testing.T) {
	for _, size := range []struct{ width, height, least, most int }{{80, 24, 10, 19}, {40, 20, 0, 6}} {
		synctest.Test(t, func(t *testing.T) {
			h := startTeamServer(t)
			alice := logInAsPerson(h, "alice", 80, 24)
			enter(alice, "/join #inc", "/topic the primary database is down, and the bridge is 555-0100")
			enter(logInAsPerson(h, "heidi", 80, 24), "/join #inc", "/quit")
			for later := size.least; later <= size.most; later++ {
				h.Cluster.Advance(id.Minute)
				call, mention, direct := fmt.Sprint("call", later), fmt.Sprint("task", later), fmt.Sprint("note", later)
				enter(alice, "@all "+call, "/msg heidi "+direct)
				enter(alice, slices.Repeat([]string{"news"}, later)...)
				enter(alice, "heidi: "+mention)
				heidi := logInAsPerson(h, "heidi", size.width, size.height)
				screen := heidi.ScreenWithSize(size.width, size.height)
				for _, text := range []string{call, mention, direct, "555-0100"} {
					if n := strings.Count(screen, text); n != 1 {
						t.Errorf("%s is shown %d times:\n%s", text, n, screen)
					}
				}
				enter(heidi, "/quit")
			}
		})
	}
}

func TestLoginRepeatsDirectCallThatHasScrolledOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startTeamServer(t)
		alice, heidi := logInAsPerson(h, "alice", 80, 24), logInAsPerson(h, "heidi", 80, 24)
		enter(heidi, "/query alice", "hello")
		heidi.Type("a draft")
		time.Sleep(time.Second)
		heidi.Client.Close()
		enter(alice, "/query heidi", "/call heidi wake up")
		enter(alice, slices.Repeat([]string{"details"}, 25)...)
		if screen := logInAsPerson(h, "heidi", 80, 24).Screen(); !strings.Contains(screen, "@alice heidi>") || !strings.Contains(screen, "wake up") {
			t.Errorf("heidi sees\n%s", screen)
		}
	})
}

func TestTakenTeamNicknameDoesNotAdviseKeyAdd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startTeamServer(t)
		h.Cluster.MustApply(h.Cluster.N1.Inc, fsm.Allow{Identity: testkey.ID("vera")})
		h.LogInWithKey("alice", "vera", true).WaitForText("If alice is you, connect with that key")
	})
}

func TestFirstEntryListsNoKeywords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startTeamServer(t)
		alice, heidi := logInAsPerson(h, "alice", 80, 24), logInAsPerson(h, "heidi", 80, 24)
		enter(alice, "/join #alerts", "@heidi you own the pager")
		enter(alice, slices.Repeat([]string{"db2 is firing"}, 25)...)
		enter(heidi, "/set keywords firing", "/join #alerts")
		heidi.WaitForText("you own the pager\r\n")
		heidi.WaitForText("-- 1 message for you")
	})
}

func TestMentionInUnvisitedRoomStaysUnreadOnlyAfterEarlierMention(t *testing.T) {
	for earlier, want := range map[string]string{"old news": "unread: 0", "@heidi an old task": "unread: 1"} {
		synctest.Test(t, func(t *testing.T) {
			h := startTeamServer(t)
			h.Cluster.MustApply(h.Cluster.N1.Inc, defaultRoomCommand("#news"))
			alice := logInAsPerson(h, "alice", 80, 24)
			enter(alice, "/join #news", earlier)
			heidi := logInAsPerson(h, "heidi", 80, 24)
			enter(alice, "@heidi please read the runbook")
			enter(heidi, "/mentions", "/mentions")
			heidi.WaitForText(want)
		})
	}
}

func TestFirstEntryOutlastsUnavailableArchive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startTeamServer(t)
		h.Cluster.Set(setting.LimitRoomMessages, 20)
		h.Cluster.MustApply(h.Cluster.N1.Inc, defaultRoomCommand("#news"))
		alice := logInAsPerson(h, "alice", 80, 24)
		enter(alice, "/join #news", "@heidi an old task")
		enter(alice, slices.Repeat([]string{"news"}, 40)...)
		h.Cluster.Log.Archive.Fail(archival.ErrIncomplete)
		heidi := logInAsPerson(h, "heidi", 80, 24)
		heidi.WaitForText("Older messages may be missing")
		enter(alice, "@heidi hello")
		enter(heidi, "hi")
		heidi.AssertNotShown("an old task")
		h.Cluster.Log.Archive.Fail(nil)
		enter(heidi, "/join #news")
		heidi.WaitForText("an old task")
	})
}

func assertOffers(t *testing.T, when string, u *fronttest.User, want int) {
	t.Helper()
	if got := strings.Count(u.Out.String(), pushOffer); got != want {
		t.Errorf("%s: push is offered %d times in\n%s", when, got, u.Out.String())
	}
}

func TestPushIsOfferedAtFirstLoginAndAfterWeek(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startTeamServer(t)
		visit := func(when string, offers int, lines ...string) {
			t.Helper()
			u := logInAsPerson(h, "heidi", 80, 24)
			enter(u, append(lines, "/quit")...)
			assertOffers(t, when, u, offers)
		}
		const day = 24 * id.Hour
		visit("first login", 1)
		h.Cluster.AdvanceAndRenew(6 * day)
		visit("after six days", 0)
		h.Cluster.AdvanceAndRenew(8 * day)
		visit("after eight days", 1, "/set push on")
		h.Cluster.AdvanceAndRenew(8 * day)
		visit("with push", 0)
	})
}

func TestPushIsOfferedWithCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startTeamServer(t)
		alice, bob, heidi := logInAsPerson(h, "alice", 80, 24), logInAsPerson(h, "bob", 80, 24), logInAsPerson(h, "heidi", 80, 24)
		enter(heidi, "/quit")
		enter(alice, "@bob no call", "@all the database is down")
		assertOffers(t, "the caller", alice, 1)
		assertOffers(t, "a connected member", bob, 2)

		heidi = logInAsPerson(h, "heidi", 80, 24)
		enter(heidi, "/join #dev", "/join #lobby", "/history", "/mentions")
		assertOffers(t, "a member who logs in later", heidi, 1)
	})
}

func TestPushIsOfferedOnlyToPersonWhoCanUseIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startTeamServer(t)
		withoutPush := logInAsPerson(fronttest.StartServer(t, h.Cluster.N2, nil), "bob", 80, 24)
		pipe := h.LogInWithKey("heidi", "heidi", false)
		time.Sleep(time.Second)
		enter(logInAsPerson(h, "alice", 80, 24), "@all the database is down")
		for name, u := range map[string]*fronttest.User{"a node without push": withoutPush, "a pipe": pipe} {
			u.WaitForText("the database is down")
			assertOffers(t, name, u, 0)
		}
		pipe.WaitForText("heidi is your nickname in the team, and does not expire.")
		withoutPush.AssertNotShown("does not expire")
	})
}
