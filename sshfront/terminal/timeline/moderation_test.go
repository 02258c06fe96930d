package timeline_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

// A user cannot undo a forced rename. Spam is deleted in bulk and leaves no trace for later arrivals. A room or the
// whole server can be limited to registered users.
func TestOperatorCanRenameUserDeleteSpamAndRequireRegistration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		alice, troll := h.LogInToOps("alice"), h.LogInToOps("sh1thead")
		owner := h.Owner("sh1thead")
		w.N1.View(func(st *fsm.State) {
			if from := st.Origins().OfUser(owner).Addresses(); len(from) != 1 || from[0] != "127.0.0.1" {
				t.Errorf("the user comes from %q", from)
			}
		})
		to := lease.Nick{Display: "guest7", Key: "guest7", Skeletons: [2]string{"guest7", "guest7"}}
		w.MustApply(w.N1.Inc, fsm.RenameNick{Key: "sh1thead", To: to})
		troll.WaitForText("An operator has renamed you: you are guest7 now.")
		troll.WaitForText("#ops guest7> ")
		troll.Type("/nick sh1thead\r")
		troll.WaitForText("The operators of this server refuse the nickname sh1thead. Choose another one.")
		for _, text := range []string{"buy pills", "cheap pills", "last pills"} {
			troll.Type(text + "\r")
			alice.WaitForText("guest7  " + text)
		}
		alice.Type("/delete guest7 all\r")
		alice.WaitForText("This permanently deletes 3 messages of guest7")
		alice.Type("/delete guest7 all\r")
		troll.WaitForText("--  alice deleted 3 messages of guest7")
		bob := h.LogInToOps("bob")
		alice.Type("welcome\r")
		if s := bob.WaitForText("alice  welcome"); strings.Contains(s, "pills") || strings.Contains(s, "(deleted)") {
			t.Errorf("bob saw\n%s", s)
		}

		alice.Type("/registered\r")
		bob.WaitForText("--  alice limited #ops to registered users")
		bob.Type("hello\r")
		bob.WaitForText("That room is for registered users. To become one, type /register.")
		bob.WaitForText("back in")
		bob.Type("\x03/register\r")
		bob.WaitForText("bob is registered.")
		bob.Type("hello again\r")
		alice.WaitForText("bob  hello again")

		w.Set(setting.Registered, 1)
		carol := h.LogInWithKey("carol", "carol", true)
		carol.WaitForText("Only users with a registered nickname can log in now.")
		bob = h.LogIn("bob")
		bob.WaitForText("#ops bob> ")
	})
}
