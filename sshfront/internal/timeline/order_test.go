package timeline_test

import (
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
)

// An operator's renaming holds. Spam goes at once, and leaves no line to newcomers.
func TestOrderInARoom(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, troll := h.InOps("alice"), h.InOps("sh1thead")
	owner := h.Owner("sh1thead")
	w.N1.View(func(st *fsm.State) {
		if from := st.Origins().Of(owner).Addresses(); len(from) != 1 || from[0] != "127.0.0.1" {
			t.Errorf("the user comes from %q", from)
		}
	})
	to := lease.Nick{Display: "guest7", Key: "guest7", Skeletons: [2]string{"guest7", "guest7"}}
	w.OK(w.N1.Inc, fsm.RenameName{Key: "sh1thead", To: to})
	troll.Sees("An operator has renamed you: you are guest7 now.")
	troll.Types("/nick sh1thead\r")
	troll.Sees("The operators of this server refuse the name sh1thead. Choose another one.")
	for _, text := range []string{"buy pills", "cheap pills", "last pills"} {
		troll.Types(text + "\r")
		alice.Sees("guest7  " + text)
	}
	alice.Types("/delete guest7 all\r")
	alice.Sees("This deletes 3 messages of guest7")
	alice.Types("/delete guest7 all\r")
	troll.Sees("--  alice deleted 3 messages of guest7")
	bob := h.InOps("bob")
	alice.Types("welcome\r")
	if s := bob.Sees("alice  welcome"); strings.Contains(s, "pills") || strings.Contains(s, "(deleted)") {
		t.Errorf("bob saw\n%s", s)
	}

	alice.Types("/registered\r")
	bob.Sees("--  alice limited #ops to registered users")
	bob.Types("hello\r")
	bob.Sees("That room is for registered users. To become one, type /register.")
	bob.Sees("back in")
	bob.Types("\x03/register\r")
	bob.Sees("bob is registered.")
	bob.Types("hello again\r")
	alice.Sees("bob  hello again")

	w.Set(setting.Registered, 1)
	carol := h.Come("carol", "carol", true)
	carol.Sees("Only users with a registered name can log in now.")
	bob = h.Arrive("bob")
	bob.Sees("#ops bob> ")
}
