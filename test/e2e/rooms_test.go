package e2e

import "testing"

// TestUsersManageRooms tests a private room, an invitation, a kick and a ban with OpenSSH on two
// nodes.
func TestUsersManageRooms(t *testing.T) {
	d := startDemo(t)
	olga, pete := d.logIn(t, "olga", "n1"), d.logIn(t, "pete", "n2")
	olga.sendLine("/join #vault")
	olga.waitForPrompt("#vault olga>")
	olga.sendLine("/topic where the keys are kept")
	olga.waitFor("olga set the topic: where the keys are kept", waitTimeout)
	olga.sendLine("/private")
	olga.waitFor("olga made #vault private", waitTimeout)
	olga.sendLine("/msg pete it is ours alone now")
	pete.waitFor("it is ours alone now", waitTimeout) // The message proves that pete's node has applied the change.
	pete.sendLine("/rooms")
	pete.waitFor("ROOM", waitTimeout)
	pete.waitForPrompt("#lobby pete>")
	if pete.screenContains("#vault") {
		t.Errorf("pete is told of a private room:\n%s", pete.screenText())
	}
	pete.sendLine("/join #vault")
	pete.waitFor("That room is private. A moderator of the room can /invite you.", waitTimeout)
	olga.sendLine("/invite pete")
	pete.waitFor("olga invites you to #vault: /join #vault", waitTimeout)
	pete.sendLine("/join #vault")
	pete.waitFor("Topic: where the keys are kept (olga)", waitTimeout)
	pete.sendLine("between us")
	olga.waitForMessage("pete", "between us", waitTimeout)
	pete.typeKeys("not for everybody")
	pete.waitFor("#vault pete> not for everybody", waitTimeout)
	olga.sendLine("/ban pete 2d enough")
	pete.waitFor("You were banned from #vault by olga for 2 d: enough", waitTimeout)
	pete.sendLine("")
	pete.waitFor("Not sent, because you were moved to #lobby.", waitTimeout)
	pete.sendLine("/join #vault")
	pete.waitFor("You are banned from #vault by olga for 2 d more: enough.", waitTimeout)
	olga.sendLine("/unban pete")
	pete.waitFor("You can join #vault again", waitTimeout)
}
