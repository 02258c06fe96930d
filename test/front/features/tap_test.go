package features

import (
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// callAlice lets bob call #ops or alice alone, and returns the place of the call.
func (n *night) callAlice(named string) (place string, call id.Event) {
	if named == "ops" {
		return "#ops", n.ApplyAsUser("bob", fsm.Post{Room: "#ops", Text: "@all wake up", Form: fsm.Here | fsm.Call})
	}
	return room.Conversation(testkey.ID("alice"), testkey.ID("bob")), n.ApplyAsUser("bob", fsm.Post{To: "alice", Text: "wake up", Form: fsm.Call})
}

// alice's client is unattended while she taps on her phone.
func TestEveryInterfaceShowsTapsAndLeavesCallUnread(t *testing.T) {
	for _, iface := range fronttest.Interfaces {
		follows := iface.HasAbilities(fronttest.ShowsNew)
		if iface.HasAbilities(fronttest.OnlyMentions) || !follows && !iface.HasAbilities(fronttest.ShowsHistory|fronttest.CanRead) {
			continue
		}
		for _, named := range []string{"ops", "@bob"} {
			withNight(t, iface.Name+"/"+named, pushstate.Working, func(n *night) {
				n.turnPushOn("alice")
				n.ApplyAsUser("bob", fsm.Post{To: "alice", Text: "good night"})
				var alice *fronttest.Client
				if iface.HasAbilities(fronttest.StaysOpen) {
					alice = n.Open(iface, n.MustDial(), named)
				}
				place, call := n.callAlice(named)
				n.tap("alice", place)
				want := `alice.*is coming`
				if named == "ops" {
					n.tap("dave", place)
					want += `.*dave.*is coming`
				}
				if alice == nil {
					alice = n.Open(iface, n.MustDial(), named)
				} else if !follows {
					alice.Do(fronttest.CanRead, "")
				}
				n.Wait(confirmTime)
				alice.AssertShown(want)
				if !follows {
					return
				}
				n.CommitReadPositions("ops")
				n.Cluster.N1.View(func(st *fsm.State) {
					if read := st.Rooms().ReadAt(room.Participant{Place: place, Who: testkey.ID("alice")}); !call.After(read) {
						n.Errorf("alice has read up to %v, and the call is %v", read, call)
					}
				})
			})
		}
	}
}

func TestTapIsInExport(t *testing.T) {
	withNight(t, "export", pushstate.Working, func(n *night) {
		n.turnPushOn("alice")
		place, _ := n.callAlice("ops")
		n.tap("alice", place)
		n.RunCommand("export").AssertShown(`"text":"is coming","emote":true`)
	})
}

// alice taps, walks to her terminal and presses a key. She must still find the conversation.
func TestTapLeavesCallInUnreadCountOfTerminal(t *testing.T) {
	const altA = "\x1ba"
	withNight(t, "terminal", pushstate.Working, func(n *night) {
		n.turnPushOn("alice")
		alice := n.enter("terminal")
		place, _ := n.callAlice("@bob")
		n.tap("alice", place)
		n.Wait(confirmTime)
		n.CommitReadPositions("ops")
		n.RunCommand("mentions").AssertShown("wake up")
		alice.AssertShown(`alice is coming`)
		alice.Input("\x0c")
		n.Wait(confirmTime)
		alice.Input(altA)
		n.WaitIdle()
		alice.Do(fronttest.CanPost, "here I am")
		n.AssertEqual("her answer", n.TextsPostedByAlice("ops"), []string(nil))
		n.RunCommand("tail @bob").AssertShown("here I am")
	})
}
