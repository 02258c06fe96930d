package features

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/sshfront"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/sshfront/chat/host"
	"moniker/test/support/chinese"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

const (
	pushesFail    = `Pushes to the ntfy server fail, so phones may stay silent\.`
	pushesLimited = `Phones may ring late or not at all, because the limit of the ntfy server is reached\.`
	alertedNobody = `moniker: the text was sent, but the call may have alerted nobody\.$`
)

// night is a team in #ops. bob and carol are at their terminals, and dave and erin are offline. dave has push. The
// leader is n2, and alice's node has no ntfy server.
type night struct {
	*fronttest.Fixture
	pushes atomic.Value // the leader's pushstate.State
}

func (*night) Offer(func() pushstate.Report) {}
func (*night) Refresh()                      {}

func (n *night) OfVoters() map[string]pushstate.Report {
	return map[string]pushstate.Report{"n2": {State: n.pushes.Load().(pushstate.State)}}
}

func (n *night) configure(c *sshfront.Config) {
	c.Push.Reports = n
	c.Health = func() host.Health { return host.Health{State: host.Serving, Leader: "n2"} }
}

func withNight(t *testing.T, name string, pushes pushstate.State, test func(*night)) {
	t.Run(name, func(t *testing.T) {
		n := &night{}
		n.pushes.Store(pushes)
		fronttest.WithConfiguredFixture(t, n.configure, func(f *fronttest.Fixture) {
			n.Fixture = f
			f.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol", "dave", "erin")...)
			f.JoinRoom("dave", "ops")
			f.JoinRoom("erin", "ops")
			f.ApplyAsUser("dave", fsm.SetPush{Value: "on", Topic: "topic-of-dave"})
			f.Cluster.AdvanceAndRenew(id.Second)
			test(n)
		})
	})
}

// enter lets alice enter lines in #ops.
func (n *night) enter(interfaceName string, lines ...string) *fronttest.Client {
	alice := n.Open(fronttest.InterfaceByName(interfaceName), n.MustDial(), "ops")
	for _, line := range lines {
		alice.Do(fronttest.CanPost, line)
	}
	return alice
}

func TestCallerLearnsStateOfNodeThatPushes(t *testing.T) {
	const called, ofDave = `Called 4 members\. These get no alert, so phone them: `, `dave is offline and has no push`
	for _, c := range []struct {
		pushes                   pushstate.State
		room, direct, roll, json string
	}{
		{pushstate.Working, called + `erin\.`, `Called dave\.`, `0 of 4`, `\]`},
		{pushstate.Off, called + `dave, erin\.`, ofDave, `0 of 4`, `\]`},
		{pushstate.Unknown, called + `dave, erin\.`, ofDave, `0 of 4`, `\]`},
		{
			pushstate.Failing, pushesFail + ` Phone them: dave, erin\. moniker: To see`, pushesFail + ` Phone dave\.`,
			pushesFail + ` Phone them: dave, erin\. 0 of 4`, `"pushes":"failing"`,
		},
		{
			pushstate.Limited, pushesLimited + ` Phone them: dave, erin\. moniker: To see`, pushesLimited + ` Phone dave\.`,
			pushesLimited + ` Phone them: dave, erin\. 0 of 4`, `"pushes":"limited"`,
		},
	} {
		withNight(t, string(c.pushes), c.pushes, func(n *night) {
			n.RunCommand("send --call ops db2 is down").AssertExited(0, "^moniker: "+c.room)
			if direct := n.RunCommand("send --call @dave wake up"); c.pushes == pushstate.Working {
				direct.AssertExited(0, "^moniker: "+c.direct)
			} else {
				direct.AssertExited(1, "^moniker: "+c.direct+".* "+alertedNobody)
			}
			n.RunCommand("rollcall ops").AssertExited(1, "^"+c.roll)
			n.RunCommand("rollcall --json ops").AssertExited(1, c.json+"}$")
		})
	}
}

func TestEveryInterfaceSaysThatPushesFail(t *testing.T) {
	for _, iface := range fronttest.Interfaces {
		if !iface.HasAbilities(fronttest.CanPost) || iface.HasAbilities(fronttest.OnlyPosts) {
			continue
		}
		withNight(t, iface.Name, pushstate.Failing, func(n *night) {
			alice := n.Open(iface, n.MustDial(), "ops")
			alice.Do(fronttest.CanPost, "@all db2 is down")
			alice.AssertShown(pushesFail + ` Phone them: dave, erin\.`)
			alice.AssertNotShown("Called")
		})
	}
}

func TestFailingPushesNameOnlyThoseWhoAreNotAtTerminal(t *testing.T) {
	withNight(t, "failing", pushstate.Failing, func(n *night) {
		alice := n.enter("terminal", "@all db2 is down", "/call bob wake up")
		n.Post("erin", "ops", "coming")
		alice.Do(fronttest.CanPost, "/rollcall")
		alice.AssertShown(pushesFail+` bob is at a terminal\.`, pushesFail+` Phone them: dave\. 1 of 4 .* Missing: bob, carol, dave\.`)
		alice.AssertNotShown("/call NAME")

		n.Attach("dave")
		n.Attach("erin")
		n.RunCommand("send --call ops again").AssertExited(0, "^moniker: "+pushesFail+` Everybody is at a terminal\.`)
		for _, name := range []string{"bob", "carol", "dave", "erin"} {
			n.Post(name, "ops", "here")
		}
		n.RunCommand("rollcall ops").AssertExited(0, "^"+pushesFail+" 4 of 4")
	})
}

func TestTerminalPrintsRollAtOnceWhenPushesGetWorse(t *testing.T) {
	withNight(t, "room", pushstate.Working, func(n *night) {
		alice := n.enter("terminal", "@all db2 is down")
		n.Wait(75 * time.Second)
		for _, step := range []struct {
			pushes pushstate.State
			rolls  int
		}{
			{pushstate.Limited, 1}, {pushstate.Working, 1}, {pushstate.Limited, 1},
			{pushstate.Failing, 2}, {pushstate.Limited, 2}, {pushstate.Failing, 2}, {pushstate.Working, 2},
		} {
			n.pushes.Store(step.pushes)
			n.Wait(time.Second)
			n.AssertEqual("rolls after "+string(step.pushes), countRolls(alice), step.rolls)
		}
		alice.AssertShown(pushesLimited + ` Phone them: dave, erin\. 0 of 4 .*` + pushesFail + ` Phone them: dave, erin\. 0 of 4`)
		n.Wait(time.Minute)
		n.AssertEqual("rolls after two minutes", countRolls(alice), 3)
	})
}

func TestTerminalWarnsWhenPushesFailAfterCallOfOneUser(t *testing.T) {
	for _, c := range []struct {
		name     string
		atAnswer pushstate.State
		then     func(*night)
		warnings int
	}{
		{"after the phone's interval", pushstate.Working, func(n *night) { n.Wait(75 * time.Second) }, 1},
		{"after a limit", pushstate.Limited, func(*night) {}, 1},
		{"the answer has said it", pushstate.Failing, func(*night) {}, 0},
		{"long after the call", pushstate.Working, func(n *night) { n.Wait(3 * time.Minute) }, 0},
		{"dave has answered", pushstate.Working, func(n *night) { n.ApplyAsUser("dave", fsm.Post{To: "alice", Text: "coming"}) }, 0},
		{"dave's job has written", pushstate.Working, func(n *night) { n.runJob("dave", fsm.Post{To: "alice", Text: "done"}) }, 1},
		{"dave ignores her", pushstate.Working, func(n *night) { n.ApplyAsUser("dave", fsm.SetIgnored{Who: testkey.ID("alice"), On: true}) }, 1},
	} {
		withNight(t, c.name, c.atAnswer, func(n *night) {
			alice := n.enter("terminal", "/call dave wake up", "/call dave please")
			before := strings.Count(alice.Text(), "silent. Phone dave.")
			c.then(n)
			n.pushes.Store(pushstate.Failing)
			n.Wait(time.Second)
			n.AssertEqual("warnings", strings.Count(alice.Text(), "silent. Phone dave.")-before, c.warnings)
		})
	}
}

func TestCallerReadsInChineseThatPushesFail(t *testing.T) {
	chinese.SkipIfIncomplete(t)
	withNight(t, "zh", pushstate.Failing, func(n *night) {
		alice := n.enter("terminal", "/set lang zh", "@all db2 is down", "/call dave wake up")
		alice.AssertShown("手机可能不会响铃。 ?请给这些人打电话：dave、erin。", "手机可能不会响铃。 ?请给 dave 打电话。")
	})
}

func TestOnlyTerminalThatIsNotIdleCountsAsAlerting(t *testing.T) {
	for name, purpose := range map[string]fsm.Purpose{"bridge or bot": fsm.ForBot, "pipe": fsm.ForPipe} {
		withNight(t, name, pushstate.Working, func(n *night) {
			n.attachFor("erin", purpose)
			n.attachFor("carol", purpose)
			n.ApplyAsUser("carol", fsm.SetIdle{Idle: true})
			n.RunCommand("send --call ops db2 is down").AssertExited(0, `phone them: carol, erin\.`)
			n.RunCommand("send --call @erin wake up").AssertExited(1, `erin is not at a terminal and has no push, so phone them\.`)
			n.Attach("carol")
			n.RunCommand("send --call @carol wake up").AssertExited(0, `Called carol\.`)
		})
	}
}

func TestCallerPhonesOnlyThoseWhomNoCallRings(t *testing.T) {
	const byCall = ` To ring one of them: /call NAME TEXT moniker: To see`
	withNight(t, "outside", pushstate.Working, func(n *night) {
		n.JoinRoom("alice", "inc")
		n.JoinRoom("bob", "inc")
		n.RunCommand("send --call inc failover").AssertExited(0, `^moniker: Called 1 member\. `+
			`These get no alert, so phone them: erin\. moniker: This call does not ring carol, dave\. Call them in #lobby, or`)
		n.RunCommand("rollcall inc").AssertExited(1, `^0 of 1 .* Missing: bob\.$`)

		n.ApplyAsUser("alice", fsm.SetPrivate{Room: "#inc", On: true})
		n.ApplyAsUser("alice", fsm.Invite{Room: "#inc", Who: testkey.ID("dave")})
		n.RunCommand("send --call inc failover").AssertExited(0, `out of 2 who should answer\. moniker: This call does not ring dave\.`+byCall)

		n.ApplyAsUser("dave", fsm.SetNotify{Room: "#lobby", Level: profile.NotifyNothing})
		n.RunCommand("send --call lobby failover").AssertExited(0, `phone them: erin\. moniker: This call does not ring dave\.`+byCall)
	})
}

func TestTeamCallNamesEverybodyToPhone(t *testing.T) {
	withNight(t, "long list", pushstate.Failing, func(n *night) {
		names := []string{"alice", "bob", "carol", "dave", "erin"}
		for i := range 26 {
			names = append(names, fmt.Sprintf("user%c", 'a'+i))
		}
		n.ApplyAdmin(fronttest.TeamCommands(names[5:]...)...)
		want := "Phone them: " + strings.Join(names[3:], ", ") + `\.`
		n.RunCommand("send --call lobby db2 is down").AssertExited(0, want)
		n.RunCommand("rollcall lobby").AssertExited(1, want)
	})
}

func TestWhoisShowsPhoneNumberOfOfflineColleague(t *testing.T) {
	withNight(t, "bio", pushstate.Working, func(n *night) {
		n.ApplyAsUser("erin", fsm.SetOwn{Name: profile.Bio, Value: "+1 555 0199"})
		n.Cluster.AdvanceAndRenew(id.Hour) // longer than the grace period
		n.enter("terminal", "/whois erin").AssertShown(`\+1 555 0199`)
	})
}

func TestSendCallFailsOnlyIfItMayAlertNobody(t *testing.T) {
	const nobody = `This call has alerted nobody\. These get no alert, so phone them: erin\.`
	for _, c := range []struct {
		name    string
		pushes  pushstate.State
		members []string
		status  int
		output  string
	}{
		{"one phone", pushstate.Working, []string{"dave", "erin"}, 0, `Called 2 members\.`},
		{"one terminal while pushes fail", pushstate.Failing, []string{"bob", "dave"}, 0, pushesFail},
		{"one terminal without ntfy", pushstate.Off, []string{"bob", "erin"}, 0, `Called 2 members\.`},
		{"no push", pushstate.Working, []string{"erin"}, 1, nobody + ".*" + alertedNobody},
		{"pushes fail", pushstate.Failing, []string{"dave"}, 1, pushesFail + ".*" + alertedNobody},
		{"pushes are limited", pushstate.Limited, []string{"dave"}, 1, pushesLimited + ".*" + alertedNobody},
		{"no other member", pushstate.Working, nil, 1, "This called nobody.*" + alertedNobody},
	} {
		withNight(t, c.name, c.pushes, func(n *night) {
			n.Attach("alice") // The caller's own terminal does not count.
			for _, name := range append(c.members, "alice") {
				n.JoinRoom(name, "pager")
			}
			n.RunCommand("send --call --id 7 pager db2 is down").AssertExited(c.status, "^moniker: "+c.output)
			n.RunCommand("send --call --id 7 pager db2 is down").AssertExited(c.status, "skipped 1 message")
			n.AssertEqual("messages", n.TextsPostedByAlice("pager"), []string{"db2 is down"})
			n.RunCommand("send pager @all a drill").AssertExited(0, c.output[:10])
		})
	}
}

func TestSendCallSucceedsIfItRingsItsOwnUser(t *testing.T) {
	withNight(t, "alone", pushstate.Working, func(n *night) {
		n.JoinRoom("alice", "solo")
		n.RunCommand("send --call solo alice: the backup has failed").AssertExited(1, alertedNobody)
		n.ApplyAsUser("alice", fsm.SetPush{Value: "on", Topic: "topic-of-alice"})
		n.RunCommand("send --call solo alice: the backup has failed").AssertExited(0, "")
		n.RunCommand("send --call solo the backup has failed").AssertExited(1, alertedNobody)
	})
}
