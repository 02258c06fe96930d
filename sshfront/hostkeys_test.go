package sshfront_test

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
	"moniker/sshfront"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/session"
)

// withNextHostKey gives a server a key that its clients learn.
func withNextHostKey(c *sshfront.Config) {
	c.HostKeys = func() []ssh.Signer { return []ssh.Signer{testkey.Of("host"), testkey.Of("next host")} }
}

func TestClientLearnsHostKeysWithAProof(t *testing.T) {
	for _, version := range []string{"SSH-2.0-OpenSSH_9.2", "SSH-2.0-moniker_chat"} {
		t.Run(version, func(t *testing.T) { learnsHostKeys(t, version) })
	}
}

// OpenSSH pairs the signatures with its keys by their order.
func TestProofIsRefusedIfOneKeyIsNotTheServers(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, withNextHostKey)
	request := sshfront.AppendString(sshfront.AppendString(nil, testkey.Of("stranger").PublicKey().Marshal()), testkey.Of("next host").PublicKey().Marshal())
	if ok, _, err := h.Dial("alice", "alice").SendRequest(sshfront.ProveHostKeys, true, request); ok || err != nil {
		t.Errorf("the answer is %t, %v", ok, err)
	}
}

func learnsHostKeys(t *testing.T, version string) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, withNextHostKey)
	config := testkey.ClientConfig("alice", ssh.PublicKeys(testkey.Of("alice")))
	config.ClientVersion = version
	nc, err := net.Dial("tcp", h.Addr)
	h.Must(err)
	defer nc.Close()
	conn, chans, reqs, err := ssh.NewClientConn(nc, "", config)
	h.Must(err)
	defer conn.Close()
	go func() {
		for range chans {
		}
	}()
	told := <-reqs
	if told.Type != sshfront.AnnounceHostKeys {
		t.Fatalf("the server sends %s", told.Type)
	}
	go ssh.DiscardRequests(reqs)
	next := testkey.Of("next host").PublicKey()
	want := sshfront.AppendString(sshfront.AppendString(nil, testkey.Of("host").PublicKey().Marshal()), next.Marshal())
	if string(told.Payload) != string(want) {
		t.Errorf("the server tells %q, want %q", told.Payload, want)
	}
	ok, proof, err := conn.SendRequest(sshfront.ProveHostKeys, true, sshfront.AppendString(nil, next.Marshal()))
	if !ok || err != nil {
		t.Fatalf("no proof: %v", err)
	}
	var outer struct{ Signature []byte }
	var signature ssh.Signature
	h.Must(ssh.Unmarshal(proof, &outer))
	h.Must(ssh.Unmarshal(outer.Signature, &signature))
	text := sshfront.AppendString(sshfront.AppendString(sshfront.AppendString(nil, []byte(sshfront.ProveHostKeys)), conn.SessionID()), next.Marshal())
	h.Must(next.Verify(text, &signature))
	if ok, _, _ := conn.SendRequest(sshfront.ProveHostKeys, true, sshfront.AppendString(nil, next.Marshal())); ok {
		t.Error("the server proves its keys again and again")
	}
}

// startRotating returns a server with one host key, and a function that gives it others.
func startRotating(t *testing.T, node *fakecluster.Node) (h *fronttest.Server, set func(names ...string)) {
	var keys atomic.Pointer[[]ssh.Signer]
	changed := make(chan struct{}, 1)
	set = func(names ...string) {
		var signers []ssh.Signer
		for _, name := range names {
			signers = append(signers, testkey.Of(name))
		}
		keys.Store(&signers)
		changed <- struct{}{}
	}
	set("host")
	return fronttest.StartServer(t, node, func(c *sshfront.Config) {
		c.HostKeys, c.HostKeysChanged = func() []ssh.Signer { return *keys.Load() }, changed
		c.Health = func() session.Health { return session.Health{Standing: session.Serving, For: time.Hour} }
	}), set
}

// dialAs connects a client that counts announcements. If it learns, it asks for the proof of a second key before it
// answers the next request.
func dialAs(h *fronttest.Server, name, version string, learns bool) (c *ssh.Client, announcements *atomic.Int32) {
	h.T.Helper()
	config := testkey.ClientConfig(name, ssh.PublicKeys(testkey.Of(name)))
	config.ClientVersion, announcements = version, new(atomic.Int32)
	nc, err := h.Connect()
	h.Must(err)
	conn, chans, reqs, err := ssh.NewClientConn(nc, "", config)
	h.Must(err)
	go func() {
		for r := range reqs {
			if r.Type == sshfront.AnnounceHostKeys {
				announcements.Add(1)
				if _, next, _ := strings.Cut(string(r.Payload), string(testkey.Of("host").PublicKey().Marshal())); learns && next != "" {
					_, _, _ = conn.SendRequest(sshfront.ProveHostKeys, true, []byte(next))
				}
			}
			_ = r.Reply(false, nil)
		}
	}()
	none := make(chan *ssh.Request)
	close(none)
	c = ssh.NewClient(conn, chans, none)
	h.T.Cleanup(func() { c.Close() })
	return c, announcements
}

// notified reports whether a user who logs in and leaves again is shown the notice.
func notified(h *fronttest.Server, name, version string, learns bool) bool {
	h.T.Helper()
	c, _ := dialAs(h, name, version, learns)
	command := h.Session(c)
	h.Must(command.Session.Run("rooms")) // it ends when the client has had its chance
	p := h.Open(c, true, 80, 24)
	p.Sees("#lobby " + name + "> ")
	p.Types("/quit\r")
	p.Ends()
	return strings.Contains(p.Out.String(), fronttest.HostKeyNotice)
}

func knowsNextHostKey(h *fronttest.Server, name string) (knows bool) {
	h.Srv.View(func(st *fsm.State) {
		knows = st.KnowsHostKey(testkey.ID(name).First(), id.Fingerprint(ssh.FingerprintSHA256(testkey.Of("next host").PublicKey())))
	})
	return knows
}

func TestOnlyUsersWhoLackTheNextHostKeyGetTheNotice(t *testing.T) {
	for _, level := range []uint64{2, 3} {
		w := fakecluster.NewAtLevel(t, nil, level)
		n1, n2 := fronttest.StartServer(t, w.N1, withNextHostKey), fronttest.StartServer(t, w.N2, withNextHostKey)
		got := fmt.Sprint(
			notified(n1, "alice", fronttest.OpenSSHVersion, true),
			notified(n1, "alice", fronttest.OpenSSHVersion, false), // she has the key now, and asks for nothing
			notified(n2, "alice", fronttest.OpenSSHVersion, false), // she may know this node by another name
			notified(n1, "bob", fronttest.OpenSSHVersion, false),
			notified(n1, "carol", "SSH-2.0-PuTTY", false),
		)
		if want := fmt.Sprint(false, level < 3, true, true, true); got != want {
			t.Errorf("at level %d the notice is shown: %s, want %s", level, got, want)
		}
	}
}

func TestHostKeyDoneEndsTheNoticesOfOneRotation(t *testing.T) {
	h, set := startRotating(t, fakecluster.New(t).N1)
	set("host", "next host")
	bob := h.InLobby("bob")
	bob.Sees("/hostkey done")
	bob.Types("/hostkey done\r")
	bob.Sees("no more reminders")
	if notified(h, "bob", fronttest.OpenSSHVersion, false) {
		t.Error("bob is reminded of a key that he has added")
	}
	set("host", "third host")
	if !notified(h, "bob", fronttest.OpenSSHVersion, false) {
		t.Error("bob is not told of another key")
	}
}

func TestNoticeOffersHostKeyDoneOnlyFromLevel3(t *testing.T) {
	bob := fronttest.StartServer(t, fakecluster.NewAtLevel(t, nil, 2).N1, withNextHostKey).InLobby("bob")
	bob.Sees("prints nothing")
	bob.SawNot("done")
}

func TestOpenSessionsHearOfANewHostKey(t *testing.T) {
	h, set := startRotating(t, fakecluster.New(t).N1)
	openSSH, toOpenSSH := dialAs(h, "bob", fronttest.OpenSSHVersion, true)
	chat, _ := dialAs(h, "carol", fronttest.ChatVersion, true)
	oldChat, _ := dialAs(h, "dave", fronttest.ChatVersion, false)
	bob, carol, dave := h.Open(openSSH, true, 80, 24), h.Open(chat, true, 80, 24), h.Open(oldChat, true, 80, 24)
	for _, p := range []*fronttest.User{bob, carol, dave} {
		p.Sees("#lobby ")
	}
	set("host", "next host")
	bob.Sees(fronttest.HostKeyNotice)
	dave.Sees(fronttest.HostKeyNotice)
	fakecluster.Until(t, "has carol learned the key", func() bool { return knowsNextHostKey(h, "carol") })

	set("next host")
	carol.Types("/quit\r")
	carol.Ends()
	carol.SawNot(fronttest.HostKeyNotice)
	bob.Types("/hostkey\r")
	bob.Sees("like PuTTY") // also after the change, because he is connected by the old key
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
		h := fronttest.StartServer(t, fakecluster.New(t).N1, func(c *sshfront.Config) { c.Health = func() session.Health { return health } })
		c, announcements := dialAs(h, "alice", fronttest.OpenSSHVersion, true)
		_, _, err := c.SendRequest("ping", true, nil) // the answer follows the announcement
		h.Must(err)
		c.Close()
		fakecluster.Until(t, "has the client counted", func() bool { return announcements.Load() >= want })
		if n := announcements.Load(); n != want {
			t.Errorf("%+v: %d announcements", health, n)
		}
	}
}

func TestCommandEndsAfterItsClientHasLearnedTheHostKey(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, withNextHostKey)
	c, _ := dialAs(h, "alice", fronttest.OpenSSHVersion, true)
	h.Must(h.Session(c).Session.Run("help"))
	if !knowsNextHostKey(h, "alice") {
		t.Error("the command has ended before")
	}
}

func TestProgramsGetNoNoticeOfTheHostKey(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, withNextHostKey)
	pipe := h.Come("bob", "bob", false)
	pipe.Types("hello\n")
	h.Must(pipe.In.Close())
	command := h.Session(h.Dial("bob", "bob"))
	h.Must(command.Session.Run("send lobby hello"))
	exit := pipe.Ends()
	if all := pipe.Out.String() + pipe.Err.String() + command.Out.String() + command.Err.String(); exit != 0 || strings.Contains(all, "host key") {
		t.Errorf("exit status %d:\n%s", exit, all)
	}
}
