package features

import (
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/sshfront/text/nick"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func TestCommandAddedByTerminalExplainsHowToChat(t *testing.T) {
	const advice = "\r\nTo chat, connect without a command.\r\nIf your terminal adds one to ssh, use:\r\n  command ssh NAME@HOST\r\n"
	fronttest.WithTwoNodes(t, func(f fronttest.TwoNodeFixture) {
		for _, script := range []string{
			"\nexport TERM_PROGRAM='Example'\nx=$(echo 1 | command -p cat)\n", `exec sh -c 'eval "$0"' x`, strings.Repeat("true;", 4000),
		} {
			for _, width := range []int{80, 40, 0} {
				u := f.H1.NewSession(f.H1.Dial("alice", "alice"))
				f.H1.Must(u.Session.RequestPty("xterm", 24, width, nil))
				f.H1.Must(u.Session.Start(script))
				status := u.WaitExit()
				if shown := u.Out.String() + u.Err.String(); status != 2 || !strings.HasSuffix(shown, advice) {
					t.Errorf("%.20q at width %d: status %d, %q", script, width, status, shown)
				}
				u.Client.Close()
			}
			if _, _, errs := f.H1.Exec("alice", script); strings.Contains(errs, "command ssh") {
				t.Errorf("without a terminal: %s", errs)
			}
		}
	})
}

func TestIRCServiceNicknameCannotBeClaimed(t *testing.T) {
	fronttest.WithTwoNodes(t, func(f fronttest.TwoNodeFixture) {
		f.H1.LogIn("NickServ").WaitForText("NickServ is reserved")
		f.Press(f.Bob, "/nick ChanServ\r")
		f.Bob.WaitForText("ChanServ is reserved")
		script := f.H1.NewSession(f.H1.Dial("OperServ", "script"))
		f.H1.Must(script.Session.Start("send lobby hi"))
		if status := script.WaitExit(); status != 1 || !strings.Contains(script.Err.String(), "OperServ is reserved") {
			t.Errorf("send: status %d, %s", status, script.Err.String())
		}
	})
}

func TestPasswordTypedAsOnIRCIsNotPosted(t *testing.T) {
	for _, typed := range []string{
		"/msg NickServ identify pw", "/q NickServ\ridentify pw", "/ns identify pw", " /identify pw", " /pass pw", " /squery NickServ pw",
	} {
		fronttest.WithTwoNodes(t, func(f fronttest.TwoNodeFixture) {
			alice := f.H1.LogInToLobby("alice")
			f.Press(alice, typed+"\r")
			f.AssertAlicePosted("#lobby")
			alice.AssertNotShown("//")
		})
	}
}

func TestOwnerOfReservedNicknameKeepsIt(t *testing.T) {
	const name = "NickServ"
	n, _ := nick.Parse(name)
	for _, grant := range []fsm.Command{
		fsm.ReserveNick{Nick: lease.Nick(n), Owner: testkey.ID(name)}, fsm.JoinTeam{Nick: lease.Nick(n), Owner: testkey.ID(name)},
	} {
		fronttest.WithTwoNodes(t, func(f fronttest.TwoNodeFixture) {
			f.MustApply(f.N2.Inc, grant)
			f.Press(f.Bob, "/join #lobby\r")
			owner := fronttest.StartChatClient(f.T, name, f.H1, f.H2)
			owner.WaitForText("#lobby NickServ> ")
			owner.MakeNodeUnreachable("n1")
			f.Press(owner, "after a failover\r")
			f.Bob.WaitForText("NickServ  after a failover")
			f.H2.Exec(name, "send lobby from a script")
			f.Bob.WaitForText("NickServ  from a script")
			f.H2.LogInBot(name, "")
		})
	}
}
