package sshfront

import (
	"context"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/sshfront/session"
)

// code returns the code that /key add shows to a user.
func (p *testUser) code() string {
	p.t.Helper()
	codes := regexp.MustCompile(`(?:[0-9A-Z]{4} ){2}[0-9A-Z]{4}`)
	before := len(codes.FindAllString(p.out.String(), -1))
	p.types("/key add\r")
	s, ok := p.out.Await(func(s string) bool { return len(codes.FindAllString(s, -1)) > before })
	if !ok {
		p.t.Fatalf("no code in %s", s)
	}
	return codes.FindAllString(s, -1)[before]
}

func (h *testServer) owner(name string) id.Identity { return h.w.state(name).Owner }

func TestCodeAddsTheKeyOfANewDevice(t *testing.T) {
	w := newWorld(t)
	h1, h2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
	alice := h1.inLobby("alice")
	phone := h2.come("alice", "phone", true)
	phone.sees("If alice is you, type the code that /key add shows on your other device.")
	phone.types(strings.ToLower(alice.code()) + "\r")
	phone.sees("This key is one of alice's now")
	phone.sees("Your other terminal (n1, since 10:30) stays; both are you.")
	phone.sees("#lobby alice> ")
	short := string(idOf("phone")[:15])
	alice.sees(short + " is a key of yours now.")
	phone.types("it is me\r")
	alice.sees("alice  it is me")
	// The next time there is nothing to say.
	again := h1.come("alice", "phone", true)
	again.sees("Your 2 other terminals stay; all are you.")
	// Its owner takes it away: both terminals end, and the key is let in no more.
	alice.types("/key remove " + short + "\r")
	alice.sees("This key can no longer log in, and its sessions are closed:")
	for _, p := range []*testUser{phone, again} {
		p.sees("Your key was removed.")
		if got := p.ends(); got != 1 {
			t.Errorf("exit status %d", got)
		}
	}
	phone = h2.come("alice", "phone", true)
	phone.sees("This key was removed, and cannot log in any more.")
	phone.sees("Code: ")
	phone.types("phone\r")
	phone.sees("Only a code helps here.")
	phone.types(strings.ReplaceAll(alice.code(), " ", "") + "\r")
	phone.sees("#lobby alice> ")
	if got, want := h1.owner("alice"), idOf("alice"); got != want {
		t.Errorf("alice is %s's", got)
	}
	p := h2.come("alice", "phone", false)
	p.types("/quit\n")
	if got := p.ends(); got != 0 {
		t.Errorf("exit status %d", got)
	}
}

// A session with a name becomes that of the other user, and so do all sessions of the same
// key.
func TestSessionFollowsTheOwnerOfItsKey(t *testing.T) {
	w := newWorld(t)
	h1, h2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
	alice := h1.inLobby("alice")
	one, two := h1.come("stray", "phone", true), h2.come("stray", "phone", true)
	one.sees("#lobby stray> ")
	two.sees("#lobby stray> ")
	one.types("/join #strays\r")
	one.sees("#strays stray> ")
	one.types("/key " + alice.code() + "\r")
	one.sees("#lobby alice> ")
	two.sees("#lobby alice> ")
	alice.sees("stray left")
	two.types("both of us\r")
	one.sees("alice  both of us")
	alice.sees("alice  both of us")
	if n := w.state("stray"); n.State != lease.Free {
		t.Errorf("stray is %+v", n)
	}
	w.n1.View(func(st *fsm.State) {
		if got := len(st.Lease().Of(idOf("alice"))); got != 3 {
			t.Errorf("she has %d sessions", got)
		}
		if _, exists := st.Rooms().Room("#strays"); exists {
			t.Error("the room of nobody is there")
		}
	})
	if err := w.n1checks(); err != nil {
		t.Error(err)
	}
}

func TestCodeTypedIntoARoomIsNotSent(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	alice, bob := h.arrive("alice"), h.arrive("bob")
	bob.sees("#lobby bob> ")
	bob.code() // the line may be this code with a typo
	alice.types("K7QM 2XWD 9FHT\r")
	alice.sees("That looks like a code of /key add. To use it: /key K7QM 2XWD 9FHT")
	alice.sees("What you typed is back in your\r\nprompt.")
	alice.sees("#lobby alice> K7QM 2XWD 9FHT")
	alice.types("/key K7QM 2XWD 9FHT\r")
	alice.sees("This code is not valid")
	alice.sees("#lobby alice> K7QM 2XWD 9FHT")
	alice.types("\x15it was mine\r")
	bob.sees("alice  it was mine")
	if s := bob.out.String(); strings.Contains(s, "K7QM") {
		t.Errorf("bob reads %s", s)
	}
}

func (w *world) n1checks() (err error) {
	w.n1.View(func(st *fsm.State) { err = st.Invariants() })
	return err
}

func TestCodesCannotBeGuessed(t *testing.T) {
	h := startServer(t, newWorld(t).n1, nil)
	alice := h.inLobby("alice")
	code := alice.code()
	m := h.come("alice", "mallory", true)
	m.sees("Another name [alice2]: ")
	for _, guess := range []string{"AAAA BBBB 0001", "aaaa-bbbb-0002"} {
		m.out.Clear()
		m.types(guess + "\r")
		m.sees("This code is not valid. It is mistyped, already used, or older than 10 min.")
	}
	m.types("mallory\r")
	m.sees("#lobby mallory> ")
	m.types("/key AAAABBBB0003\r")
	until(t, "three wrong codes are counted", func() bool { return h.srv.Counts().CodesWrong == 3 })
	m.types("/key " + code + "\r")
	m.sees("Too many codes were tried. The next can be tried in ")
	again := h.come("alice", "mallory", true)
	again.sees("Another name [")
	again.types(code + "\r")
	again.sees("Too many codes were tried.") // coming anew does not help
	if h.owner("alice") != idOf("alice") || h.owner("mallory") != idOf("mallory") {
		t.Error("they are one")
	}
	// A code that somebody else has used is of no use.
	phone := h.come("alice", "phone", true)
	phone.sees("Another name [")
	phone.types(code + "\r")
	phone.sees("#lobby alice> ")
	phone.types("/key " + code + "\r")
	phone.sees("This code is not valid")
	last := alice.code()
	phone.types("/key " + last + "\r")
	phone.sees("This key is already yours. The code is still valid, for another device.")
}

// A node may learn late who owns a key. The refusal of the state machine makes it look again.
func TestNodeThatLearnsLateOfAKeyLooksAgain(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	h.inLobby("alice")
	w.hold()
	phone := h.come("stray", "phone", true)
	until(t, "its Attach is under way", func() bool { return w.waiting() == 1 })
	var tok id.Token
	her := id.Session{}
	w.n1.View(func(st *fsm.State) {
		n := st.Lease().Name("alice")
		tok, her = n.Token, n.Live[0]
	})
	w.ok(w.n1.inc, fsm.OpenCode{Session: her, Token: tok, Proof: keyring.Proof{1}})
	w.ok(w.n2.inc, fsm.AddKey{Key: idOf("phone").First(), Proof: keyring.Proof{1}})
	w.release()
	phone.sees("This key is one of alice's now")
	phone.sees("#lobby alice> ")
}

// Each key of an operator counts, until it is removed.
func TestOperatorMayUseAnyOfTheirKeys(t *testing.T) {
	w := newWorld(t)
	running := make(chan struct{})
	h := startServer(t, w.n1, func(c *Config) { c.Admin = waitingAdmin(running) })
	alice := h.inLobby("alice")
	w.ok(w.n1.inc, fsm.AddOperator{Identity: idOf("alice")})
	phone := h.come("alice", "phone", true)
	phone.sees("Another name [")
	phone.types(alice.code() + "\r")
	phone.sees("#lobby alice> ")
	p := h.session(h.dial("x", "phone"))
	h.must(p.session.Start("admin watch"))
	<-running
	alice.types("/key remove " + string(idOf("phone")) + "\r")
	p.endsWithItsKey()
	p = h.session(h.dial("x", "phone"))
	h.must(p.session.Start("admin watch"))
	p.endsWithItsKey()
}

// The watch may begin after the key was removed.
func TestCommandEndsIfItsKeyWasRemovedBeforeTheWatch(t *testing.T) {
	w := newWorld(t)
	running, late := make(chan struct{}), make(chan struct{})
	node := &lateWatch{worldNode: w.n1, begin: late}
	h := startServer(t, w.n1, func(c *Config) { c.Admin, c.Cluster = waitingAdmin(running), node })
	alice := h.inLobby("alice")
	w.ok(w.n1.inc, fsm.AddOperator{Identity: idOf("alice")})
	phone := h.come("alice", "phone", true)
	phone.sees("Another name [")
	phone.types(alice.code() + "\r")
	phone.sees("#lobby alice> ")
	node.held.Store(true)
	p := h.session(h.dial("x", "phone"))
	h.must(p.session.Start("admin watch"))
	<-running
	alice.types("/key remove " + string(idOf("phone")) + "\r")
	alice.sees("This key can no longer log in")
	close(late)
	p.endsWithItsKey()
}

// endsWithItsKey waits for the end of a command whose key was removed.
func (p *testUser) endsWithItsKey() {
	p.t.Helper()
	if got := p.ends(); got != 1 || !strings.Contains(p.err.String(), "moniker: this key was removed, and cannot log in any more.") {
		p.t.Errorf("exit status %d, %s", got, p.err.String())
	}
}

// lateWatch is a node on which Watch waits while the test holds it.
type lateWatch struct {
	*worldNode
	held  atomic.Bool
	begin chan struct{}
}

func (n *lateWatch) Feed() session.Feed { return lateFeed{n.worldNode.Feed(), n} }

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

// waitingAdmin is an admin command that runs until its context ends.
func waitingAdmin(running chan<- struct{}) func(context.Context, AdminRequest) int {
	return func(ctx context.Context, _ AdminRequest) int {
		close(running)
		<-ctx.Done()
		return 0
	}
}

// An operator adds the key with which a user is connected, and removes the lost one.
func TestLostKeyIsReplaced(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	alice := h.inLobby("alice")
	alice.types("/join #ops\r")
	alice.sees("#ops alice> ")
	back := h.come("alice2", "phone", true)
	back.sees("#lobby alice2> ")
	w.ok(w.n1.inc, fsm.AssignKey{Who: idOf("alice"), Key: idOf("phone").First()})
	back.sees("This key is one of alice's now, so you are alice.")
	alice.sees("An operator has added " + string(idOf("phone")[:15]) + " to your keys.")
	back.sees("#ops alice> ")
	w.ok(w.n1.inc, fsm.RevokeKey{Who: idOf("alice"), Key: idOf("alice").First()})
	back.sees("An operator has removed " + string(idOf("alice")[:15]) + " from your keys.")
	alice.sees("Your key was removed. This session has ended.")
}
