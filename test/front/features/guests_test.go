package features

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func TestGuestNickIsReleasedOnLogout(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.Guests, 1)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	carol := h.LogInGuest("carol")
	carol.WaitForText("You are a guest: the nickname is yours until you leave. To keep one, log in")
	carol.WaitForText("To create a key: ssh-keygen -t ed25519")
	carol.WaitForText("Here: alice, carol (guest).")
	carol.WaitForText("#lobby carol> ")
	alice.WaitForText("carol joined")
	alice.Type("/names\r")
	alice.WaitForText("#lobby, 2: alice, carol (guest)")
	alice.Type("/whois carol\r")
	alice.WaitForText("key     none: a guest")
	carol.Type("hello\r")
	alice.WaitForText("carol  hello")
	carol.Type("/register\r")
	carol.WaitForText("You are a guest: the nickname is yours until you leave.")
	carol.Type("/key add\r")
	carol.WaitForText("You are a guest and have no key. To create one: ssh-keygen -t ed25519")
	if who := w.NickStatus("carol").Owner; !who.Guest() {
		t.Errorf("carol is %s's", who)
	}
	carol.Type("\x04")
	carol.WaitForText("Bye. carol is free now.")
	carol.WaitExit()
	alice.WaitForText("carol left")
	if n := w.NickStatus("carol"); n.State != lease.Free {
		t.Errorf("carol is %+v", n)
	}
	again := h.LogInGuest("carol")
	again.WaitForText("You are a guest")
	w.N1.View(func(st *fsm.State) {
		if all := st.Users().Guests(); len(all) != 1 {
			t.Errorf("remembered are %v", all)
		}
	})
	if err := w.CheckState(); err != nil {
		t.Error(err)
	}
}

// Clients offer their keys first, so a user with a key never becomes a guest.
func TestUserWithKeyIsNotTreatedAsGuest(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.Guests, 1)
	h := fronttest.StartServer(t, w.N1, nil)
	c := h.DialWithConfig(testkey.ClientConfig("alice", ssh.PublicKeys(testkey.Signer("alice")), ssh.KeyboardInteractive(
		func(string, string, []string, []bool) ([]string, error) { return nil, nil })))
	h.OpenShell(c, true, 80, 24).WaitForText("/register keeps your nickname")
	if got := w.NickStatus("alice").Owner; got != testkey.ID("alice") {
		t.Errorf("alice is %s's", got)
	}
	none := testkey.ClientConfig("bob") // offers only the authentication method "none"
	if c, err := ssh.Dial("tcp", h.Addr, none); err == nil {
		c.Close()
		t.Error("somebody got in who asked for nothing")
	}
}

func TestGuestCannotClaimOwnedNick(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.Guests, 1)
	h := fronttest.StartServer(t, w.N1, nil)
	h.LogInToLobby("alice")
	guest := h.LogInGuest("alice")
	s := guest.WaitForText("Another nickname [alice2]: ")
	if !strings.Contains(s, "alice belongs to another key, and its owner is connected.") || strings.Contains(s, "your key") || strings.Contains(s, "/key add") {
		t.Errorf("a guest is told %s", s)
	}
	guest.Type("K7QM 2XWD 9FHT\r")
	guest.WaitForText("You have no key that the code could add.")
	guest.Type("alice2\r")
	guest.WaitForText("#lobby alice2> ")
	if err := w.CheckState(); err != nil {
		t.Error(err)
	}
}

func TestGuestLimitIsEnforced(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.Guests, 1)
	w.Set(setting.LimitGuests, 1)
	h := fronttest.StartServer(t, w.N1, nil)
	h.LogInGuest("carol").WaitForText("#lobby carol> ")
	h.LogInGuest("dave").WaitForText("There are too many guests now.")
	if err := w.CheckState(); err != nil {
		t.Error(err)
	}
}

// The cluster is at its user limit. A new user is rejected without being asked for another nickname, and a known user
// can still log in.
func TestFullClusterRejectsNewUserInsteadOfAskingForAnotherNick(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.LimitPeople, 10)
	h := fronttest.StartServer(t, w.N1, nil)
	for i := range 10 {
		h.LogInToLobby(fmt.Sprint("user", i))
	}
	late := h.LogIn("late")
	if s := late.WaitForText("Its operators can raise the\r\nlimit."); strings.Contains(s, "Another nickname") {
		t.Errorf("a newcomer is told %s", s)
	}
	if exit := late.WaitExit(); exit == 0 {
		t.Error("the session ended with exit status 0")
	}
	h.LogInToLobby("user1")
	if err := w.CheckState(); err != nil {
		t.Error(err)
	}
}

// The state retains nothing about a guest who has left. A /reply to that guest must not go to the author of an older
// message instead.
func TestReplyToDepartedGuestIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		w.Set(setting.Guests, 1)
		alice, bob := h.LogInToLobby("alice"), h.LogInToLobby("bob")
		bob.Type("/msg alice from bob\r")
		alice.WaitForText("[bob]  from bob")
		gus := h.LogInGuest("gus")
		gus.WaitForText("#lobby gus> ")
		gus.Type("/msg alice from gus\r")
		alice.WaitForText("[gus]  from gus")
		gus.Type("/quit\r")
		gus.WaitExit()
		alice.Type("/reply for gus alone\r")
		alice.WaitForText("You cannot reply to gus, who no longer has a nickname.")
		bob.Type("/msg alice again\r")
		alice.WaitForText("[bob]  again")
		alice.Type("\x15/reply for bob\r")
		bob.WaitForText("[alice]  for bob")
		bob.AssertNotShown("for gus")
	})
}
