package overssh

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

func TestReadersOfPrivateRoomMatchGoldenScreens(t *testing.T) {
	for _, width := range []int{80, 40} {
		synctest.Test(t, func(t *testing.T) {
			const height = 80
			h := fronttest.StartServerOnListener(t, fake.Listen(), fakecluster.New(t).N1, nil)
			enter := func(u *fronttest.User, lines ...string) {
				for _, line := range lines {
					u.Type(line + "\r")
					time.Sleep(2 * time.Second)
				}
			}
			alice := h.OpenShell(h.Dial("alice", "alice"), true, width, height)
			bob, dave := h.LogInToLobby("bob"), h.LogInToLobby("dave")
			h.LogInToLobby("carol")
			enter(alice, "/join #hr")
			enter(bob, "/join #hr", "/invite carol")
			enter(dave, "/join #hr")
			enter(alice, "/private")
			enter(bob, "/part")
			enter(dave, "/quit")
			enter(alice, "/names", "/join #lobby", "/join #hr", "carol, dave: hello")
			enter(h.LogIn("dave"), "")
			_, got, _ := strings.Cut(alice.ScreenWithSize(width, height), "#hr alice> /private\n")
			checkGolden(t, fmt.Sprint("readers-", width), got+"\n")
		})
	}
}
