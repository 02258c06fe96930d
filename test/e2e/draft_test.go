package e2e

import (
	"testing"

	"moniker/test/rig"
)

func TestDraftOutlivesKilledClient(t *testing.T) {
	d := sharedDemo(t)
	greta := d.person(t, "greta", "n1")
	greta.press("half a li")
	greta.waitForPrompt("#lobby greta> half a li")
	greta.Kill()
	greta.gone()
	rig.Eventually(t, waitMax, "her name is in grace", func() bool {
		return ask[nickAnswer](t, d, "nick", "show", "greta").State == "grace"
	})
	greta = d.terminal(t, "greta", "greta", "n2")
	greta.waitForPrompt("#lobby greta> half a li")
	greta.wants("What you had typed for #lobby when your connection was lost is in your prompt.")
	greta.press("\x1b[F") // End: text that is typed at once would not be taken as a part of the draft
	greta.press("ne\r")
	greta.hears("greta", "half a line", waitMax)
	greta.waitForPrompt("#lobby greta>")
}

func TestAltAGoesToUnreadRoomsAndEachKeepsItsDraft(t *testing.T) {
	d := sharedDemo(t)
	hedda := d.person(t, "hedda", "n1")
	hedda.say("/join #drafts")
	hedda.waitForPrompt("#drafts hedda>")
	ilka := newPerson(t, "ilka", d.env, program, "chat", "-F", d.keylessConfig(t), "-i", d.key(t, "ilka"), "ilka@n2")
	ilka.waitForPrompt("#lobby ilka>")
	ilka.say("/join #drafts")
	ilka.waitForPrompt("#drafts ilka>")
	for _, p := range [][2]*terminal{{ilka, hedda}, {hedda, ilka}} {
		reader, writer := p[0], p[1]
		reader.press("for the room\x1b1")
		reader.waitForPrompt("#lobby " + reader.name + ">")
		writer.press("\x05\x15news\r")
		reader.waitFor("Alt-A: next unread", waitMax)
		reader.press("\x1ba")
		reader.waitForPrompt("#drafts " + reader.name + "> for the room")
	}
}
