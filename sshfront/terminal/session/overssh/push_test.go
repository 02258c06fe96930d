package overssh

import (
	"fmt"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func TestPushMatchesGoldenScreens(t *testing.T) {
	address := regexp.MustCompile(`ntfy.example.org/moniker-(\n?[a-z2-7_]){26}`)
	for _, width := range []int{80, 40} {
		synctest.Test(t, func(t *testing.T) {
			const height = 100
			w := fakecluster.New(t)
			w.Set(setting.RegistrationAuto, 0)
			withPush := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) {
				c.Push.URL = "https://ntfy.example.org"
			})
			logIn := func(h *fronttest.Server, lines ...string) *fronttest.User {
				u := h.OpenShell(h.Dial("bob", "bob"), true, width, height)
				time.Sleep(2 * time.Second)
				for _, line := range lines {
					u.Type(line + "\r")
					time.Sleep(2 * time.Second)
				}
				return u
			}
			first := logIn(withPush, "/notify test", "/set push on", "/register", "/set push on", "/notify test", "/notify test", "/set push text", "/set push")
			w.MustApply(w.N1.Inc, fsm.AssignKey{Who: testkey.ID("bob"), Key: testkey.ID("laptop").First()})
			w.MustApply(w.N1.Inc, fsm.RevokeKey{Who: testkey.ID("bob"), Key: testkey.ID("laptop").First()})
			time.Sleep(2 * time.Second)
			withPush.Exec("carol", "join lobby")
			w.MustApply(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("bob")})
			first.Type("@all the database is down\r")
			time.Sleep(2 * time.Second)
			second := logIn(fronttest.StartServer(t, w.N2, nil), "/set push on", "/set push off")
			screens := first.ScreenWithSize(width, height) + "\n==\n" + second.ScreenWithSize(width, height) + "\n"
			checkGolden(t, fmt.Sprint("push-", width), address.ReplaceAllString(screens, "ntfy.example.org/TOPIC"))
		})
	}
}

func TestChangeOfPushServerMatchesGoldenScreen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const width, height = 80, 100
		before := startTeamServer(t)
		enter(logInAsPerson(before, "bob", width, height), "/set push text", "/quit")
		after := fronttest.StartServer(t, before.Cluster.N2, func(c *sshfront.Config) {
			c.Push.URL = "https://push.example.org"
		})
		alice := logInAsPerson(after, "alice", width, height)
		enter(alice, "@all the database is down")
		alice.WaitForText("them: bob, heidi.") // the line wraps after "so phone"

		bob := logInAsPerson(after, "bob", width, height)
		enter(bob, "/set colour off", "/set push", "/notify test")
		before.Cluster.AdvanceAndRenew(id.Hour)
		enter(alice, "@all it is down again")
		enter(bob, "/set push text", "/notify test")
		checkGolden(t, "push-server-change", pushTopic.ReplaceAllString(bob.ScreenWithSize(width, height), "TOPIC")+"\n")
	})
}
