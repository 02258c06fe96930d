package mention_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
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
					client.AssertShown("Called 3 members. These get no alert, so phone them: dave.")
				}
				_, out, _ := fronttest.StartServer(f.T, f.Cluster.N1, nil).Exec("dave", "mentions --json")
				checkOutput(t, out, `db2 is down"`, `"here":true,"call":true`)
			})
		})
	}
}

func TestCallWordDoesNotCallByChance(t *testing.T) {
	// Each level also calls for the authors of the levels below it.
	const never, person, program, piped = 0, 1, 2, 3
	fronttest.WithFixture(t, func(f *fronttest.Fixture) {
		f.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol")...)
		server := fronttest.StartServer(f.T, f.Cluster.N1, nil)
		bridge := f.Open(fronttest.InterfaceByName("bot for a person"), f.MustDial(), "ops")
		for _, c := range []struct {
			text  string
			level int
		}{
			{"@all", piped}, {"@ALL: look\nnow", piped}, {"＠ａｌｌ look", piped}, {"@所有人数据库坏了", piped},
			{"@everyone", piped}, {"@channel", piped}, {"@room, @all", piped}, {"@room,@all", piped}, {"@all@bob look", piped},
			{"\n@all look", piped}, {" @all look", piped}, {"\u3000@所有人 挂了", piped},
			{"(@all)", program}, {"  @room = 1", program}, {"🔥 @all look", program}, {"**@all** look", program}, {"【@所有人】挂了", program},
			{":fire: @all look", program}, {":siren::siren: @all look", program}, {"ℹ️ @all look", program},
			{":火: @all look", program}, {"1️⃣ @all look", program},
			{"look, @all!", person}, {"@here @all", person}, {"x\n@room = 1", person}, {"@allan @all", person}, {"1 @all", person},
			{"> db is down\n@all", person}, {"db2@所有人", person}, {">90% fail @all", person}, {"全是502@all 快来", person},
			{"挂了 @所有人", person}, {"@bob@all look", person}, {"db down--@all", person},
			{" > @all look", never}, {"@all/pkg", never}, {"ssh root@all", never}, {"ACL SETUSER x +@all", never}, {"+@all", never},
			{`\@all`, never}, {"> @all db is down\nfixed", never}, {"`@all`", never}, {"```\n@all\n```", never},
			{"all", never}, {"@allan", never}, {"me@all.org", never}, {"https://example.org/@all", never}, {"@here", never},
		} {
			for command, want := range map[string]bool{"send --markdown ops": c.level >= program, "send ops": c.level >= piped} {
				f.Cluster.AdvanceAndRenew(61 * id.Second)
				exit, _, note := server.ExecWithInput("bob", command, c.text)
				isTold := strings.Contains(note, "calls nobody")
				if exit != 0 || isLastMessageCall(f) != want || strings.Contains(note, "Called") != want || (c.level > never && !want && !isTold) {
					t.Errorf("%s < %q: want a call: %t, with the status %d and the note %q", command, c.text, want, exit, note)
				}
			}
			f.Cluster.AdvanceAndRenew(61 * id.Second)
			text, err := json.Marshal(c.text)
			f.Must(err)
			bridge.Input(fmt.Sprintf(`{"do":"say","room":"#ops","text":%s}`+"\n", text))
			f.WaitIdle()
			f.AssertEqual(fmt.Sprintf("a person's %q calls", c.text), isLastMessageCall(f), c.level >= person)
		}
	})
}

func TestOnlyPersonCallsWithWordInsideText(t *testing.T) {
	const text = "Replace @Channel with an Emitter"
	for name, otherWay := range map[string]string{
		"terminal": "", "moniker chat": "", "bot for a person": "", "irc": "",
		"ssh -T": "send --call", "send": "send --call", "bot": "true", "bot command": "true",
	} {
		t.Run(name, func(t *testing.T) {
			fronttest.WithFixture(t, func(f *fronttest.Fixture) {
				f.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol")...)
				client := f.Open(fronttest.InterfaceByName(name), f.MustDial(), "ops")
				client.Do(fronttest.CanPost, text)
				f.AssertEqual("posted", slices.Contains(f.TextsPostedByAlice("ops"), text), true)
				f.AssertEqual("calls", isLastMessageCall(f), otherWay == "")
				if otherWay == "" {
					return
				}
				client.AssertShown("This @channel calls nobody, because a letter or digit stands before it. To call, put it first, or use .*" + otherWay)
				if otherWay == "send --call" {
					checkOutput(t, client.Stdout.String(), "!calls nobody")
				}
				f.AssertLogged("called nobody")
				f.RunCommand("send ops @all db2 is down").AssertExited(0, "Called 2 members")
			})
		})
	}
}

func TestSendFailsIfItsTextHasOnlyLateCallWord(t *testing.T) {
	const late, called = "stands before it.* the text was sent, but it has called nobody", "Called 2 members"
	for _, c := range []struct {
		command string
		exit    int
		shown   string
		calls   []bool // for each message
	}{
		{"send ops db2 is down @all", 1, late, []bool{false}},
		{"send --json ops db2 is down\n@all", 1, late, []bool{false}},
		{"send --lines ops db2 is down @all\ndb3 too", 1, late, []bool{false, false}},
		{"send --lines ops @all db2 is down\nsee @Channel", 0, called, []bool{true, false}},
		{"send ops ssh root@all", 0, "calls nobody", []bool{false}},
		{"send --call ops db2 is down @all", 0, called, []bool{true}},
		{"send --call --lines ops db2 is down\ndb3 too", 0, called, []bool{true, false}},
	} {
		t.Run(c.command, func(t *testing.T) {
			fronttest.WithFixture(t, func(f *fronttest.Fixture) {
				f.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol")...)
				before := len(f.InMemoryMessages("ops"))
				f.RunCommand(c.command).AssertExited(c.exit, c.shown)
				var calls []bool
				for _, m := range f.InMemoryMessages("ops")[before:] {
					calls = append(calls, m.Call)
				}
				f.AssertEqual("calls", calls, c.calls)
			})
		})
	}
}

func TestRepeatedSendStillReportsLateCallWord(t *testing.T) {
	fronttest.WithFixture(t, func(f *fronttest.Fixture) {
		for range 2 {
			f.RunCommand("send --id 7 ops db2 is down @all").AssertExited(1, "stands before it")
		}
		f.AssertEqual("posted", f.TextsPostedByAlice("ops"), []string{"db2 is down @all"})
	})
}

func TestPipedTextCallsWithFlagAndShowsAnswer(t *testing.T) {
	fronttest.WithFixture(t, func(f *fronttest.Fixture) {
		exit, _, note := fronttest.StartServer(f.T, f.Cluster.N1, nil).ExecWithInput("bob", "send --call ops", "db2 is down\n")
		f.AssertEqual("status", exit, 0)
		f.AssertEqual("calls", isLastMessageCall(f), true)
		checkOutput(t, note, "Called 2 members")

		exit, _, note = fronttest.StartServer(f.T, f.Cluster.N1, nil).ExecWithInput("bob", "send --call ops", "db3 too\n")
		f.AssertEqual("status of a call that comes too soon", exit, 1)
		checkOutput(t, note, "was called a short time ago")
	})
}

func TestSendWithCallFailsUnlessItHasCalled(t *testing.T) {
	for _, keeps := range []string{"all", "nothing"} {
		t.Run(keeps, func(t *testing.T) {
			fronttest.WithFixture(t, func(f *fronttest.Fixture) {
				server := fronttest.StartServer(f.T, f.Cluster.N1, nil)
				want := func(status int, command, text string) {
					exit, _, note := server.ExecWithInput("bob", command, text)
					f.AssertEqual(fmt.Sprintf("with /keep %s, the status of %s < %q, which says %q,", keeps, command, text, note), exit, status)
				}
				if keeps == "nothing" {
					f.ApplyAdmin(fsm.Retain{Room: "#ops", Retention: room.RetainNothing})
				}
				want(1, "send --call ops", "")
				want(0, "send --call --id first ops", "db2 is down")
				for range 2 { // the second command skips the message
					want(1, "send --call --id soon ops", "db3 too")
				}
				if keeps == "all" {
					want(0, "send ops", "db2 is down no more")
					want(0, "send --call --id first ops", "db2 is down")
				}
			})
		})
	}
}

func TestCallOfEmptyRoomSaysSo(t *testing.T) {
	fronttest.WithFixture(t, func(f *fronttest.Fixture) {
		f.RunCommand("join alone")
		f.RunCommand("send alone @all").AssertExited(0, `^moniker: This called nobody, because no other person is in #alone\.$`)
		f.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol")...)
		f.Cluster.AdvanceAndRenew(61 * id.Second)
		f.RunCommand("send alone @all").AssertExited(0, `in #alone\. moniker: This call does not ring bob, carol\. .*rollcall alone$`)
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

func TestCallerOnPublicServerIsToldAtMost20Names(t *testing.T) {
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
