package session_test

import (
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/sshfront"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/session"
)

// codeOf returns the code that /key add shows to a user.
func codeOf(p *fronttest.User) string {
	p.T.Helper()
	codes := regexp.MustCompile(`(?:[0-9A-Z]{4} ){2}[0-9A-Z]{4}`)
	before := len(codes.FindAllString(p.Out.String(), -1))
	p.Types("/key add\r")
	s, ok := p.Out.Await(func(s string) bool { return len(codes.FindAllString(s, -1)) > before })
	if !ok {
		p.T.Fatalf("no code in %s", s)
	}
	return codes.FindAllString(s, -1)[before]
}

func TestCodeAddsTheKeyOfANewDevice(t *testing.T) {
	w := fakecluster.New(t)
	h1, h2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice := h1.InLobby("alice")
	phone := h2.Come("alice", "phone", true)
	phone.Sees("If alice is you, type the code that /key add shows on your other device.")
	phone.Types(strings.ToLower(codeOf(alice)) + "\r")
	phone.Sees("This key is one of alice's now")
	phone.Sees("You also logged in on n1 at 10:30; both are you.")
	phone.Sees("#lobby alice> ")
	short := string(testkey.ID("phone")[:15])
	alice.Sees(short + " is a key of yours now.")
	phone.Types("it is me\r")
	alice.Sees("alice  it is me")
	// The next time there is nothing to say.
	again := h1.Come("alice", "phone", true)
	again.Sees("You also logged in at 2 other terminals; all are you.")
	// Its owner takes it away: both terminals end, and the key is let in no more.
	alice.Types("/key remove " + short + "\r")
	alice.Sees("This key can no longer log in, and its sessions are closed:")
	for _, p := range []*fronttest.User{phone, again} {
		p.Sees("Your key was removed.")
		if got := p.Ends(); got != 1 {
			t.Errorf("exit status %d", got)
		}
	}
	phone = h2.Come("alice", "phone", true)
	phone.Sees("This key was removed, and cannot log in any more.")
	phone.Sees("Code: ")
	phone.Types("phone\r")
	phone.Sees("Only a code helps here.")
	phone.Types(strings.ReplaceAll(codeOf(alice), " ", "") + "\r")
	phone.Sees("#lobby alice> ")
	if got, want := h1.Owner("alice"), testkey.ID("alice"); got != want {
		t.Errorf("alice is %s's", got)
	}
	p := h2.Come("alice", "phone", false)
	p.Types("/quit\n")
	if got := p.Ends(); got != 0 {
		t.Errorf("exit status %d", got)
	}
}

// A session with a name becomes that of the other user, and so do all sessions of the same
// key.
func TestSessionFollowsTheOwnerOfItsKey(t *testing.T) {
	w := fakecluster.New(t)
	h1, h2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice := h1.InLobby("alice")
	one, two := h1.Come("stray", "phone", true), h2.Come("stray", "phone", true)
	one.Sees("#lobby stray> ")
	two.Sees("#lobby stray> ")
	one.Types("/join #strays\r")
	one.Sees("#strays stray> ")
	one.Types("/key " + codeOf(alice) + "\r")
	one.Sees("#lobby alice> ")
	two.Sees("#lobby alice> ")
	alice.Sees("stray left")
	two.Types("both of us\r")
	one.Sees("alice  both of us")
	alice.Sees("alice  both of us")
	if n := w.State("stray"); n.State != lease.Free {
		t.Errorf("stray is %+v", n)
	}
	w.N1.View(func(st *fsm.State) {
		if got := len(st.Lease().Of(testkey.ID("alice"))); got != 3 {
			t.Errorf("she has %d sessions", got)
		}
		if _, exists := st.Rooms().Room("#strays"); exists {
			t.Error("the room of nobody is there")
		}
	})
	if err := w.CheckState(); err != nil {
		t.Error(err)
	}
}

func TestCodeTypedIntoARoomIsNotSent(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.Arrive("alice"), h.Arrive("bob")
	bob.Sees("#lobby bob> ")
	codeOf(bob) // the line may be this code with a typo
	alice.Types("K7QM 2XWD 9FHT\r")
	alice.Sees("That looks like a code of /key add. To use it: /key K7QM 2XWD 9FHT")
	alice.Sees("What you typed is back in your\r\nprompt.")
	alice.Sees("#lobby alice> K7QM 2XWD 9FHT")
	alice.Types("/key K7QM 2XWD 9FHT\r")
	alice.Sees("This code is not valid")
	alice.Sees("#lobby alice> K7QM 2XWD 9FHT")
	alice.Types("\x15it was mine\r")
	bob.Sees("alice  it was mine")
	if s := bob.Out.String(); strings.Contains(s, "K7QM") {
		t.Errorf("bob reads %s", s)
	}
}

func TestCodesCannotBeGuessed(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	alice := h.InLobby("alice")
	code := codeOf(alice)
	m := h.Come("alice", "mallory", true)
	m.Sees("Another name [alice2]: ")
	for _, guess := range []string{"AAAA BBBB 0001", "aaaa-bbbb-0002"} {
		m.Out.Clear()
		m.Types(guess + "\r")
		m.Sees("This code is not valid. It is mistyped, already used, or older than 10 min.")
	}
	m.Types("mallory\r")
	m.Sees("#lobby mallory> ")
	m.Types("/key AAAABBBB0003\r")
	fakecluster.Until(t, "three wrong codes are counted", func() bool { return h.Srv.Counts().CodesWrong == 3 })
	m.Types("/key " + code + "\r")
	m.Sees("Too many codes were tried. The next can be tried in ")
	again := h.Come("alice", "mallory", true)
	again.Sees("Another name [")
	again.Types(code + "\r")
	again.Sees("Too many codes were tried.") // coming anew does not help
	if h.Owner("alice") != testkey.ID("alice") || h.Owner("mallory") != testkey.ID("mallory") {
		t.Error("they are one")
	}
	// A code that somebody else has used is of no use.
	phone := h.Come("alice", "phone", true)
	phone.Sees("Another name [")
	phone.Types(code + "\r")
	phone.Sees("#lobby alice> ")
	phone.Types("/key " + code + "\r")
	phone.Sees("This code is not valid")
	last := codeOf(alice)
	phone.Types("/key " + last + "\r")
	phone.Sees("This key is already yours. The code is still valid, for another device.")
}

// A node may learn late who owns a key. The refusal of the state machine makes it look again.
func TestNodeThatLearnsLateOfAKeyLooksAgain(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.InLobby("alice")
	w.Hold()
	phone := h.Come("stray", "phone", true)
	fakecluster.Until(t, "its Attach is under way", func() bool { return w.Waiting() == 1 })
	var tok id.Token
	her := id.Session{}
	w.N1.View(func(st *fsm.State) {
		n := st.Lease().Name("alice")
		tok, her = n.Token, n.Live[0]
	})
	w.OK(w.N1.Inc, fsm.OpenCode{Session: her, Token: tok, Proof: keyring.Proof{1}})
	w.OK(w.N2.Inc, fsm.AddKey{Key: testkey.ID("phone").First(), Proof: keyring.Proof{1}})
	w.Release()
	phone.Sees("This key is one of alice's now")
	phone.Sees("#lobby alice> ")
}

// Each key of an operator counts, until it is removed.
func TestOperatorMayUseAnyOfTheirKeys(t *testing.T) {
	w := fakecluster.New(t)
	running := make(chan struct{})
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Admin = fronttest.WaitingAdmin(running) })
	alice := h.InLobby("alice")
	w.OK(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("alice")})
	phone := h.Come("alice", "phone", true)
	phone.Sees("Another name [")
	phone.Types(codeOf(alice) + "\r")
	phone.Sees("#lobby alice> ")
	p := h.Session(h.Dial("x", "phone"))
	h.Must(p.Session.Start("admin watch"))
	<-running
	alice.Types("/key remove " + string(testkey.ID("phone")) + "\r")
	endsWithItsKey(p)
	p = h.Session(h.Dial("x", "phone"))
	h.Must(p.Session.Start("admin watch"))
	endsWithItsKey(p)
}

// The watch may begin after the key was removed.
func TestCommandEndsIfItsKeyWasRemovedBeforeTheWatch(t *testing.T) {
	w := fakecluster.New(t)
	running, late := make(chan struct{}), make(chan struct{})
	node := &lateWatch{Node: w.N1, begin: late}
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Admin, c.Cluster = fronttest.WaitingAdmin(running), node })
	alice := h.InLobby("alice")
	w.OK(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("alice")})
	phone := h.Come("alice", "phone", true)
	phone.Sees("Another name [")
	phone.Types(codeOf(alice) + "\r")
	phone.Sees("#lobby alice> ")
	node.held.Store(true)
	p := h.Session(h.Dial("x", "phone"))
	h.Must(p.Session.Start("admin watch"))
	<-running
	alice.Types("/key remove " + string(testkey.ID("phone")) + "\r")
	alice.Sees("This key can no longer log in")
	close(late)
	endsWithItsKey(p)
}

// endsWithItsKey waits for the end of a command whose key was removed.
func endsWithItsKey(p *fronttest.User) {
	p.T.Helper()
	if got := p.Ends(); got != 1 || !strings.Contains(p.Err.String(), "moniker: this key was removed, and cannot log in any more.") {
		p.T.Errorf("exit status %d, %s", got, p.Err.String())
	}
}

// lateWatch is a node on which Watch waits while the test holds it.
type lateWatch struct {
	*fakecluster.Node
	held  atomic.Bool
	begin chan struct{}
}

func (n *lateWatch) Feed() session.Feed { return lateFeed{n.Node.Feed(), n} }

type lateFeed struct {
	session.Feed
	node *lateWatch
}

func (f lateFeed) Watch(wake func()) (stop func()) {
	if f.node.held.Load() {
		<-f.node.begin
	}
	return f.Feed.Watch(wake)
}

// An operator adds the key with which a user is connected, and removes the lost one.
func TestLostKeyIsReplaced(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")
	alice.Types("/join #ops\r")
	alice.Sees("#ops alice> ")
	back := h.Come("alice2", "phone", true)
	back.Sees("#lobby alice2> ")
	w.OK(w.N1.Inc, fsm.AssignKey{Who: testkey.ID("alice"), Key: testkey.ID("phone").First()})
	back.Sees("This key is one of alice's now, so you are alice.")
	alice.Sees("An operator has added " + string(testkey.ID("phone")[:15]) + " to your keys.")
	back.Sees("#ops alice> ")
	w.OK(w.N1.Inc, fsm.RevokeKey{Who: testkey.ID("alice"), Key: testkey.ID("alice").First()})
	back.Sees("An operator has removed " + string(testkey.ID("alice")[:15]) + " from your keys.")
	alice.Sees("Your key was removed. This session has ended.")
}
