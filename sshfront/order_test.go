package sshfront

import (
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
)

// An operator's renaming holds. Spam goes at once, and leaves no line to newcomers.
func TestOrderInARoom(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	alice, troll := h.inOps("alice"), h.inOps("sh1thead")
	w.n1.View(func(st *fsm.State) {
		if from := st.Origins().Of(h.owner("sh1thead")).Addresses(); len(from) != 1 || from[0] != "127.0.0.1" {
			t.Errorf("the user comes from %q", from)
		}
	})
	to := lease.Nick{Display: "guest7", Key: "guest7", Skeletons: [2]string{"guest7", "guest7"}}
	w.ok(w.n1.inc, fsm.RenameName{Key: "sh1thead", To: to})
	troll.sees("An operator has renamed you: you are guest7 now.")
	troll.types("/nick sh1thead\r")
	troll.sees("The operators of this server refuse the name sh1thead. Choose another one.")
	for _, text := range []string{"buy pills", "cheap pills", "last pills"} {
		troll.types(text + "\r")
		alice.sees("guest7  " + text)
	}
	alice.types("/delete guest7 all\r")
	troll.sees("--  alice deleted 3 messages of guest7")
	bob := h.inOps("bob")
	alice.types("welcome\r")
	if s := bob.sees("alice  welcome"); strings.Contains(s, "pills") || strings.Contains(s, "(deleted)") {
		t.Errorf("bob saw\n%s", s)
	}

	alice.types("/registered\r")
	bob.sees("--  alice limited #ops to registered users")
	bob.types("hello\r")
	bob.sees("That room is for registered users. To become one, type /register.")
	bob.sees("back in")
	bob.types("\x03/register\r")
	bob.sees("bob is registered.")
	bob.types("hello again\r")
	alice.sees("bob  hello again")

	w.set(setting.Registered, 1)
	carol := h.come("carol", "carol", true)
	carol.sees("Only users with a registered name can log in now.")
	bob = h.arrive("bob")
	bob.sees("#ops bob> ")
}
