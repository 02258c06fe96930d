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
