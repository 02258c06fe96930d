package queue_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/sshfront/chat/host"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// A line that was typed for one place, or under one identity, is never sent to another place
// or under another identity.

func TestQueuedMessagesAreNotSentToAnotherRoom(t *testing.T) {
	m, h := fronttest.NewFakeHealthNode(t)
	bob, alice := h.LogInToLobby("bob"), h.LogInToLobby("alice")
	alice.Type("/query bob\r")
	alice.WaitForText("@bob alice> ")
	m.SetHealth(host.Waiting, 3*time.Second)
	alice.WaitForText("What you type waits here, unsent.")
	alice.Type("between us\r")
	alice.WaitForText(" 1 unsent")
	alice.Type("/query\r") // The command is queued after the message.
	alice.WaitForText(" 2 unsent")
	alice.Type("/focus #lobby\r")
	alice.WaitForText(" 3 unsent")
	alice.Type("to all\r")
	alice.WaitForText(" 4 unsent")
	m.SetHealth(host.Serving, 0)
	bob.WaitForText("[alice]  between us")
	bob.WaitForText("alice  to all")
	bob.AssertNotShown("alice  between us")
	bob.AssertNotShown("[alice]  to all")
}

func TestUnsentLineIsNotRestoredInAnotherPlace(t *testing.T) {
	for _, away := range []string{"/join #lobby", "/query bob", "/focus #lobby"} {
		t.Run(away, func(t *testing.T) {
			w := fakecluster.New(t)
			w.AdvanceAndRenew(id.Minute)
			h := fronttest.StartServer(t, w.N1, nil)
			bob, alice := h.LogInToLobby("bob"), h.LogInToLobby("alice")
			bob.Type("/join #ops\r")
			bob.WaitForText("#ops bob> ")
			alice.Type("/join #ops\r")
			alice.WaitForText("#ops alice> ")
			bob.Type("/slow 30s\r")
			alice.WaitForText("bob put #ops in slow mode")
			alice.Type("first\r")
			alice.WaitForText("alice  first")
			alice.Type("secret\r")
			alice.WaitForText("#ops alice> secret")
			alice.Type(away + "\r")
			alice.WaitForText("Your draft waits in #ops.")
			alice.Type("hello\r")
			alice.WaitForText("  hello\r\n")
			alice.AssertNotShown("#lobby alice> secret")
			alice.AssertNotShown("@bob alice> secret")
			alice.Out.Clear()
			alice.Type("/join #ops\r")
			alice.WaitForText("#ops alice> secret")
		})
	}
}

func TestDraftIsNotSentAfterKeyMovesToAnotherIdentity(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.LogInToLobby("alice")
	dave := h.LogInToLobby("dave")
	dave.Type("/query alice\r")
	dave.WaitForText("@alice dave> ")
	dave.Type("the password is hunter2")
	dave.WaitForText("@alice dave> the password is hunter2")
	n := w.NickStatus("alice")
	w.MustApply(w.N1.Inc, fsm.OpenCode{Session: n.Live[0], Token: n.Token, Proof: keyring.Proof{1}})
	w.MustApply(w.N1.Inc, fsm.AddKey{Key: testkey.ID("dave").First(), Proof: keyring.Proof{1}})
	dave.WaitForText("#lobby alice> the password is hunter2")
	dave.Type("\r")
	dave.WaitForText("Not sent, because you were moved to #lobby.")
	if said := w.LobbyTexts(); said != "" {
		t.Errorf("said in the lobby: %q", said)
	}
}

func TestDraftIsNotSubmittedAsNicknameAtNicknamePrompt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, h := fronttest.NewFakeHealthNode(t)
		alice := h.LogInToLobby("alice")
		m.PartitionAndSendInput(alice, "one")
		alice.Type("draft")
		alice.WaitForText("#lobby alice> draft")
		m.Cluster.Events.Mute(true) // Alice's node learns of the following changes late.
		m.Cluster.MustApply(m.Cluster.N1.Inc, fsm.Detach{Session: m.Seat().Holds().Session})
		m.Cluster.MustApply(m.Cluster.N2.Inc, fsm.FreeNick{Key: "alice"})
		m.Cluster.MustApply(m.Cluster.N2.Inc, fsm.Attach{Session: id.Session{Incarnation: m.Cluster.N2.Inc, Number: 99}, Identity: testkey.ID("mallory"), Nick: fake.Name("alice"), By: testkey.ID("mallory").First()})
		refused := m.Cluster.Apply(m.Cluster.N2.Inc,
			fsm.Attach{Session: id.Session{Incarnation: m.Cluster.N2.Inc, Number: 98}, Identity: testkey.ID("alice"), Nick: fake.Name("alice"), By: testkey.ID("alice").First()})
		m.SetHealth(host.Serving, 0)
		m.Seat().ForceDetach(&refused)
		alice.WaitForText("What you typed for #lobby was not sent. To get it back, press Up.")
		alice.WaitForText("Another nickname [alice2]: draft")
		alice.Type("\r")
		alice.WaitForText("was not taken as a nickname")
		synctest.Wait() // Until the client's receipt for the question arrives, an Enter counts as typed before it.
		alice.Type("\r")
		s := alice.WaitForText("#lobby alice2> draft")
		if strings.Contains(s, "alice2> one") {
			t.Errorf("what was typed stands in another prompt:\n%s", s)
		}
	})
}
