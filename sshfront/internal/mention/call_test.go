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
					client.AssertShown("Called 3 members. Nothing alerts these, so phone them: dave.")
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
		checkOutput(t, note, "Called 23 members", "phone them: alice, usera,", "users and 2 more.")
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

func TestNicknameNeverStopsAlertInSilence(t *testing.T) {
	const called = "Called"
	for _, c := range []struct {
		members, outsider, text, note string
	}{
		{members: "ALI", text: "@all", note: called},
		{members: "a11", text: "＠ａｌｌ", note: called},
		{members: "r00m", text: "@room", note: called},
		{members: "Áll", text: "@all", note: called},
		{outsider: "all", text: "＠ａｌｌ", note: called},
		{members: "All", text: "@everyone @all", note: called},
		{members: "all everyone channel room 所有人", text: "@all", note: called},
		{members: "All", text: "@all", note: "This called nobody, because all is the nickname of a member of #ops. To call, use @everyone."},
		{members: "all everyone", text: "＠ｅｖｅｒｙｏｎｅ", note: "To call, use @channel."},
		{members: "here", text: "@here", note: "@here alerted nobody else"},
		{members: "Áll", text: "@Áll", note: ""},
		{outsider: "Röom", text: "@Röom", note: ""},
	} {
		for _, command := range []string{"send --markdown ops", "send ops"} {
			t.Run(command+" "+c.text, func(t *testing.T) {
				fronttest.WithFixture(t, func(f *fronttest.Fixture) {
					for name := range strings.FieldsSeq(c.members) {
						f.OtherSessions[name], _ = f.Attach(name)
						f.JoinRoom(name, "ops")
					}
					if c.outsider != "" {
						f.Attach(c.outsider)
					}
					_, _, note := fronttest.StartServer(f.T, f.Cluster.N1, nil).ExecWithInput("bob", command, c.text)
					if isLastMessageCall(f) != (c.note == called) || !strings.Contains(note, c.note) || (c.note == "" && strings.Contains(note, "nobody")) {
						t.Errorf("%s with %+v: the call is %t, and the note is %q", command, c, isLastMessageCall(f), note)
					}
				})
			})
		}
	}
}
