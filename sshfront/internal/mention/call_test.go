package mention_test

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
)

func isLastMessageCall(f *fronttest.Fixture) bool {
	all := f.InMemoryMessages("ops")
	return all[len(all)-1].Call
}

func TestEveryInterfaceCalls(t *testing.T) {
	for _, iface := range fronttest.Interfaces {
		if !iface.HasAbilities(fronttest.CanPost) {
			continue
		}
		t.Run(iface.Name, func(t *testing.T) {
			fronttest.WithFixture(t, func(f *fronttest.Fixture) {
				f.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol", "dave")...)
				f.JoinRoom("dave", "ops")
				client := f.Open(iface, f.MustDial(), "ops")
				client.Do(fronttest.CanPost, "@all db2 is down")
				if iface.HasAbilities(fronttest.OnlyPosts) {
					f.AssertEqual("relayed text calls", isLastMessageCall(f), false)
					client.Do(fronttest.CanPost, "<!channel> db2 is down")
				} else {
					client.AssertShown("Called 3 members: 2 are connected, and 0 more have push. Neither: dave.")
				}
				_, out, _ := fronttest.StartServer(f.T, f.Cluster.N1, nil).Exec("dave", "mentions --json")
				checkOutput(t, out, `db2 is down"`, `"here":true,"call":true`)
			})
		})
	}
}

func TestCallWordDoesNotCallByChance(t *testing.T) {
	fronttest.WithFixture(t, func(f *fronttest.Fixture) {
		server := fronttest.StartServer(f.T, f.Cluster.N1, nil)
		for _, c := range []struct {
			text         string
			typed, piped bool
		}{
			{"@all", true, true}, {"@ALL: look\nnow", true, true}, {"＠ａｌｌ look", true, true}, {"@所有人数据库坏了", true, true},
			{"@everyone", true, true}, {"@channel", true, true}, {"@room, @all", true, true},
			{"look, @all!", true, false}, {"@here @all", true, false}, {"x\n@room = 1", true, false}, {"(@all)", true, false},
			{"@allan @all", true, false}, {"  @room = 1", true, false}, {"> db is down\n@all", true, false}, {"db2@所有人", true, false},
			{"\n@all look", true, true}, {" @all look", true, true}, {"\u3000@所有人 挂了", true, true}, {" > @all look", false, false},
			{">90% fail @all", true, false}, {"全是502@all 快来", true, false}, {"@bob@all look", true, false}, {"db down--@all", true, false},
			{"@room,@all", true, true}, {"@all@bob look", true, true}, {"@all/pkg", false, false}, {"ssh root@all", false, false},
			{"ACL SETUSER x +@all", false, false}, {`\@all`, false, false}, {"> @all db is down\nfixed", false, false},
			{"`@all`", false, false}, {"```\n@all\n```", false, false}, {"all", false, false}, {"@allan", false, false},
			{"me@all.org", false, false}, {"https://example.org/@all", false, false}, {"@here", false, false},
		} {
			for command, want := range map[string]bool{"send --markdown ops": c.typed, "send ops": c.piped} {
				f.Cluster.AdvanceAndRenew(61 * id.Second)
				_, _, note := server.ExecWithInput("bob", command, c.text)
				if isLastMessageCall(f) != want || strings.Contains(note, "Called") != want || (c.typed && !want && !strings.Contains(note, "calls nobody")) {
					t.Errorf("%s < %q: want a call: %t, with the note %q", command, c.text, want, note)
				}
			}
		}
	})
}

func TestAuthorLearnsWhyCallIsNotAllowed(t *testing.T) {
	runNotifyTest(t, func(t *testing.T, w *fakecluster.Cluster, _ *fronttest.Server, alice, bob *fronttest.User) {
		answer := func(u *fronttest.User, lines ...string) string {
			return strings.Join(strings.Fields(fronttest.ControlSequence.ReplaceAllString(captureOutput(u, func() { typeLines(u, lines...) }), "")), " ")
		}
		checkOutput(t, answer(alice, "plain", "/edit @all edited"), "@all in an edit calls nobody")
		checkOutput(t, captureOutput(bob, func() { typeLines(alice, "@all look") }), "@all look", "\a")
		bob.AssertNotShown("edited")
		checkOutput(t, answer(alice, "@all look"), "#ops was called a short time ago", "It counts as @here")
		checkOutput(t, answer(bob, "/join #ops", "@all"), "without an allowlist", "!It counts")
		w.Set(setting.Here, 0)
		checkOutput(t, answer(alice, "@all"), "calls are turned off")
	})
}

func TestCallerIsToldAtMost20Names(t *testing.T) {
	fronttest.WithFixture(t, func(f *fronttest.Fixture) {
		for i := range 21 {
			f.JoinRoom(fmt.Sprintf("user%c", 'a'+i), "ops")
		}
		f.ApplyAsUser("alice", fsm.SetPush{Value: "on", Topic: "unused"}) // the server has no --push
		_, _, note := fronttest.StartServer(f.T, f.Cluster.N1, nil).Exec("bob", "send ops @all")
		checkOutput(t, note, "Called 23 members", "Neither: alice, usera,", "users and 2 more.")
	})
}

func TestVerbatimTextCallsOnlyFromPerson(t *testing.T) {
	fronttest.WithFixture(t, func(f *fronttest.Fixture) {
		f.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol")...)
		const request = `{"do":"say","room":"#ops","text":"@all look\nnow","verbatim":true}` + "\n"
		bot := f.Open(fronttest.InterfaceByName("bot"), f.MustDial(), "ops")
		bot.Input(request)
		f.WaitIdle()
		bot.AssertShown("verbatim text calls nobody")
		bot.AssertNotShown(`"here":true`)
		f.Open(fronttest.InterfaceByName("bot for a person"), f.MustDial(), "ops").Input(request)
		f.WaitIdle()
		bot.AssertShown(`"here":true,"call":true`)
	})
}
