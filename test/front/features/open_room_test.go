package features

import (
	"slices"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/setting"
	"moniker/test/support/fake"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

var commandsThatReadOpenRoom = []string{"history inc", "history --json inc", "tail -n 100 inc", "search -n 100 in:#inc db2"}

// withIncident runs a test in which alice is not in bob's open room #inc. Its first message has left the memory.
func withIncident(t *testing.T, name string, test func(*fronttest.Fixture)) {
	t.Run(name, func(t *testing.T) {
		fronttest.WithFixture(t, func(f *fronttest.Fixture) {
			f.ApplyAdmin(fronttest.SettingCommand(setting.LimitRoomMessages, messagesInMemory))
			f.JoinRoom("bob", "inc")
			f.JoinRoom("carol", "inc")
			first := f.Post("bob", "inc", "db2 is down")
			f.ApplyAsUser("carol", fsm.Post{Room: "#inc", Text: "db2 is back, alice", ReplyTo: first})
			for range messagesInMemory - 1 {
				f.Post("bob", "inc", "waiting")
			}
			test(f)
		})
	})
}

func TestCommandsReadOpenRoomOfThoseWhoCouldJoinIt(t *testing.T) {
	alice := testkey.ID("alice")
	makePrivate := func(f *fronttest.Fixture) { f.ApplyAsUser("bob", fsm.SetPrivate{Room: "#inc", On: true}) }
	needRegistration := func(f *fronttest.Fixture) { f.ApplyAsUser("bob", fsm.SetRegistered{Room: "#inc", On: true}) }
	makeOperator := func(f *fronttest.Fixture) { f.ApplyAdmin(fsm.AddOperator{Identity: alice}) }
	register := func(f *fronttest.Fixture) { f.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol")...) }
	invite := func(f *fronttest.Fixture) { f.ApplyAsUser("bob", fsm.Invite{Room: "#inc", Who: alice}) }
	banAs := func(kind ban.Kind) func(*fronttest.Fixture) {
		return func(f *fronttest.Fixture) { f.ApplyAsUser("bob", fsm.RoomBan{Room: "#inc", What: kind, Who: alice}) }
	}
	type steps []func(*fronttest.Fixture)
	for name, c := range map[string]struct {
		steps          steps
		reads, canJoin bool
	}{
		"open":                   {nil, true, true},
		"muted":                  {steps{banAs(ban.Mute)}, true, true},
		"banned":                 {steps{banAs(ban.Out)}, false, false},
		"unregistered":           {steps{needRegistration}, false, false},
		"registered":             {steps{needRegistration, register}, true, true},
		"unregistered operator":  {steps{needRegistration, makeOperator}, true, true},
		"private":                {steps{makePrivate}, false, false},
		"private, but invited":   {steps{makePrivate, invite}, false, true},
		"private, with operator": {steps{makePrivate, makeOperator}, false, true},
	} {
		withIncident(t, name, func(f *fronttest.Fixture) {
			for _, step := range c.steps {
				step(f)
			}
			for _, command := range commandsThatReadOpenRoom {
				if v := f.RunCommand(command); c.reads {
					v.AssertExited(0, "db2 is down.*db2 is back.*db2 is down") // The last one is the quote.
				} else {
					v.AssertExited(1, "^moniker: (You are not in|There is no room) #inc")
					v.AssertNotShown("db2")
				}
			}
			f.AssertEqual("alice is a member", f.IsAliceInRoom("inc"), false)

			// The state machine has its own rule for joining, from which that for reading must not drift.
			session, _ := f.Attach("alice")
			join := fsm.Join{Room: "#inc", Skeletons: fake.Name("inc").Skeletons}.By(session, f.Cluster.NickStatus("alice").Token)
			f.AssertEqual("alice can join", f.Cluster.Apply(f.Cluster.N2.Inc, join).Code == fsm.OK, c.canJoin)
		})
	}
}

func TestReaderOfOpenRoomSeesNothingOfIgnoredUser(t *testing.T) {
	withIncident(t, "ignored", func(f *fronttest.Fixture) {
		f.ApplyAsUser("alice", fsm.SetIgnored{Who: testkey.ID("bob"), On: true})
		for _, command := range commandsThatReadOpenRoom {
			v := f.RunCommand(command)
			v.AssertExited(0, "db2 is back")
			v.AssertNotShown("db2 is down")
		}
	})
}

func TestOtherReadersOfOpenRoomNeedMembership(t *testing.T) {
	withIncident(t, "outside", func(f *fronttest.Fixture) {
		for _, command := range []string{"tail -f inc", "search db2", "mentions", "export", "rollcall inc"} {
			f.RunCommand(command).AssertNotShown("db2 is")
		}
		terminal := f.Open(fronttest.InterfaceByName("terminal"), f.MustDial(), "ops")
		for _, line := range []string{"/history #inc", "/search in:#inc db2", "/search all db2"} {
			terminal.Do(fronttest.CanPost, line)
		}
		terminal.AssertShown("You are not in #inc")
		terminal.AssertNotShown("db2 is")
		for _, name := range []string{"history", "search"} {
			i := slices.IndexFunc(fronttest.Interfaces, func(i fronttest.Interface) bool {
				return i.HasAbilities(fronttest.IsBotRequest) && strings.HasSuffix(i.Name, name)
			})
			bot := f.PrepareClient(fronttest.Interfaces[i], "inc")
			bot.Do(fronttest.CanRead, "")
			bot.AssertShown("You are not in #inc")
			bot.AssertNotShown("db2 is")
		}
	})
}
