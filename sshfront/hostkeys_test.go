package sshfront_test

import (
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/sshfront/chat/host"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// withNextHostKey configures a second host key, which the server announces to clients.
func withNextHostKey(c *sshfront.Config) {
	c.HostKeys = func() []ssh.Signer { return []ssh.Signer{testkey.Signer("host"), testkey.Signer("next host")} }
}

func TestServerAnnouncesAndProvesItsHostKeys(t *testing.T) {
	for _, version := range []string{"SSH-2.0-OpenSSH_9.2", "SSH-2.0-moniker_chat"} {
		t.Run(version, func(t *testing.T) { checkClientLearnsHostKeys(t, version) })
	}
}

// A client requests proof of a host key that the server does not have. The server cannot just omit that key's
// signature, because OpenSSH matches signatures to keys by position.
func TestHostKeyProofIsRefusedIfAnyKeyIsUnknown(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, withNextHostKey)
	request := sshfront.AppendString(sshfront.AppendString(nil, testkey.Signer("stranger").PublicKey().Marshal()),
		testkey.Signer("next host").PublicKey().Marshal())
	if ok, _, err := h.Dial("alice", "alice").SendRequest(sshfront.ProveHostKeys, true, request); ok || err != nil {
		t.Errorf("the answer is %t, %v", ok, err)
	}
}

func checkClientLearnsHostKeys(t *testing.T, version string) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, withNextHostKey)
	config := testkey.Login("alice", "alice")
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
	announcement := <-reqs
	if announcement.Type != sshfront.AnnounceHostKeys {
		t.Fatalf("the server sends %s", announcement.Type)
	}
	go ssh.DiscardRequests(reqs)
	next := testkey.Signer("next host").PublicKey()
	want := sshfront.AppendString(sshfront.AppendString(nil, testkey.Signer("host").PublicKey().Marshal()), next.Marshal())
	if string(announcement.Payload) != string(want) {
		t.Errorf("the server tells %q, want %q", announcement.Payload, want)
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

// startServerWithKeyRotation starts a server with one host key. It also returns a function that replaces the server's
// host keys.
func startServerWithKeyRotation(t *testing.T, node *fakecluster.Node) (h *fronttest.Server, set func(names ...string)) {
	var keys atomic.Pointer[[]ssh.Signer]
	changed := make(chan struct{}, 1)
	set = func(names ...string) {
		var signers []ssh.Signer
		for _, name := range names {
			signers = append(signers, testkey.Signer(name))
		}
		keys.Store(&signers)
		changed <- struct{}{}
	}
	set("host")
	return fronttest.StartServer(t, node, func(c *sshfront.Config) {
		c.HostKeys, c.HostKeysChanged = func() []ssh.Signer { return *keys.Load() }, changed
		c.Health = func() host.Health { return host.Health{State: host.Serving, For: time.Hour} }
	}), set
}

// dialAndCountAnnouncements connects a client that counts host key announcements. If learns is true, the client
// requests proof of a second announced key before it replies to the next request.
func dialAndCountAnnouncements(h *fronttest.Server, name, version string, learns bool) (c *ssh.Client, announcements *atomic.Int32) {
	h.T.Helper()
	config := testkey.Login(name, name)
	config.ClientVersion, announcements = version, new(atomic.Int32)
	nc, err := h.Connect()
	h.Must(err)
	conn, chans, reqs, err := ssh.NewClientConn(nc, "", config)
	h.Must(err)
	go func() {
		for r := range reqs {
			if r.Type == sshfront.AnnounceHostKeys {
				announcements.Add(1)
				if _, next, _ := strings.Cut(string(r.Payload), string(testkey.Signer("host").PublicKey().Marshal())); learns && next != "" {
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

// isShownHostKeyNotice logs a user in and out, and reports whether the new host key notice was shown.
func isShownHostKeyNotice(h *fronttest.Server, name, version string, learns bool) bool {
	h.T.Helper()
	c, _ := dialAndCountAnnouncements(h, name, version, learns)
	command := h.NewSession(c)
	h.Must(command.Session.Run("rooms")) // the command exits only after the client has had a chance to learn the key
	p := h.OpenShell(c, true, 80, 24)
	p.WaitForText("#lobby " + name + "> ")
	p.Type("/quit\r")
	p.WaitExit()
	return strings.Contains(p.Out.String(), fronttest.HostKeyNotice)
}

func knowsNextHostKey(h *fronttest.Server, name string) (knows bool) {
	h.Srv.View(func(st *fsm.State) {
		knows = st.KnowsHostKey(testkey.ID(name).First(), id.Fingerprint(ssh.FingerprintSHA256(testkey.Signer("next host").PublicKey())))
	})
	return knows
}

func TestOnlyUsersWhoLackNextHostKeyGetNotice(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, withNextHostKey), fronttest.StartServer(t, w.N2, withNextHostKey)
	got := fmt.Sprint(
		isShownHostKeyNotice(n1, "alice", fronttest.OpenSSHVersion, true),
		isShownHostKeyNotice(n1, "alice", fronttest.OpenSSHVersion, false), // alice already has the new host key, so her client requests no proof
		isShownHostKeyNotice(n2, "alice", fronttest.OpenSSHVersion, false), // her known_hosts may list this node under a different host name
		isShownHostKeyNotice(n1, "bob", fronttest.OpenSSHVersion, false),
		isShownHostKeyNotice(n1, "carol", "SSH-2.0-PuTTY", false),
	)
	if want := fmt.Sprint(false, false, true, true, true); got != want {
		t.Errorf("the notice is shown: %s, want %s", got, want)
	}
}

// The state of a starting node may be empty or old, and may admit a key that the cluster does not.
func TestStartingNodeRecordsLearnedHostKeyOnlyForAdmittedUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.NewLagging(t)
		w.FallBehind()
		w.MustApply(w.N1.Inc, fsm.Allow{Identity: testkey.ID("alice")})
		w.Set(setting.Allowlist, 1)
		var caughtUp atomic.Bool
		h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) {
			withNextHostKey(c)
			c.Health = func() host.Health {
				if caughtUp.Load() {
					return host.Health{State: host.Serving}
				}
				return host.Health{State: host.Starting}
			}
		})
		dialAndCountAnnouncements(h, "alice", fronttest.OpenSSHVersion, true)
		dialAndCountAnnouncements(h, "mallory", fronttest.OpenSSHVersion, true)
		time.Sleep(time.Second) // virtual time
		w.CatchUp(fakecluster.CatchUpWithAllEvents)
		caughtUp.Store(true)
		time.Sleep(time.Second)
		if alice, mallory := knowsNextHostKey(h, "alice"), knowsNextHostKey(h, "mallory"); !alice || mallory {
			t.Errorf("the key is recorded for alice: %t, for mallory: %t", alice, mallory)
		}
	})
}

func TestDismissedHostKeyNoticeReturnsAtNextRotation(t *testing.T) {
	h, set := startServerWithKeyRotation(t, fakecluster.New(t).N1)
	set("host", "next host")
	bob := h.LogInToLobby("bob")
	bob.WaitForText("/hostkey done")
	bob.Type("/hostkey done\r")
	bob.WaitForText("no more reminders")
	if isShownHostKeyNotice(h, "bob", fronttest.OpenSSHVersion, false) {
		t.Error("bob is reminded of a key that he has added")
	}
	set("host", "third host")
	if !isShownHostKeyNotice(h, "bob", fronttest.OpenSSHVersion, false) {
		t.Error("bob is not told of another key")
	}
}

func TestOpenSessionsAreNotifiedOfNewHostKey(t *testing.T) {
	h, set := startServerWithKeyRotation(t, fakecluster.New(t).N1)
	openSSH, toOpenSSH := dialAndCountAnnouncements(h, "bob", fronttest.OpenSSHVersion, true)
	chat, _ := dialAndCountAnnouncements(h, "carol", fronttest.ChatVersion, true)
	ignoringChat, _ := dialAndCountAnnouncements(h, "dave", fronttest.ChatVersion, false)
	bob, carol, dave := h.OpenShell(openSSH, true, 80, 24), h.OpenShell(chat, true, 80, 24), h.OpenShell(ignoringChat, true, 80, 24)
	for _, p := range []*fronttest.User{bob, carol, dave} {
		p.WaitForText("#lobby ")
	}
	set("host", "next host")
	bob.WaitForText(fronttest.HostKeyNotice)
	dave.WaitForText(fronttest.HostKeyNotice)
	fakecluster.WaitUntil(t, "has carol learned the key", func() bool { return knowsNextHostKey(h, "carol") })

	set("next host")
	carol.Type("/quit\r")
	carol.WaitExit()
	carol.AssertNotShown(fronttest.HostKeyNotice)
	bob.Type("/hostkey\r")
	bob.WaitForText("like PuTTY") // the host key notice is still shown after the rotation, because bob connected with the old key
	if n := toOpenSSH.Load(); n != 1 {
		t.Errorf("OpenSSH got %d announcements, and a second one ends it", n)
	}
}

// A node that may have missed a host key rotation must not announce its keys. If OpenSSH has learned the next key
// from another node, an announcement without that key would make OpenSSH delete it.
func TestPossiblyStaleNodeAnnouncesNoHostKeys(t *testing.T) {
	for health, want := range map[host.Health]int32{
		{State: host.Starting, For: time.Hour}: 0, {State: host.Waiting, For: time.Hour}: 0,
		{State: host.Serving, For: time.Second}: 0, {State: host.Serving, For: time.Hour}: 1,
	} {
		h := fronttest.StartServer(t, fakecluster.New(t).N1, func(c *sshfront.Config) { c.Health = func() host.Health { return health } })
		c, announcements := dialAndCountAnnouncements(h, "alice", fronttest.OpenSSHVersion, true)
		_, _, err := c.SendRequest("ping", true, nil) // the reply arrives after any announcement
		h.Must(err)
		c.Close()
		fakecluster.WaitUntil(t, "has the client counted", func() bool { return announcements.Load() >= want })
		if n := announcements.Load(); n != want {
			t.Errorf("%+v: %d announcements", health, n)
		}
	}
}

func TestCommandExitWaitsUntilClientLearnsHostKey(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, withNextHostKey)
	c, _ := dialAndCountAnnouncements(h, "alice", fronttest.OpenSSHVersion, true)
	h.Must(h.NewSession(c).Session.Run("help"))
	if !knowsNextHostKey(h, "alice") {
		t.Error("the command has ended before")
	}
}

func TestPipeAndExecSessionsGetNoHostKeyNotice(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, withNextHostKey)
	pipe := h.LogInWithKey("bob", "bob", false)
	pipe.Type("hello\n")
	h.Must(pipe.In.Close())
	command := h.NewSession(h.Dial("bob", "bob"))
	h.Must(command.Session.Run("send lobby hello"))
	exit := pipe.WaitExit()
	if all := pipe.Out.String() + pipe.Err.String() + command.Out.String() + command.Err.String(); exit != 0 || strings.Contains(all, "host key") {
		t.Errorf("exit status %d:\n%s", exit, all)
	}
}
