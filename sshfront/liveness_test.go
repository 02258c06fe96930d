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
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/test/long"
)

func TestSlowReaderCostsOthersNothing(t *testing.T) {
	long.SkipIfShort(t, "it waits for a timeout in real time") // no long run, because it checks a law
	t.Parallel()
	w := fakecluster.New(t)
	w.Set(setting.LimitRoomBytes, 16<<20)
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Limits.Stall = 3 * time.Second })
	slow, tap := h.Tapped("slow")
	slow.Sees("#lobby slow> ")
	// deaf's client answers keepalives and reads its socket, but nobody reads the
	// channel: only the bound on writes finds that out.
	deaf := h.Session(h.Dial("deaf", "deaf"))
	deaf.Session.Stdout = nil
	unread, err := deaf.Session.StdoutPipe()
	h.Must(err)
	h.Must(deaf.Session.RequestPty("xterm", 24, 80, nil))
	h.Must(deaf.Session.Shell())
	_, err = unread.Read(make([]byte, 1))
	h.Must(err)
	alice, bob := h.Arrive("alice"), h.Come("bob", "bob", false)
	alice.Sees("#lobby alice> ")
	bob.Sees("Here: ")
	tap.Shut()
	long := strings.Repeat("0123456789abcde ", 240)
	for i := range 2000 {
		last := "line " + strconv.Itoa(i) + "."
		bob.Types(long + last + "\n")
		if i%100 == 99 {
			alice.Sees(last)
		}
	}
	for _, name := range []string{"slow", "deaf"} {
		fakecluster.Until(t, name+" in grace", func() bool { return w.State(name).State == lease.Grace })
	}
	bob.Types("done\n")
	alice.Sees("bob  done")
}

func TestSilentClientIsDropped(t *testing.T) {
	fronttest.WaitsInRealTime(t)
	w := fakecluster.New(t)
	w.Set(setting.KeepaliveInterval, int64(id.Second))
	w.Set(setting.KeepaliveMisses, 2)
	h := fronttest.StartServer(t, w.N1, nil)
	dark, tap := h.Tapped("dark")
	dark.Sees("#lobby dark> ")
	h.InLobby("alive")
	began := time.Now()
	tap.Shut()
	fakecluster.Until(t, "in grace", func() bool { return w.State("dark").State == lease.Grace })
	if took := time.Since(began); took > 8*time.Second { // 9 s, were it by what is usual
		t.Errorf("it took %v", took)
	}
	if n := w.State("alive"); n.State != lease.Held {
		t.Errorf("alive is %+v", n)
	}
}

// mute is a user whose client answers no request.
func mute(h *fronttest.Server, name string) *fronttest.User {
	h.T.Helper()
	nc, err := h.Connect()
	h.Must(err)
	sc, chans, _, err := ssh.NewClientConn(nc, h.Addr, testkey.ClientConfig(name, ssh.PublicKeys(testkey.Of(name))))
	h.Must(err)
	none := make(chan *ssh.Request)
	client := ssh.NewClient(sc, chans, none)
	h.T.Cleanup(func() { client.Close(); close(none) })
	return h.Open(client, true, 80, 24)
}

func TestTypingIsProofOfLife(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		w.Set(setting.KeepaliveInterval, int64(id.Second))
		w.Set(setting.KeepaliveMisses, 2)
		h := fronttest.StartServer(t, w.N1, nil)
		mute := mute(h, "mute")
		mute.Sees("#lobby mute> ")
		tick := time.NewTicker(100 * time.Millisecond)
		defer tick.Stop()
		for began := time.Now(); time.Since(began) < 5*time.Second; <-tick.C {
			mute.Types("x")
		}
		if n := w.State("mute"); n.State != lease.Held {
			t.Fatalf("dropped while typing: %+v", n)
		}
		fakecluster.Until(t, "in grace", func() bool { return w.State("mute").State == lease.Grace })
	})
}

// What was written into a dead connection is unread.
func TestReadIsWhatWasWrittenBeforeProofOfLife(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		w.Set(setting.KeepaliveInterval, int64(id.Second/2))
		w.Set(setting.KeepaliveMisses, 4)
		h := fronttest.StartServer(t, w.N1, nil)
		alice, tap := h.Tapped("alice")
		alice.Sees("#lobby alice> ")
		bob := h.Arrive("bob")
		alice.Sees("--  bob joined")
		bob.Types("seen\r")
		alice.Sees("bob  seen")
		alice.Types("x\x7f") // proof of life after it
		fakecluster.Until(t, "read", func() bool { return len(readOf(h, "alice")) > 0 })
		seen := readOf(h, "alice")[0]
		tap.Shut()
		bob.Types("unseen\r")
		bob.Sees("bob  unseen")
		fakecluster.Until(t, "in grace", func() bool { return w.State("alice").State == lease.Grace })
		w.N1.View(func(st *fsm.State) {
			at := st.Rooms().ReadAt(room.Participant{Place: room.Lobby, Who: testkey.ID("alice")})
			missed := st.History().After(room.Lobby, at)
			if at != seen || len(missed) != 1 || missed[0].Text != "unseen" {
				t.Errorf("read up to %v, want %v; missed %v", at, seen, missed)
			}
		})
	})
}

// readOf returns how far the seats of a user say that they have read the lobby.
func readOf(h *fronttest.Server, name string) []id.Event {
	seats := h.World.Seats()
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

func TestStoppingServerTellsAndDetaches(t *testing.T) {
	long.SkipIfShort(t, "it waits in real time")
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, nobody := h.Arrive("alice"), h.Come("no name", "bob", true)
	alice.Sees("#lobby alice> ")
	nobody.Sees("Another name: ")
	idle, err := h.Connect()
	h.Must(err)
	defer idle.Close()
	alice.Types("half a line")
	alice.Sees("half a line")
	began := time.Now()
	if err := h.Stop(); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(began); took > 3*time.Second {
		t.Errorf("stopping took %v", took)
	}
	alice.Sees("--  n1 is stopping. alice stays yours for at least 10 min. Through")
	alice.Sees("ssh -p 2202 alice@127.0.0.1")
	alice.Sees("Not sent: half a line")
	if exit := alice.Ends(); exit != 255 {
		t.Errorf("exit %d, and a script that connects again would not", exit)
	}
	if n := w.State("alice"); n.State != lease.Grace {
		t.Errorf("alice is %+v", n)
	}
}

func TestStoppingServerDoesNotWaitForAMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Limits.Goodbye = 200 * time.Millisecond })
		h.InLobby("alice")
		w.Hold() // no majority
		began := time.Now()
		if err := h.Stop(); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("stopping took %v", took)
		}
		w.Release()
		if n := w.State("alice"); n.State != lease.Grace {
			t.Errorf("alice is %+v: the Detach was not proposed", n)
		}
	})
}
