package overssh

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/sshfront/chat"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func defaultRoomCommand(name string) fsm.Command {
	return fsm.SetDefaultRoom{Room: name, Skeletons: chat.JoinCommand(name).Skeletons, On: true}
}

func TestDefaultRoomsMatchGoldenScreens(t *testing.T) {
	for _, width := range []int{80, 40} {
		synctest.Test(t, func(t *testing.T) {
			const height = 80
			h := startSingleServer(t)
			for _, c := range []fsm.Command{defaultRoomCommand("#announce"), defaultRoomCommand("#random"), fsm.AddOperator{Identity: testkey.ID("alice")}} {
				h.Cluster.MustApply(h.Cluster.N1.Inc, c)
			}
			logIn := func(name string, lines ...string) *fronttest.User {
				u := h.OpenShell(h.Dial(name, name), true, width, height)
				time.Sleep(2 * time.Second)
				for _, line := range lines {
					u.Type(line + "\r")
					time.Sleep(2 * time.Second)
				}
				return u
			}
			alice := logIn("alice", "hello", "/join #random", "tea?", "/part", "/join #announce", "/private", "/op alice", "/deop alice")
			h.Must(h.NewSession(h.Dial("bob", "bob")).Session.Run("send lobby hi"))
			screens := ""
			for _, u := range []*fronttest.User{alice, logIn("bob", "/join #random", "/topic mine", "/join #lobby", "/quit"), logIn("bob")} {
				screens += "==\n" + u.ScreenWithSize(width, height) + "\n"
			}
			checkGolden(t, fmt.Sprint("default-rooms-", width), screens)
		})
	}
}

func TestFirstLoginJoinsDefaultRoomOnEveryInterface(t *testing.T) {
	for _, w := range fronttest.Interfaces {
		if !w.HasAbilities(fronttest.CanPost) {
			continue
		}
		t.Run(w.Name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := fronttest.NewFixture(t, w)
				f.ApplyAdmin(fsm.ForgetUser{Who: testkey.ID("alice")}, defaultRoomCommand("#ops"), defaultRoomCommand("#spare"))
				f.EarlyEvent = f.Post("bob", "ops", "a bot resumes after the erasure")
				f.PrepareClient(w, "ops").Do(fronttest.CanPost, "hello")
				f.AssertEqual("posts", f.TextsPostedByAlice("ops"), []string{"hello"})
				f.AssertEqual("is in #spare", f.IsAliceInRoom("spare"), true)
			})
		})
	}
}

func TestRoomListMarksDefaultRoom(t *testing.T) {
	fronttest.WithFixture(t, func(f *fronttest.Fixture) {
		f.ApplyAdmin(defaultRoomCommand("#ops"))
		f.RunCommand("rooms --json").AssertShown(`"#ops"[^}]*"default":true`)
	})
}
