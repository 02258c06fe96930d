package e2e

import (
	"testing"

	"moniker/test/support/rig"
)

func TestDraftOutlivesKilledClient(t *testing.T) {
	d := sharedDemo(t)
	greta := d.logIn(t, "greta", "n1")
	greta.typeKeys("half a li")
	greta.waitForPrompt("#lobby greta> half a li")
	greta.Kill()
	greta.waitForExit()
	rig.Eventually(t, waitTimeout, "her name is in grace", func() bool {
		return runAdminJSON[nickJSON](t, d, "nick", "show", "greta").State == "grace"
	})
	greta = d.openTerminal(t, "greta", "greta", "n2")
	greta.waitForPrompt("#lobby greta> half a li")
	greta.assertShown("What you had typed for #lobby when your connection was lost is in your prompt.")
	greta.typeKeys("\x1b[F") // Press End first, because text typed straight away would not be appended to the restored draft.
	greta.typeKeys("ne\r")
	greta.waitForFirstPost("half a line", greta.showsMessage("greta", "half a line"))
	greta.waitForPrompt("#lobby greta>")
}

func TestAltAKeySwitchesToUnreadRoomAndRestoresItsDraft(t *testing.T) {
	d := sharedDemo(t)
	hedda := d.logIn(t, "hedda", "n1")
	hedda.sendLine("/join #drafts")
	hedda.waitForPrompt("#drafts hedda>")
	ilka := newTerminal(t, "ilka", d.env, program, "chat", "-F", d.keylessConfig(t), "-i", d.keyPath(t, "ilka"), "ilka@n2")
	ilka.waitForPrompt("#lobby ilka>")
	ilka.sendLine("/join #drafts")
	ilka.waitForPrompt("#drafts ilka>")
	for _, p := range [][2]*terminal{{ilka, hedda}, {hedda, ilka}} {
		reader, writer := p[0], p[1]
		reader.typeKeys("for the room\x1b1")
		reader.waitForPrompt("#lobby " + reader.name + ">")
		writer.typeKeys("\x05\x15news\r")
		reader.waitFor("Alt-A: next unread", waitTimeout)
		reader.typeKeys("\x1ba")
		reader.waitForPrompt("#drafts " + reader.name + "> for the room")
	}
}
