package host_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/id"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
)

// confirmTime is the part of the time between two renewals in which a client is asked what it has received.
const confirmTime = 2300 * time.Millisecond

// hasRead checks whether the next renewal stores that alice has read a message of #ops.
func hasRead(s *fronttest.Scene, message id.Event, want bool) {
	s.Helper()
	if at := s.Renew("ops"); message.After(at) == want {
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
			fronttest.InScene(t, func(s *fronttest.Scene) {
				c := s.Connection()
				if client == "ServerAliveInterval" {
					defer s.Wait(2 * time.Second)
					defer c.Close()
					go sendKeepalives(c)
				}
				s.Open(fronttest.WayNamed(strings.Replace(client, "ServerAliveInterval", "terminal", 1)), c, "ops")
				for range 3 {
					message := s.Says("bob", "ops", "news")
					s.Wait(confirmTime)
					hasRead(s, message, true)
				}
			})
		})
	}
}

func TestClientsOwnKeepalivesConfirmNothing(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		alice, tap := fronttest.StartServer(s.T, s.World.N2, nil).Tapped("alice")
		defer s.Wait(2 * time.Second)
		defer alice.Client.Close()
		go sendKeepalives(alice.Client)
		alice.Types("/join #ops\r")
		s.Settle()
		tap.Shut()
		s.Says("bob", "ops", "ends the read that is in progress")
		s.Settle()
		message := s.Says("bob", "ops", "never received")
		s.Wait(10 * confirmTime)
		hasRead(s, message, false)
		tap.Open()
		s.Wait(2 * confirmTime)
		hasRead(s, message, true)
	})
}

func TestBusyRoomCostsFewRoundTrips(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		h := fronttest.StartServer(s.T, s.World.N2, nil)
		nc, err := h.Connect()
		s.Must(err)
		sc, chans, requests, err := ssh.NewClientConn(nc, h.Addr, testkey.ClientConfig("alice", ssh.PublicKeys(testkey.Of("alice"))))
		s.Must(err)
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
		h.Open(client, true, 80, 24).Types("/join #ops\r")
		s.Settle()
		asked.Store(0)
		for n := range 100 {
			s.Says("bob", "ops", fmt.Sprint("line ", n))
			s.Wait(confirmTime / 25)
		}
		if n := asked.Load(); n < 3 || n > 5 {
			s.Errorf("the client was asked %d times", n)
		}
	})
}

func TestMarksThatMonikerChatBringsCount(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		alice := fronttest.Carry(s.T, "alice", fronttest.StartServer(s.T, s.World.N1, nil), fronttest.StartServer(s.T, s.World.N2, nil))
		alice.Types("/join #ops\r")
		s.Settle()
		message := s.Says("bob", "ops", "news")
		alice.Sees("news")
		alice.Types("/join #spare\r")
		alice.Sees("#spare alice> ")
		alice.Kill("n1")
		alice.Sees("reconnected to n2")
		hasRead(s, message, false)
		s.Wait(confirmTime)
		hasRead(s, message, true)
	})
}

func TestOrderlyStopLosesNoMarks(t *testing.T) {
	for _, name := range []string{"terminal", "moniker chat"} {
		t.Run(name, func(t *testing.T) {
			fronttest.InScene(t, func(s *fronttest.Scene) {
				h := fronttest.StartServer(s.T, s.World.N2, nil)
				if name == "terminal" {
					h.Arrive("alice").Types("/join #ops\r")
				} else {
					fronttest.Carry(s.T, "alice", h).Types("/join #ops\r")
				}
				s.Settle()
				message := s.Says("bob", "ops", "news")
				synctest.Wait()
				s.Must(h.Stop())
				hasRead(s, message, true)
			})
		})
	}
}

func TestAllTerminalsFollowWhatIsRead(t *testing.T) {
	for _, then := range []string{"", "/quit\r"} {
		t.Run("then "+then, func(t *testing.T) {
			fronttest.InScene(t, func(s *fronttest.Scene) {
				phone := fronttest.StartServer(s.T, s.World.N2, nil).Arrive("alice")
				phone.Types("/join #lobby\r")
				s.Wait(2 * confirmTime)
				s.Renew("lobby") // so that the next terminal begins there
				s.Says("bob", "ops", "one")
				s.Says("bob", "spare", "two")
				phone.Sees("#ops 1")
				laptop := s.Open(s.Way, s.Connection(), "ops")
				laptop.Input(then)
				s.Wait(confirmTime)
				s.Renew("ops")
				synctest.Wait()
				if got := phone.Screen(); strings.Contains(got, "#ops 1") || !strings.Contains(got, "#spare 1") {
					s.Errorf("the other terminal shows\n%s", got)
				}
			})
		})
	}
}
