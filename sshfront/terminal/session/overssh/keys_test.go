package overssh

import (
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/sshfront"
	"moniker/sshfront/chat/fanout"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// requestPairingCode runs /key add and returns the code that it shows.
func requestPairingCode(p *fronttest.User) string {
	p.T.Helper()
	codes := regexp.MustCompile(`(?:[0-9A-Z]{4} ){2}[0-9A-Z]{4}`)
	before := len(codes.FindAllString(p.Out.String(), -1))
	p.Type("/key add\r")
	s, ok := p.Out.Await(func(s string) bool { return len(codes.FindAllString(s, -1)) > before })
	if !ok {
		p.T.Fatalf("no code in %s", s)
	}
	return codes.FindAllString(s, -1)[before]
}

func TestPairingCodeAddsKeyOfNewDevice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h1, h2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
		alice := h1.LogInToLobby("alice")
		phone := h2.LogInWithKey("alice", "phone", true)
		phone.WaitForText("If alice is you, type /key add on your other device and enter the code here.")
		phone.Type(strings.ToLower(requestPairingCode(alice)) + "\r")
		phone.WaitForText("This key now logs in as alice")
		phone.WaitForText("Welcome back, alice.")
		phone.WaitForText("#lobby alice> ")
		short := string(testkey.ID("phone")[:15])
		alice.WaitForText(short + " was added to your account.")
		phone.Type("it is me\r")
		alice.WaitForText("alice  it is me")
		// The next login with the new key needs no code.
		again := h1.LogInWithKey("alice", "phone", true)
		again.WaitForText("You have 2 other terminals.")
		// Alice removes the key. Both of its sessions end, and it can no longer log in.
		alice.Type("/key remove " + short + "\r")
		alice.WaitForText("This key can no longer log in, and its sessions are closed:")
		for _, p := range []*fronttest.User{phone, again} {
			p.WaitForText("Your key was removed.")
			if got := p.WaitExit(); got != 1 {
				t.Errorf("exit status %d", got)
			}
		}
		phone = h2.LogInWithKey("alice", "phone", true)
		phone.WaitForText("This key was removed, and cannot log in any more.")
		phone.WaitForText("Code: ")
		phone.Type("phone\r")
		phone.WaitForText("Only a code is accepted here.")
		phone.Type(strings.ReplaceAll(requestPairingCode(alice), " ", "") + "\r")
		phone.WaitForText("#lobby alice> ")
		if got, want := h1.Owner("alice"), testkey.ID("alice"); got != want {
			t.Errorf("alice is %s's", got)
		}
		p := h2.LogInWithKey("alice", "phone", false)
		p.Type("/quit\n")
		if got := p.WaitExit(); got != 0 {
			t.Errorf("exit status %d", got)
		}
	})
}

// When a logged-in session redeems a code, it switches to the other user's identity. All other sessions with the same
// key switch too.
func TestSessionsSwitchIdentityWhenKeyChangesOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h1, h2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
		alice := h1.LogInToLobby("alice")
		one, two := h1.LogInWithKey("stray", "phone", true), h2.LogInWithKey("stray", "phone", true)
		one.WaitForText("#lobby stray> ")
		two.WaitForText("#lobby stray> ")
		one.Type("/join #strays\r")
		one.WaitForText("#strays stray> ")
		one.Type("/key " + requestPairingCode(alice) + "\r")
		one.WaitForText("#lobby alice> ")
		two.WaitForText("#lobby alice> ")
		alice.WaitForText("stray left")
		two.Type("both of us\r")
		one.WaitForText("alice  both of us")
		alice.WaitForText("alice  both of us")
		if n := w.NickStatus("stray"); n.State != lease.Free {
			t.Errorf("stray is %+v", n)
		}
		w.N1.View(func(st *fsm.State) {
			if got := len(st.Lease().SessionsOf(testkey.ID("alice"))); got != 3 {
				t.Errorf("she has %d sessions", got)
			}
			if _, exists := st.Rooms().Room("#strays"); exists {
				t.Error("the room of nobody is there")
			}
		})
		if err := w.CheckState(); err != nil {
			t.Error(err)
		}
	})
}

func TestPairingCodeTypedInRoomIsNotPosted(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.LogIn("alice"), h.LogIn("bob")
	bob.WaitForText("#lobby bob> ")
	requestPairingCode(bob) // While a /key add code is valid, the next line could be a mistyped copy of that code.
	alice.Type("K7QM 2XWD 9FHT\r")
	alice.WaitForText("That looks like a code of /key add. To use it: /key K7QM 2XWD 9FHT")
	alice.WaitForText("What you typed is back in your\r\nprompt.")
	alice.WaitForText("#lobby alice> K7QM 2XWD 9FHT")
	alice.Type("/key K7QM 2XWD 9FHT\r")
	alice.WaitForText("This code is not valid")
	alice.WaitForText("#lobby alice> K7QM 2XWD 9FHT")
	alice.Type("\x15it was mine\r")
	bob.WaitForText("alice  it was mine")
	if s := bob.Out.String(); strings.Contains(s, "K7QM") {
		t.Errorf("bob reads %s", s)
	}
}

func TestPairingCodesAreRateLimitedAndSingleUse(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	alice := h.LogInToLobby("alice")
	code := requestPairingCode(alice)
	m := h.LogInWithKey("alice", "mallory", true)
	m.WaitForText("Another nickname [alice2]: ")
	for _, guess := range []string{"AAAA BBBB 0001", "aaaa-bbbb-0002"} {
		m.Out.Clear()
		m.Type(guess + "\r")
		m.WaitForText("This code is not valid. It is mistyped, already used, or older than 10 min.")
	}
	m.Type("mallory\r")
	m.WaitForText("#lobby mallory> ")
	m.Type("/key AAAABBBB0003\r")
	fakecluster.WaitUntil(t, "three wrong codes are counted", func() bool { return h.Srv.Counts().CodesWrong == 3 })
	m.Type("/key " + code + "\r")
	m.WaitForText("Too many codes were tried. The next can be tried in ")
	again := h.LogInWithKey("alice", "mallory", true)
	again.WaitForText("Another nickname [")
	again.Type(code + "\r")
	again.WaitForText("Too many codes were tried.") // Reconnecting does not reset the limit.
	if h.Owner("alice") != testkey.ID("alice") || h.Owner("mallory") != testkey.ID("mallory") {
		t.Error("they are one")
	}
	// A code can be redeemed only once.
	phone := h.LogInWithKey("alice", "phone", true)
	phone.WaitForText("Another nickname [")
	phone.Type(code + "\r")
	phone.WaitForText("#lobby alice> ")
	phone.Type("/key " + code + "\r")
	phone.WaitForText("This code is not valid")
	last := requestPairingCode(alice)
	phone.Type("/key " + last + "\r")
	phone.WaitForText("This key is already yours. The code is still valid, for another device.")
}

// A key changes its owner while a login is in flight. The state machine refuses the claim, and the node then looks up
// the owner again.
func TestLoginRetriesWhenKeyChangesOwnerInFlight(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.LogInToLobby("alice")
	w.PauseCommits()
	phone := h.LogInWithKey("stray", "phone", true)
	fakecluster.WaitUntil(t, "its Attach is under way", func() bool { return w.PendingProposals() == 1 })
	var tok id.Token
	her := id.Session{}
	w.N1.View(func(st *fsm.State) {
		n := st.Lease().Nick("alice")
		tok, her = n.Token, n.Live[0]
	})
	w.MustApply(w.N1.Inc, fsm.OpenCode{Session: her, Token: tok, Proof: keyring.Proof{1}})
	w.MustApply(w.N2.Inc, fsm.AddKey{Key: testkey.ID("phone").First(), Proof: keyring.Proof{1}})
	w.ResumeCommits()
	phone.WaitForText("This key now logs in as alice")
	phone.WaitForText("#lobby alice> ")
}

// Every key of an operator grants operator rights until the key is removed.
func TestOperatorMayUseAnyOfTheirKeys(t *testing.T) {
	w := fakecluster.New(t)
	running := make(chan struct{})
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Admin = fronttest.BlockingAdmin(running) })
	alice := h.LogInToLobby("alice")
	w.MustApply(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("alice")})
	phone := h.LogInWithKey("alice", "phone", true)
	phone.WaitForText("Another nickname [")
	phone.Type(requestPairingCode(alice) + "\r")
	phone.WaitForText("#lobby alice> ")
	p := h.NewSession(h.Dial("x", "phone"))
	h.Must(p.Session.Start("admin watch"))
	<-running
	alice.Type("/key remove " + string(testkey.ID("phone")) + "\r")
	expectKeyRemovedExit(p)
	p = h.NewSession(h.Dial("x", "phone"))
	h.Must(p.Session.Start("admin watch"))
	expectKeyRemovedExit(p)
}

// The key is removed after the command has started but before it begins to watch the feed.
func TestCommandEndsIfKeyIsRemovedBeforeFeedWatchStarts(t *testing.T) {
	w := fakecluster.New(t)
	running, late := make(chan struct{}), make(chan struct{})
	node := &delayedWatchNode{Node: w.N1, begin: late}
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Admin, c.Cluster = fronttest.BlockingAdmin(running), node })
	alice := h.LogInToLobby("alice")
	w.MustApply(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("alice")})
	phone := h.LogInWithKey("alice", "phone", true)
	phone.WaitForText("Another nickname [")
	phone.Type(requestPairingCode(alice) + "\r")
	phone.WaitForText("#lobby alice> ")
	node.held.Store(true)
	p := h.NewSession(h.Dial("x", "phone"))
	h.Must(p.Session.Start("admin watch"))
	<-running
	alice.Type("/key remove " + string(testkey.ID("phone")) + "\r")
	alice.WaitForText("This key can no longer log in")
	close(late)
	expectKeyRemovedExit(p)
}

// expectKeyRemovedExit waits for a command to exit and checks that it failed because its key was removed.
func expectKeyRemovedExit(p *fronttest.User) {
	p.T.Helper()
	if got := p.WaitExit(); got != 1 || !strings.Contains(p.Err.String(), "moniker: this key was removed, and cannot log in any more.") {
		p.T.Errorf("exit status %d, %s", got, p.Err.String())
	}
}

// delayedWatchNode is a node whose Feed.Watch can be blocked by the test.
type delayedWatchNode struct {
	*fakecluster.Node
	held  atomic.Bool
	begin chan struct{}
}

func (n *delayedWatchNode) Feed() fanout.Feed { return delayedWatchFeed{n.Node.Feed(), n} }

type delayedWatchFeed struct {
	fanout.Feed
	node *delayedWatchNode
}

func (f delayedWatchFeed) Watch(wake func()) (stop func()) {
	if f.node.held.Load() {
		<-f.node.begin
	}
	return f.Feed.Watch(wake)
}

// An operator adds the key with which a user is connected, and removes the lost one.
func TestOperatorCanReplaceLostKey(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	alice.Type("/join #ops\r")
	alice.WaitForText("#ops alice> ")
	back := h.LogInWithKey("alice2", "phone", true)
	back.WaitForText("#lobby alice2> ")
	w.MustApply(w.N1.Inc, fsm.AssignKey{Who: testkey.ID("alice"), Key: testkey.ID("phone").First()})
	back.WaitForText("This key now logs in as alice.")
	alice.WaitForText("An operator has added " + string(testkey.ID("phone")[:15]) + " to your keys.")
	back.WaitForText("#ops alice> ")
	w.MustApply(w.N1.Inc, fsm.RevokeKey{Who: testkey.ID("alice"), Key: testkey.ID("alice").First()})
	back.WaitForText("An operator has removed " + string(testkey.ID("alice")[:15]) + " from your keys.")
	alice.WaitForText("Your key was removed. This session has ended.")
}

func TestMistypedPairingCodeIsNotPublished(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const warning = "That looks like a mistyped code"
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		alice := h.LogInToLobby("alice")
		h.LogInToLobby("bart1simpson") // No code is valid yet.
		code := requestPairingCode(alice)
		owner := h.LogInToLobby("bart1simpson")

		phone := h.LogInWithKey("41ZG6J7VZ8A", "phone", true)
		phone.WaitForText(warning)
		for _, typed := range []string{"41zg6j7vz8abx", "41ZG-6J7V-Z8A"} {
			phone.Out.Clear()
			phone.Type(typed + "\r")
			phone.WaitForText(warning)
		}
		for _, typed := range []string{"/nick 41ZG6J7VZ8A", "41ZG 6J7V Z8A"} {
			owner.Out.Clear()
			owner.Type(typed + "\r")
			owner.WaitForText(warning)
		}
		phone.Type(code + "\r")
		phone.WaitForText("#lobby alice> ")
		if s := alice.WaitForText("was added to your account."); strings.Contains(strings.ToUpper(s), "41ZG") {
			t.Errorf("alice reads %s", s)
		}
	})
}

func TestNicknameThatResemblesPairingCodeCanBeConfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
		requestPairingCode(h.LogInToLobby("alice"))
		bart := h.LogIn("bart1simpson")
		bart.WaitForText("mistyped code")
		bart.Type("bart1simpson\r")
		bart.WaitForText("#lobby bart1simpson> ")
		bart.Out.Clear()
		bart.Type("/nick bart2simpson\r")
		bart.WaitForText("mistyped code")
		bart.Type("/nick bart2simpson\r")
		bart.WaitForText("#lobby bart2simpson> ")
	})
}
