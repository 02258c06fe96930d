package exec_test

import (
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/room"
	"moniker/test/support/fake"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

const nickHasPassed = "the nickname bob has passed to another user"

// passBobToCarol renames bob to robert, and lets carol take his nickname. She keeps her own, too.
func passBobToCarol(f *fronttest.Fixture) {
	n2 := f.Cluster.N2.Inc
	f.Cluster.MustApply(n2, fsm.Release{Session: f.OtherSessions["bob"]})
	for _, user := range [][2]string{{"bob", "robert"}, {"carol", "bob"}} {
		sid := f.OtherSessions["bob"]
		f.Cluster.N2.LastSession++
		sid.Number = f.Cluster.N2.LastSession
		f.Cluster.MustApply(n2, fsm.Attach{Session: sid, Identity: testkey.ID(user[0]), Nick: fake.Name(user[1])})
		f.OtherSessions[user[1]] = sid
	}
}

func assertDirectMessages(f *fronttest.Fixture, with, want string) {
	f.Helper()
	if got := strings.Join(f.Cluster.PostedTexts(room.Conversation(testkey.ID("alice"), testkey.ID(with))), "|"); got != want {
		f.Errorf("the DM with %s has %q, want %q", with, got, want)
	}
}

func TestSendIsRefusedUntilNewOwnerOfNickWrites(t *testing.T) {
	fronttest.WithFixture(t, func(f *fronttest.Fixture) {
		f.RunCommand("send @bob first").AssertExited(0, "")
		passBobToCarol(f)
		f.RunCommand("send @bob secret").AssertExited(1, nickHasPassed)
		f.RunCommand("send @bob secret").AssertExited(1, "ssh -T alice@HOST")
		f.RunCommand("send @carol for carol").AssertExited(0, "")
		f.RunCommand("send @bob secret").AssertExited(1, nickHasPassed)
		f.RunCommand("history @bob").AssertExited(0, "for carol")
		f.ApplyAsUser("bob", fsm.Post{To: "alice", Text: "it is me"})
		f.RunCommand("send @bob welcome").AssertExited(0, "")
		assertDirectMessages(f, "carol", "for carol|it is me|welcome")
	})
}

func TestSendReachesUserWhoseKeysWereReplaced(t *testing.T) {
	fronttest.WithFixture(t, func(f *fronttest.Fixture) {
		bob := testkey.ID("bob")
		f.ApplyAdmin(fsm.JoinTeam{Nick: fake.Name("bob"), Owner: bob})
		f.RunCommand("send @bob first").AssertExited(0, "")
		f.ApplyAdmin(fsm.AssignKey{Who: bob, Key: testkey.ID("new laptop").First()}, fsm.RevokeKey{Who: bob, Key: bob.First()})
		f.RunCommand("send @bob second").AssertExited(0, "")
		assertDirectMessages(f, "bob", "first|second")
	})
}

func TestStreamStaysWithItsUserWhileNickPasses(t *testing.T) {
	fronttest.WithFixture(t, func(f *fronttest.Fixture) {
		stream := f.RunCommand("send @bob")
		stream.Input("before\n")
		f.WaitIdle()
		passBobToCarol(f)
		stream.Input("after\n")
		f.WaitIdle()
		assertDirectMessages(f, "bob", "before|after")
		assertDirectMessages(f, "carol", "")
	})
}

func TestPipedLinesDoNotReachNewOwnerOfNick(t *testing.T) {
	fronttest.WithFixture(t, func(f *fronttest.Fixture) {
		f.RunCommand("send @bob first")
		passBobToCarol(f)
		ptyWithoutSize := struct {
			Term                string
			Columns, Rows, X, Y uint32
			Modes               string
		}{Term: "xterm", Modes: "\x00"}
		for _, requests := range [][]fronttest.ChannelRequest{
			{{Kind: "shell"}}, // ssh -T
			{{Kind: "pty-req", Payload: ssh.Marshal(ptyWithoutSize)}, {Kind: "shell"}}, // ssh -tt
		} {
			v := f.Start(fronttest.Interface{Connect: func(v *fronttest.Client, c *ssh.Client) { v.OpenChannel(c, requests...) }}, f.MustDial(), "")
			f.WaitIdle()
			for _, line := range []string{"/msg bob secret", "/msg bob secret", "/query bob", "/query bob", "secret", "secret"} {
				v.Input(line + "\r\n")
				f.Wait(3 * time.Second)
			}
			v.AssertShown(nickHasPassed)
		}
		assertDirectMessages(f, "carol", "")
		for _, name := range []string{"lobby", "ops", "spare"} {
			f.AssertEqual("the messages in "+name, len(f.TextsPostedByAlice(name)), 0)
		}
	})
}

func TestBotReachesNewOwnerOfNickOnlyByIdentity(t *testing.T) {
	fronttest.WithFixture(t, func(f *fronttest.Fixture) {
		bot := f.OpenJSONClient()
		bot.MustSucceed(fronttest.Req{Do: "say", To: "bob", Text: "first"})
		passBobToCarol(f)
		for range 2 {
			bot.AssertRefused("other owner", fronttest.Req{Do: "say", To: "bob", Text: "secret"})
		}
		bot.AssertRefused("other owner", fronttest.Req{Do: "command", To: "bob", Text: "/me has a secret"})
		bot.AssertRefused("refused", fronttest.Req{Do: "command", Text: "/msg bob secret"})
		bot.MustSucceed(fronttest.Req{Do: "history", To: "bob"})
		bot.MustSucceed(fronttest.Req{Do: "say", To: "bob", ToOwner: fronttest.OwnerID("carol"), Text: "for carol"})
		assertDirectMessages(f, "carol", "for carol")
	})
}
