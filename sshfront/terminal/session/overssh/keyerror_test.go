package overssh

import (
	"fmt"
	"testing"
	"time"

	"moniker/sshfront/terminal/resume"
	"moniker/sshfront/text/lang"
	"moniker/test/support/fronttest"
	"moniker/test/support/rig"
)

func TestWaitForRenewedCertificateMatchesGoldenScreens(t *testing.T) {
	expired := lang.New("%s: the certificate expired at %s. Renew it to continue", resume.ErrKey, "1999-12-31 18:00 UTC")
	for _, width := range []int{80, 40} {
		fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
			alice := fronttest.StartChatClientWithWidth(o.T, width, "alice", o.H1)
			screenAfter := func(d time.Duration) string {
				<-time.After(d)
				screen := rig.NewScreen(width, fronttest.TallScreenRows)
				defer screen.Close()
				fmt.Fprint(screen, alice.Out.String())
				return screen.Text() + "\n"
			}
			alice.WaitForText("#lobby alice> ")
			<-time.After(time.Second)
			alice.FailDials("n1", expired)
			alice.WaitForText("reconnecting: ")
			for _, keys := range []string{"good morning", "\r", "half a li"} {
				alice.Type(keys)
			}
			waiting := screenAfter(30 * time.Second)
			alice.MakeNodeReachable("n1")
			alice.WaitForText("reconnected to n1")
			checkGolden(o.T, fmt.Sprint("renewal-", width), "== expired\n"+waiting+"\n== renewed\n"+screenAfter(time.Second))
		})
	}
}
