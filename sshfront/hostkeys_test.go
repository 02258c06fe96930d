package sshfront

import (
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/session"
)

// testHostKeys has the key that a test server shows.
func testHostKeys() []ssh.Signer { return []ssh.Signer{key("host")} }

// withNextHostKey gives a server a key that its clients learn.
func withNextHostKey(c *Config) {
	c.HostKeys = func() []ssh.Signer { return []ssh.Signer{key("host"), key("next host")} }
}

func TestClientLearnsHostKeysWithAProof(t *testing.T) {
	for _, version := range []string{"SSH-2.0-OpenSSH_9.2", "SSH-2.0-moniker_chat"} {
		t.Run(version, func(t *testing.T) { learnsHostKeys(t, version) })
	}
}

// OpenSSH pairs the signatures with its keys by their order.
func TestProofIsRefusedIfOneKeyIsNotTheServers(t *testing.T) {
	h := startServer(t, newWorld(t).n1, withNextHostKey)
	request := appendString(appendString(nil, key("stranger").PublicKey().Marshal()), key("next host").PublicKey().Marshal())
	if ok, _, err := h.dial("alice", "alice").SendRequest(proveHostKeys, true, request); ok || err != nil {
		t.Errorf("the answer is %t, %v", ok, err)
	}
}

func learnsHostKeys(t *testing.T, version string) {
	h := startServer(t, newWorld(t).n1, withNextHostKey)
	config := clientConfig("alice", ssh.PublicKeys(key("alice")))
	config.ClientVersion = version
	nc, err := net.Dial("tcp", h.addr)
	h.must(err)
	defer nc.Close()
	conn, chans, reqs, err := ssh.NewClientConn(nc, "", config)
	h.must(err)
	defer conn.Close()
	go func() {
		for range chans {
		}
	}()
	told := <-reqs
	if told.Type != announceHostKeys {
		t.Fatalf("the server sends %s", told.Type)
	}
	go ssh.DiscardRequests(reqs)
	next := key("next host").PublicKey()
	want := appendString(appendString(nil, key("host").PublicKey().Marshal()), next.Marshal())
	if string(told.Payload) != string(want) {
		t.Errorf("the server tells %q, want %q", told.Payload, want)
	}
	ok, proof, err := conn.SendRequest(proveHostKeys, true, appendString(nil, next.Marshal()))
	if !ok || err != nil {
		t.Fatalf("no proof: %v", err)
	}
	var outer struct{ Signature []byte }
	var signature ssh.Signature
	h.must(ssh.Unmarshal(proof, &outer))
	h.must(ssh.Unmarshal(outer.Signature, &signature))
	text := appendString(appendString(appendString(nil, []byte(proveHostKeys)), conn.SessionID()), next.Marshal())
	h.must(next.Verify(text, &signature))
	if ok, _, _ := conn.SendRequest(proveHostKeys, true, appendString(nil, next.Marshal())); ok {
		t.Error("the server proves its keys again and again")
	}
}

const (
	openSSHVersion = "SSH-2.0-OpenSSH_9.2"
	chatVersion    = "SSH-2.0-moniker_chat"
	hostKeyNotice  = "sed -i.bak"
)

// startRotating returns a server with one host key, and a function that gives it others.
func startRotating(t *testing.T, node *worldNode) (h *testServer, set func(names ...string)) {
	var keys atomic.Pointer[[]ssh.Signer]
	changed := make(chan struct{}, 1)
	set = func(names ...string) {
		var signers []ssh.Signer
		for _, name := range names {
			signers = append(signers, key(name))
		}
		keys.Store(&signers)
		changed <- struct{}{}
	}
	set("host")
	return startServer(t, node, func(c *Config) {
		c.HostKeys, c.HostKeysChanged = func() []ssh.Signer { return *keys.Load() }, changed
		c.Health = func() session.Health { return session.Health{Standing: session.Serving, For: time.Hour} }
	}), set
}

// dialAs connects a client that counts announcements. If it learns, it asks for the proof of a second key before it
// answers the next request.
func (h *testServer) dialAs(name, version string, learns bool) (c *ssh.Client, announcements *atomic.Int32) {
	h.t.Helper()
	config := clientConfig(name, ssh.PublicKeys(key(name)))
	config.ClientVersion, announcements = version, new(atomic.Int32)
	nc, err := h.connect()
	h.must(err)
	conn, chans, reqs, err := ssh.NewClientConn(nc, "", config)
	h.must(err)
	go func() {
		for r := range reqs {
			if r.Type == announceHostKeys {
				announcements.Add(1)
				if _, next, _ := strings.Cut(string(r.Payload), string(key("host").PublicKey().Marshal())); learns && next != "" {
					_, _, _ = conn.SendRequest(proveHostKeys, true, []byte(next))
				}
			}
			_ = r.Reply(false, nil)
		}
	}()
	none := make(chan *ssh.Request)
	close(none)
	c = ssh.NewClient(conn, chans, none)
	h.t.Cleanup(func() { c.Close() })
	return c, announcements
}

// notified reports whether a user who logs in and leaves again is shown the notice.
func (h *testServer) notified(name, version string, learns bool) bool {
	h.t.Helper()
	c, _ := h.dialAs(name, version, learns)
	command := h.session(c)
	h.must(command.session.Run("rooms")) // it ends when the client has had its chance
	p := h.open(c, true, 80, 24)
	p.sees("#lobby " + name + "> ")
	p.types("/quit\r")
	p.ends()
	return strings.Contains(p.out.String(), hostKeyNotice)
}

func (h *testServer) knowsNextHostKey(name string) (knows bool) {
	h.srv.View(func(st *fsm.State) {
		knows = st.KnowsHostKey(idOf(name).First(), id.Fingerprint(ssh.FingerprintSHA256(key("next host").PublicKey())))
	})
	return knows
}

func TestOnlyUsersWhoLackTheNextHostKeyGetTheNotice(t *testing.T) {
	for _, level := range []uint64{2, 3} {
		w := foundWorld(t, nil, level)
		n1, n2 := startServer(t, w.n1, withNextHostKey), startServer(t, w.n2, withNextHostKey)
		got := fmt.Sprint(
			n1.notified("alice", openSSHVersion, true),
			n1.notified("alice", openSSHVersion, false), // she has the key now, and asks for nothing
			n2.notified("alice", openSSHVersion, false), // she may know this node by another name
			n1.notified("bob", openSSHVersion, false),
			n1.notified("carol", "SSH-2.0-PuTTY", false),
		)
		if want := fmt.Sprint(false, level < 3, true, true, true); got != want {
			t.Errorf("at level %d the notice is shown: %s, want %s", level, got, want)
		}
	}
}

func TestHostKeyDoneEndsTheNoticesOfOneRotation(t *testing.T) {
	h, set := startRotating(t, newWorld(t).n1)
	set("host", "next host")
	bob := h.inLobby("bob")
	bob.sees("/hostkey done")
	bob.types("/hostkey done\r")
	bob.sees("no more reminders")
	if h.notified("bob", openSSHVersion, false) {
		t.Error("bob is reminded of a key that he has added")
	}
	if set("host", "third host"); !h.notified("bob", openSSHVersion, false) {
		t.Error("bob is not told of another key")
	}
}

func TestNoticeOffersHostKeyDoneOnlyFromLevel3(t *testing.T) {
	bob := startServer(t, foundWorld(t, nil, 2).n1, withNextHostKey).inLobby("bob")
	bob.sees("prints nothing")
	bob.sawNot("done")
}

func TestOpenSessionsHearOfANewHostKey(t *testing.T) {
	h, set := startRotating(t, newWorld(t).n1)
	openSSH, toOpenSSH := h.dialAs("bob", openSSHVersion, true)
	chat, _ := h.dialAs("carol", chatVersion, true)
	oldChat, _ := h.dialAs("dave", chatVersion, false)
	bob, carol, dave := h.open(openSSH, true, 80, 24), h.open(chat, true, 80, 24), h.open(oldChat, true, 80, 24)
	for _, p := range []*testUser{bob, carol, dave} {
		p.sees("#lobby ")
	}
	set("host", "next host")
	bob.sees(hostKeyNotice)
	dave.sees(hostKeyNotice)
	until(t, "has carol learned the key", func() bool { return h.knowsNextHostKey("carol") })

	set("next host")
	carol.types("/quit\r")
	carol.ends()
	carol.sawNot(hostKeyNotice)
	bob.types("/hostkey\r")
	bob.sees("like PuTTY") // also after the change, because he is connected by the old key
	if n := toOpenSSH.Load(); n != 1 {
		t.Errorf("OpenSSH got %d announcements, and a second one ends it", n)
	}
}

// OpenSSH would delete the next key that it has learned at another node.
func TestNodeThatMayHaveMissedARotationAnnouncesNoKeys(t *testing.T) {
	for health, want := range map[session.Health]int32{
		{Standing: session.Starting, For: time.Hour}: 0, {Standing: session.Waiting, For: time.Hour}: 0,
		{Standing: session.Serving, For: time.Second}: 0, {Standing: session.Serving, For: time.Hour}: 1,
	} {
		h := startServer(t, newWorld(t).n1, func(c *Config) { c.Health = func() session.Health { return health } })
		c, announcements := h.dialAs("alice", openSSHVersion, true)
		_, _, err := c.SendRequest("ping", true, nil) // the answer follows the announcement
		h.must(err)
		c.Close()
		until(t, "has the client counted", func() bool { return announcements.Load() >= want })
		if n := announcements.Load(); n != want {
			t.Errorf("%+v: %d announcements", health, n)
		}
	}
}

func TestCommandEndsAfterItsClientHasLearnedTheHostKey(t *testing.T) {
	h := startServer(t, newWorld(t).n1, withNextHostKey)
	c, _ := h.dialAs("alice", openSSHVersion, true)
	h.must(h.session(c).session.Run("help"))
	if !h.knowsNextHostKey("alice") {
		t.Error("the command has ended before")
	}
}

func TestProgramsGetNoNoticeOfTheHostKey(t *testing.T) {
	h := startServer(t, newWorld(t).n1, withNextHostKey)
	pipe := h.come("bob", "bob", false)
	pipe.types("hello\n")
	h.must(pipe.in.Close())
	command := h.session(h.dial("bob", "bob"))
	h.must(command.session.Run("send lobby hello"))
	exit := pipe.ends()
	if all := pipe.out.String() + pipe.err.String() + command.out.String() + command.err.String(); exit != 0 || strings.Contains(all, "host key") {
		t.Errorf("exit status %d:\n%s", exit, all)
	}
}
