package e2e

import "testing"

// TestUsersManageRooms tests a private room, an invitation, a kick and a ban with OpenSSH on two
// nodes.
func TestUsersManageRooms(t *testing.T) {
	d := startDemo(t)
	olga, pete := d.person(t, "olga", "n1"), d.person(t, "pete", "n2")
	olga.say("/join #vault")
	olga.waitForPrompt("#vault olga>")
	olga.say("/topic where the keys are kept")
	olga.waitFor("olga set the topic: where the keys are kept", waitMax)
	olga.say("/private")
	olga.waitFor("olga made #vault private", waitMax)
	olga.say("/msg pete it is ours alone now")
	pete.waitFor("it is ours alone now", waitMax) // so his node has applied the change
	pete.say("/rooms")
	pete.waitFor("ROOM", waitMax)
	pete.waitForPrompt("#lobby pete>")
	if pete.sees("#vault") {
		t.Errorf("pete is told of a private room:\n%s", pete.text())
	}
	pete.say("/join #vault")
	pete.waitFor("That room is private. An operator of the room can /invite you.", waitMax)
	olga.say("/invite pete")
	pete.waitFor("olga invites you to #vault: /join #vault", waitMax)
	pete.say("/join #vault")
	pete.waitFor("#vault is about: where the keys are kept (olga)", waitMax)
	pete.say("between us")
	olga.hears("pete", "between us", waitMax)
	pete.press("not for everybody")
	pete.waitFor("#vault pete> not for everybody", waitMax)
	olga.say("/ban pete 2d enough")
	pete.waitFor("You were banned from #vault by olga for 2 d: enough", waitMax)
	pete.waitFor("What you typed for #vault was not sent. To get it back, press Up.", waitMax)
	pete.waitForPrompt("#lobby pete>")
	pete.say("/join #vault")
	pete.waitFor("You are banned from #vault by olga for 2 d more: enough.", waitMax)
	olga.say("/unban pete")
	pete.waitFor("You can join #vault again", waitMax)
}
