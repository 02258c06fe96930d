package sshfront_test

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/long"
	"moniker/test/support/testkey"
)

func TestSlowReaderDoesNotBlockOtherUsers(t *testing.T) {
	long.SkipIfShort(t, "it waits for a timeout in real time") // runs by default, because it checks an invariant
	t.Parallel()
	w := fakecluster.New(t)
	w.Set(setting.LimitRoomBytes, 16<<20)
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Limits.Stall = 3 * time.Second })
	slow, tap := h.LogInPausable("slow")
	slow.WaitForText("#lobby slow> ")
	// The client "deaf" replies to keepalives and reads its socket, but never reads the channel. Only the write
	// timeout can detect this.
	deaf := h.NewSession(h.Dial("deaf", "deaf"))
	deaf.Session.Stdout = nil
	unread, err := deaf.Session.StdoutPipe()
	h.Must(err)
	h.Must(deaf.Session.RequestPty("xterm", 24, 80, nil))
	h.Must(deaf.Session.Shell())
	_, err = unread.Read(make([]byte, 1))
	h.Must(err)
	alice, bob := h.LogIn("alice"), h.LogInWithKey("bob", "bob", false)
	alice.WaitForText("#lobby alice> ")
	bob.WaitForText("Here: ")
	tap.Pause()
	long := strings.Repeat("0123456789abcde ", 240)
	for i := range 2000 {
		last := "line " + strconv.Itoa(i) + "."
		bob.Type(long + last + "\n")
		if i%100 == 99 {
			alice.WaitForText(last)
		}
	}
	for _, name := range []string{"slow", "deaf"} {
		fakecluster.WaitUntil(t, name+" in grace", func() bool { return w.NickStatus(name).State == lease.Grace })
	}
	bob.Type("done\n")
	alice.WaitForText("bob  done")
}

func TestSilentClientIsDropped(t *testing.T) {
	fronttest.MarkRealTimeTest(t)
	w := fakecluster.New(t)
	w.Set(setting.KeepaliveInterval, int64(id.Second))
	w.Set(setting.KeepaliveMisses, 2)
	h := fronttest.StartServer(t, w.N1, nil)
	dark, tap := h.LogInPausable("dark")
	dark.WaitForText("#lobby dark> ")
	h.LogInToLobby("alive")
	began := time.Now()
	tap.Pause()
	fakecluster.WaitUntil(t, "in grace", func() bool { return w.NickStatus("dark").State == lease.Grace })
	if took := time.Since(began); took > 8*time.Second { // the default settings would take 9 s
		t.Errorf("it took %v", took)
	}
	if n := w.NickStatus("alive"); n.State != lease.Held {
		t.Errorf("alive is %+v", n)
	}
}

// connectUnresponsiveUser connects a user whose client never replies to keepalives or other global requests.
func connectUnresponsiveUser(h *fronttest.Server, name string) *fronttest.User {
	h.T.Helper()
	nc, err := h.Connect()
	h.Must(err)
	sc, chans, _, err := ssh.NewClientConn(nc, h.Addr, testkey.Login(name, name))
	h.Must(err)
	none := make(chan *ssh.Request)
	client := ssh.NewClient(sc, chans, none)
	h.T.Cleanup(func() { client.Close(); close(none) })
	return h.OpenShell(client, true, 80, 24)
}

func TestTypingKeepsConnectionAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		w.Set(setting.KeepaliveInterval, int64(id.Second))
		w.Set(setting.KeepaliveMisses, 2)
		h := fronttest.StartServer(t, w.N1, nil)
		mute := connectUnresponsiveUser(h, "mute")
		mute.WaitForText("#lobby mute> ")
		tick := time.NewTicker(100 * time.Millisecond)
		defer tick.Stop()
		for began := time.Now(); time.Since(began) < 5*time.Second; <-tick.C {
			mute.Type("x")
		}
		if n := w.NickStatus("mute"); n.State != lease.Held {
			t.Fatalf("dropped while typing: %+v", n)
		}
		fakecluster.WaitUntil(t, "in grace", func() bool { return w.NickStatus("mute").State == lease.Grace })
	})
}

// A message written to a dead connection must stay unread.
func TestOnlyOutputConfirmedByClientIsMarkedRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		w.Set(setting.KeepaliveInterval, int64(id.Second/2))
		w.Set(setting.KeepaliveMisses, 4)
		h := fronttest.StartServer(t, w.N1, nil)
		alice, tap := h.LogInPausable("alice")
		alice.WaitForText("#lobby alice> ")
		bob := h.LogIn("bob")
		alice.WaitForText("--  bob joined")
		bob.Type("seen\r")
		alice.WaitForText("bob  seen")
		alice.Type("x\x7f") // client activity after the message
		fakecluster.WaitUntil(t, "read", func() bool { return len(lobbyReadPositions(h, "alice")) > 0 })
		seen := lobbyReadPositions(h, "alice")[0]
		tap.Pause()
		bob.Type("unseen\r")
		bob.WaitForText("bob  unseen")
		synctest.Wait()
		alice.Type("x")
		fakecluster.WaitUntil(t, "in grace", func() bool { return w.NickStatus("alice").State == lease.Grace })
		w.N1.View(func(st *fsm.State) {
			at := st.Rooms().ReadAt(room.Participant{Place: room.Lobby, Who: testkey.ID("alice")})
			missed := st.History().After(room.Lobby, at)
			if at != seen || len(missed) != 1 || missed[0].Text != "unseen" {
				t.Errorf("read up to %v, want %v; missed %v", at, seen, missed)
			}
		})
	})
}

// lobbyReadPositions returns the lobby read position of each of the user's seats.
func lobbyReadPositions(h *fronttest.Server, name string) []id.Event {
	seats := h.Cluster.Seats()
	var at []id.Event
	for _, s := range seats {
		s.Mu.Lock()
		if e, ok := s.Reads[room.Lobby]; ok && s.Who == testkey.ID(name) {
			at = append(at, e)
		}
		s.Mu.Unlock()
	}
	return at
}

func TestShutdownNotifiesUsersAndDetachesSessions(t *testing.T) {
	long.SkipIfShort(t, "it waits in real time")
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, nobody := h.LogIn("alice"), h.LogInWithKey("no nickname", "bob", true)
	alice.WaitForText("#lobby alice> ")
	nobody.WaitForText("Another nickname: ")
	idle, err := h.Connect()
	h.Must(err)
	defer idle.Close()
	alice.Type("half a line")
	alice.WaitForText("half a line")
	began := time.Now()
	if err := h.Stop(); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(began); took > 3*time.Second {
		t.Errorf("stopping took %v", took)
	}
	alice.WaitForText("--  n1 is stopping. alice stays yours for at least 10 min. Through")
	alice.WaitForText("ssh -p 2202 alice@127.0.0.1")
	alice.WaitForText("Not sent: half a line")
	if exit := alice.WaitExit(); exit != 255 {
		t.Errorf("exit %d, and a script that connects again would not", exit)
	}
	if n := w.NickStatus("alice"); n.State != lease.Grace {
		t.Errorf("alice is %+v", n)
	}
}

func TestShutdownDoesNotWaitForQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Limits.Goodbye = 200 * time.Millisecond })
		h.LogInToLobby("alice")
		w.PauseCommits() // simulate the loss of quorum
		began := time.Now()
		if err := h.Stop(); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("stopping took %v", took)
		}
		w.ResumeCommits()
		if n := w.NickStatus("alice"); n.State != lease.Grace {
			t.Errorf("alice is %+v: the Detach was not proposed", n)
		}
	})
}
