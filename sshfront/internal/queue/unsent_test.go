package queue_test

import (
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/session"
)

// A line that was typed for one place, or under one identity, is never sent to another place
// or under another identity.

func TestWaitingLinesAreNotSentToAnotherRoom(t *testing.T) {
	m, h := fronttest.NewMoody(t)
	bob, alice := h.InLobby("bob"), h.InLobby("alice")
	alice.Types("/query bob\r")
	alice.Sees("@bob alice> ")
	m.Is(session.Waiting, 3*time.Second)
	alice.Sees("What you type waits here, unsent.")
	alice.Types("between us\r")
	alice.Sees(" 1 unsent")
	alice.Types("/query\r") // it waits its turn
	alice.Sees(" 2 unsent")
	alice.Types("/focus #lobby\r")
	alice.Sees(" 3 unsent")
	alice.Types("to all\r")
	alice.Sees(" 4 unsent")
	m.Is(session.Serving, 0)
	bob.Sees("[alice]  between us")
	bob.Sees("alice  to all")
	bob.SawNot("alice  between us")
	bob.SawNot("[alice]  to all")
}

func TestUnsentLineIsNotOfferedInAnotherPlace(t *testing.T) {
	for _, away := range []string{"/join #lobby", "/query bob", "/focus #lobby"} {
		t.Run(away, func(t *testing.T) {
			w := fakecluster.New(t)
			w.Pass(id.Minute)
			h := fronttest.StartServer(t, w.N1, nil)
			bob, alice := h.InLobby("bob"), h.InLobby("alice")
			bob.Types("/join #ops\r")
			bob.Sees("#ops bob> ")
			alice.Types("/join #ops\r")
			alice.Sees("#ops alice> ")
			bob.Types("/slow 30s\r")
			alice.Sees("bob put #ops in slow mode")
			alice.Types("first\r")
			alice.Sees("alice  first")
			alice.Types("secret\r")
			alice.Sees("#ops alice> secret")
			alice.Types(away + "\r")
			alice.Sees("Your draft waits in #ops.")
			alice.Types("hello\r")
			alice.Sees("  hello\r\n")
			alice.SawNot("#lobby alice> secret")
			alice.SawNot("@bob alice> secret")
			alice.Out.Clear()
			alice.Types("/join #ops\r")
			alice.Sees("#ops alice> secret")
		})
	}
}

func TestLinesTypedBeforeACodeAreNotSentAfterIt(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.InLobby("alice")
	dave := h.InLobby("dave")
	dave.Types("/query alice\r")
	dave.Sees("@alice dave> ")
	dave.Types("the password is hunter2")
	dave.Sees("@alice dave> the password is hunter2")
	n := w.State("alice")
	w.OK(w.N1.Inc, fsm.OpenCode{Session: n.Live[0], Token: n.Token, Proof: keyring.Proof{1}})
	w.OK(w.N1.Inc, fsm.AddKey{Key: testkey.ID("dave").First(), Proof: keyring.Proof{1}})
	dave.Sees("What you typed for @alice was not sent. To get it back, press Up.")
	dave.Sees("#lobby alice> ")
	dave.SawNot("#lobby alice> the")
}

func TestDraftIsNoAnswerToTheQuestionForAName(t *testing.T) {
	m, h := fronttest.NewMoody(t)
	alice := h.InLobby("alice")
	m.KeepsUnsent(alice, "one")
	alice.Types("draft")
	alice.Sees("#lobby alice> draft")
	m.World.Events.Mute(true) // its node hears of that late
	m.World.OK(m.World.N1.Inc, fsm.Detach{Session: m.Seat().Holds().Session})
	m.World.OK(m.World.N2.Inc, fsm.FreeName{Key: "alice"})
	m.World.OK(m.World.N2.Inc, fsm.Attach{Session: id.Session{Incarnation: m.World.N2.Inc, Number: 99}, Identity: testkey.ID("mallory"), Nick: fake.Name("alice"), By: testkey.ID("mallory").First()})
	refused := m.World.Apply(m.World.N2.Inc, fsm.Attach{Session: id.Session{Incarnation: m.World.N2.Inc, Number: 98}, Identity: testkey.ID("alice"), Nick: fake.Name("alice"), By: testkey.ID("alice").First()})
	m.Is(session.Serving, 0)
	m.Seat().Lose(&refused)
	alice.Sees("What you typed for #lobby was not sent. To get it back, press Up.")
	alice.Sees("Another name [alice2]: ")
	alice.Types("\r")
	s := alice.Sees("#lobby alice2> ")
	if strings.Contains(s, "]: draft") || strings.Contains(s, "alice2> one") {
		t.Errorf("what was typed stands in another prompt:\n%s", s)
	}
}
