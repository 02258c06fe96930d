package host_test

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
)

func TestGuestHasANameUntilTheyLeave(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.Guests, 1)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")
	carol := h.Guest("carol")
	carol.Sees("Welcome, carol. You are a guest: the name is yours until you leave. With a key")
	carol.Sees("it would stay yours: ssh-keygen -t ed25519")
	carol.Sees("Here: alice, carol (guest).")
	carol.Sees("#lobby carol> ")
	alice.Sees("carol joined")
	alice.Types("/names\r")
	alice.Sees("#lobby, 2: alice, carol (guest)")
	alice.Types("/whois carol\r")
	alice.Sees("key     none: a guest")
	carol.Types("hello\r")
	alice.Sees("carol  hello")
	carol.Types("/register\r")
	carol.Sees("You are a guest: the name is yours until you leave.")
	carol.Types("/key add\r")
	carol.Sees("You are a guest and have no key. To create one: ssh-keygen -t ed25519")
	if who := w.State("carol").Owner; !who.Guest() {
		t.Errorf("carol is %s's", who)
	}
	carol.Types("\x04")
	carol.Sees("Bye. carol is free now.")
	carol.Ends()
	alice.Sees("carol left")
	if n := w.State("carol"); n.State != lease.Free {
		t.Errorf("carol is %+v", n)
	}
	again := h.Guest("carol")
	again.Sees("Welcome, carol. You are a guest")
	w.N1.View(func(st *fsm.State) {
		if all := st.People().Guests(); len(all) != 1 {
			t.Errorf("remembered are %v", all)
		}
	})
	if err := w.CheckState(); err != nil {
		t.Error(err)
	}
}

// Clients offer their keys first, so a user with a key never becomes a guest.
func TestUserWithAKeyIsNoGuest(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.Guests, 1)
	h := fronttest.StartServer(t, w.N1, nil)
	c, err := ssh.Dial("tcp", h.Addr, testkey.ClientConfig("alice", ssh.PublicKeys(testkey.Of("alice")), ssh.KeyboardInteractive(
		func(string, string, []string, []bool) ([]string, error) { return nil, nil })))
	h.Must(err)
	t.Cleanup(func() { c.Close() })
	h.Open(c, true, 80, 24).Sees("if you /register")
	if got := w.State("alice").Owner; got != testkey.ID("alice") {
		t.Errorf("alice is %s's", got)
	}
	none := testkey.ClientConfig("bob") // whom the method "none" would let in
	if c, err := ssh.Dial("tcp", h.Addr, none); err == nil {
		c.Close()
		t.Error("somebody got in who asked for nothing")
	}
}

func TestGuestDoesNotGetANameThatIsTaken(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.Guests, 1)
	h := fronttest.StartServer(t, w.N1, nil)
	h.InLobby("alice")
	guest := h.Guest("alice")
	s := guest.Sees("Another name [alice2]: ")
	if !strings.Contains(s, "alice belongs to another key, and its owner is here.") || strings.Contains(s, "your key") || strings.Contains(s, "/key add") {
		t.Errorf("a guest is told %s", s)
	}
	guest.Types("K7QM 2XWD 9FHT\r")
	guest.Sees("You have no key that the code could add.")
	guest.Types("alice2\r")
	guest.Sees("#lobby alice2> ")
	if err := w.CheckState(); err != nil {
		t.Error(err)
	}
}

func TestGuestsAreLimited(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.Guests, 1)
	w.Set(setting.LimitGuests, 1)
	h := fronttest.StartServer(t, w.N1, nil)
	h.Guest("carol").Sees("#lobby carol> ")
	h.Guest("dave").Sees("There are too many guests now.")
	if err := w.CheckState(); err != nil {
		t.Error(err)
	}
}

// TestNewcomerForWhomThereIsNoRoomIsNotAskedForAnotherName fills the cluster. A user who is known
// can still log in.
func TestNewcomerForWhomThereIsNoRoomIsNotAskedForAnotherName(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.LimitPeople, 10)
	h := fronttest.StartServer(t, w.N1, nil)
	for i := range 10 {
		h.InLobby(fmt.Sprint("user", i))
	}
	late := h.Arrive("late")
	if s := late.Sees("Its operators can raise the limit."); strings.Contains(s, "Another name") {
		t.Errorf("a newcomer is told %s", s)
	}
	if exit := late.Ends(); exit == 0 {
		t.Error("the session ended with exit status 0")
	}
	h.InLobby("user1")
	if err := w.CheckState(); err != nil {
		t.Error(err)
	}
}

// Nothing is kept of a guest who has left, so /reply would reach the author of an older
// message.
func TestReplyToAGuestWhoHasLeftIsNotSent(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	w.Set(setting.Guests, 1)
	alice, bob := h.InLobby("alice"), h.InLobby("bob")
	bob.Types("/msg alice from bob\r")
	alice.Sees("[bob]  from bob")
	gus := h.Guest("gus")
	gus.Sees("#lobby gus> ")
	gus.Types("/msg alice from gus\r")
	alice.Sees("[gus]  from gus")
	gus.Types("/quit\r")
	gus.Ends()
	alice.Types("/reply for gus alone\r")
	alice.Sees("You cannot reply to gus, who no longer has a name.")
	bob.Types("/msg alice again\r")
	alice.Sees("[bob]  again")
	alice.Types("\x15/reply for bob\r")
	bob.Sees("[alice]  for bob")
	bob.SawNot("for gus")
}
