package overssh

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

// startSingleServer starts the server of a cluster that has only one node.
func startSingleServer(t *testing.T) *fronttest.Server {
	w := fakecluster.New(t)
	w.MustApply(w.N1.Inc, fsm.RemoveMember{Node: w.N2.ID})
	return fronttest.StartServer(t, w.N1, nil)
}

// playFirstVisit returns the screens of a new user who tries a few commands and adds a second device.
func playFirstVisit(t *testing.T, locale string, width int) string {
	h := startSingleServer(t)
	logIn := func(key string) *fronttest.User {
		p := h.NewSession(h.Dial("bob", key))
		h.Must(p.Session.Setenv("LANG", locale+".UTF-8"))
		h.Must(p.Session.RequestPty("xterm-256color", fronttest.TallScreenRows, width, nil))
		h.Must(p.Session.Shell())
		time.Sleep(time.Second)
		return p
	}
	enter := func(p *fronttest.User, lines ...string) {
		for _, line := range lines {
			p.Type(line + "\r")
			time.Sleep(time.Second)
		}
	}
	laptop := logIn("laptop")
	enter(laptop, "/status", "/join #dev", "/topic builds", "is the build green on all platforms?")
	phone := logIn("phone")
	code := requestPairingCode(laptop)
	enter(phone, code, "yes", "/key", "/quit")
	enter(laptop, "/quit")
	screens := fmt.Sprintf("== laptop\n%s\n\n== phone\n%s\n",
		laptop.ScreenWithSize(width, fronttest.TallScreenRows), phone.ScreenWithSize(width, fronttest.TallScreenRows))
	return strings.ReplaceAll(screens, code, "XXXX XXXX XXXX")
}

func TestFirstVisitMatchesGoldenScreens(t *testing.T) {
	for _, locale := range []string{"en_US", "zh_CN"} {
		for _, width := range []int{80, 40} {
			synctest.Test(t, func(t *testing.T) {
				checkGolden(t, fmt.Sprintf("welcome-%s-%d", locale, width), playFirstVisit(t, locale, width))
			})
		}
	}
}

func TestProgramsGetDetailsThatTerminalsOmit(t *testing.T) {
	for _, pty := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			h := startSingleServer(t)
			p := h.OpenShell(h.Dial("bob", "bob"), pty, 0, 0)
			p.Type("/private #dev\r\n/topic builds\r\n/topic\r\n/join #lobby\r\n/join #dev\r\n/names\r\n/whois bob\r\n")
			p.WaitForText("#dev on n1. Here: bob.")
			p.WaitForText("#dev is about: builds (bob)")
			p.WaitForText("#dev, 1: bob")
			p.WaitForText("after its owner leaves (token 1)")
			p.AssertNotShown("Topic:")
		})
	}
}
