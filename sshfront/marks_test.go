package sshfront

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
)

// confirmTime is the part of the time between two renewals in which a client is asked what it has received.
const confirmTime = 2300 * time.Millisecond

// inScene runs f in virtual time.
func inScene(t *testing.T, f func(*scene)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { f(newScene(t, wayNamed("terminal"))) })
}

// renew commits the read positions of all seats, and returns how far alice has read a room then.
func (s *scene) renew(name string) (at id.Event) {
	s.w.mu.RLock()
	seats := s.w.seats
	s.w.mu.RUnlock()
	for _, seat := range seats {
		c := fsm.Renew{Incarnation: seat.node.inc}
		s.w.n1.View(func(st *fsm.State) {
			inc, _ := st.Lease().Incarnation(c.Incarnation)
			c.Counter = inc.Counter + 1
		})
		seat.mu.Lock()
		for place, at := range seat.reads {
			c.Reads = append(c.Reads, fsm.Position{Session: seat.holding.Session.Number, Place: place, At: at})
		}
		seat.mu.Unlock()
		s.w.ok(0, c)
	}
	s.w.n1.View(func(st *fsm.State) { at = st.Rooms().ReadAt(room.Participant{Place: "#" + name, Who: idOf("alice")}) })
	return at
}

// hasRead checks whether the next renewal stores that alice has read a message of #ops.
func (s *scene) hasRead(message id.Event, want bool) {
	s.Helper()
	if at := s.renew("ops"); message.After(at) == want {
		s.Errorf("alice has read up to %v; the message %v should be read: %v", at, message, want)
	}
}

// sendKeepalives does what ServerAliveInterval does, until the connection ends.
func sendKeepalives(c *ssh.Client) {
	for range time.Tick(time.Second) {
		if _, _, err := c.SendRequest("keepalive@openssh.com", false, nil); err != nil {
			return
		}
	}
}

func TestWhatIsReceivedIsReadWithAnyKeepalives(t *testing.T) {
	for _, client := range []string{"terminal", "ServerAliveInterval", "moniker chat"} {
		t.Run(client, func(t *testing.T) {
			inScene(t, func(s *scene) {
				c := s.connection()
				if client == "ServerAliveInterval" {
					defer s.wait(2 * time.Second)
					defer c.Close()
					go sendKeepalives(c)
				}
				s.open(wayNamed(strings.Replace(client, "ServerAliveInterval", "terminal", 1)), c, "ops")
				for range 3 {
					message := s.says("bob", "ops", "news")
					s.wait(confirmTime)
					s.hasRead(message, true)
				}
			})
		})
	}
}

func TestClientsOwnKeepalivesConfirmNothing(t *testing.T) {
	inScene(t, func(s *scene) {
		alice, tap := startServer(s.T, s.w.n2, nil).tapped("alice")
		defer s.wait(2 * time.Second)
		defer alice.client.Close()
		go sendKeepalives(alice.client)
		alice.types("/join #ops\r")
		s.settle()
		tap.shut()
		s.says("bob", "ops", "ends the read that is in progress")
		s.settle()
		message := s.says("bob", "ops", "never received")
		s.wait(10 * confirmTime)
		s.hasRead(message, false)
		tap.open()
		s.wait(2 * confirmTime)
		s.hasRead(message, true)
	})
}

func TestBusyRoomCostsFewRoundTrips(t *testing.T) {
	inScene(t, func(s *scene) {
		h := startServer(s.T, s.w.n2, nil)
		nc, err := h.connect()
		s.must(err)
		sc, chans, requests, err := ssh.NewClientConn(nc, h.addr, clientConfig("alice", ssh.PublicKeys(key("alice"))))
		s.must(err)
		passed, asked := make(chan *ssh.Request), new(atomic.Int64)
		go func() {
			defer close(passed)
			for r := range requests {
				asked.Add(1)
				passed <- r
			}
		}()
		client := ssh.NewClient(sc, chans, passed)
		defer client.Close()
		h.open(client, true, 80, 24).types("/join #ops\r")
		s.settle()
		asked.Store(0)
		for n := range 100 {
			s.says("bob", "ops", fmt.Sprint("line ", n))
			s.wait(confirmTime / 25)
		}
		if n := asked.Load(); n < 3 || n > 5 {
			s.Errorf("the client was asked %d times", n)
		}
	})
}

func TestMarksThatMonikerChatBringsCount(t *testing.T) {
	inScene(t, func(s *scene) {
		alice := carry(s.T, "alice", startServer(s.T, s.w.n1, nil), startServer(s.T, s.w.n2, nil))
		alice.types("/join #ops\r")
		s.settle()
		message := s.says("bob", "ops", "news")
		alice.sees("news")
		alice.types("/join #spare\r")
		alice.sees("#spare alice> ")
		alice.kill("n1")
		alice.sees("reconnected to n2")
		s.hasRead(message, false)
		s.wait(confirmTime)
		s.hasRead(message, true)
	})
}

func TestOrderlyStopLosesNoMarks(t *testing.T) {
	for _, name := range []string{"terminal", "moniker chat"} {
		t.Run(name, func(t *testing.T) {
			inScene(t, func(s *scene) {
				h := startServer(s.T, s.w.n2, nil)
				if name == "terminal" {
					h.arrive("alice").types("/join #ops\r")
				} else {
					carry(s.T, "alice", h).types("/join #ops\r")
				}
				s.settle()
				message := s.says("bob", "ops", "news")
				synctest.Wait()
				s.must(h.stop())
				s.hasRead(message, true)
			})
		})
	}
}

func TestAllTerminalsFollowWhatIsRead(t *testing.T) {
	for _, then := range []string{"", "/quit\r"} {
		t.Run("then "+then, func(t *testing.T) {
			inScene(t, func(s *scene) {
				phone := startServer(s.T, s.w.n2, nil).arrive("alice")
				phone.types("/join #lobby\r")
				s.wait(2 * confirmTime)
				s.renew("lobby") // so that the next terminal begins there
				s.says("bob", "ops", "one")
				s.says("bob", "spare", "two")
				phone.sees("#ops 1")
				laptop := s.open(s.way, s.connection(), "ops")
				laptop.input(then)
				s.wait(confirmTime)
				s.renew("ops")
				synctest.Wait()
				if got := phone.screen(); strings.Contains(got, "#ops 1") || !strings.Contains(got, "#spare 1") {
					s.Errorf("the other terminal shows\n%s", got)
				}
			})
		})
	}
}
