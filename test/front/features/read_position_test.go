package features

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// confirmTime is how long a test waits for the server to ask a client to confirm what it has received. It is shorter
// than the lease renewal interval.
const confirmTime = 2300 * time.Millisecond

// checkMarkedRead renews the lease and checks whether alice's stored read position in #ops covers the message.
func checkMarkedRead(s *fronttest.Fixture, message id.Event, want bool) {
	s.Helper()
	if at := s.CommitReadPositions("ops"); message.After(at) == want {
		s.Errorf("alice has read up to %v; the message %v should be read: %v", at, message, want)
	}
}

// sendKeepalives sends a keepalive every second until the connection ends, like OpenSSH with ServerAliveInterval.
func sendKeepalives(c *ssh.Client) {
	for range time.Tick(time.Second) {
		if _, _, err := c.SendRequest("keepalive@openssh.com", false, nil); err != nil {
			return
		}
	}
}

func TestReceivedMessagesAreMarkedReadRegardlessOfKeepalives(t *testing.T) {
	for _, client := range []string{"terminal", "ServerAliveInterval", "moniker chat"} {
		t.Run(client, func(t *testing.T) {
			fronttest.WithFixture(t, func(s *fronttest.Fixture) {
				c := s.MustDial()
				if client == "ServerAliveInterval" {
					defer s.Wait(2 * time.Second)
					defer c.Close()
					go sendKeepalives(c)
				}
				alice := s.Open(fronttest.InterfaceByName(strings.Replace(client, "ServerAliveInterval", "terminal", 1)), c, "ops")
				for range 3 {
					message := s.Post("bob", "ops", "news")
					synctest.Wait()
					alice.Input("x")
					s.Wait(confirmTime)
					checkMarkedRead(s, message, true)
				}
			})
		})
	}
}

func TestLongLeaseDoesNotDelayConfirmations(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.Cluster.Set(setting.LeaseTTL, int64(100*id.Second))
		s.Cluster.Set(setting.KeepaliveInterval, int64(30*id.Second))
		alice := s.Open(fronttest.InterfaceByName("terminal"), s.MustDial(), "ops")
		s.Wait(2 * confirmTime)
		message := s.Post("bob", "ops", "news")
		synctest.Wait()
		alice.Input("x")
		s.Wait(confirmTime + 100*time.Millisecond)
		checkMarkedRead(s, message, true)
	})
}

func TestClientKeepalivesDoNotMarkMessagesRead(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		alice, tap := fronttest.StartServer(s.T, s.Cluster.N2, nil).LogInPausable("alice")
		defer s.Wait(2 * time.Second)
		defer alice.Client.Close()
		go sendKeepalives(alice.Client)
		alice.Type("/join #ops\r")
		s.WaitIdle()
		tap.Pause()
		s.Post("bob", "ops", "ends the read that is in progress")
		s.WaitIdle()
		message := s.Post("bob", "ops", "never received")
		s.WaitIdle()
		alice.Type("x")
		s.Wait(10 * confirmTime)
		checkMarkedRead(s, message, false)
		tap.Resume()
		s.Wait(2 * confirmTime)
		checkMarkedRead(s, message, true)
	})
}

func TestReadConfirmationsAreBatchedInBusyRoom(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		h := fronttest.StartServer(s.T, s.Cluster.N2, nil)
		nc, err := h.Connect()
		s.Must(err)
		sc, chans, requests, err := ssh.NewClientConn(nc, h.Addr, testkey.Login("alice", "alice"))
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
		alice := h.OpenShell(client, true, 80, 24)
		alice.Type("/join #ops\r")
		s.WaitIdle()
		asked.Store(0)
		for n := range 100 {
			s.Post("bob", "ops", fmt.Sprint("line ", n))
			s.Wait(confirmTime / 25)
			alice.Type("x")
		}
		if n := asked.Load(); n < 3 || n > 5 {
			s.Errorf("the client was asked %d times", n)
		}
	})
}

func TestChatClientRestoresReadPositionsAfterReconnect(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		alice := fronttest.StartChatClient(s.T, "alice", fronttest.StartServer(s.T, s.Cluster.N1, nil), fronttest.StartServer(s.T, s.Cluster.N2, nil))
		alice.Type("/join #ops\r")
		s.WaitIdle()
		message := s.Post("bob", "ops", "news")
		alice.WaitForText("news")
		alice.Type("/join #spare\r")
		alice.WaitForText("#spare alice> ")
		alice.MakeNodeUnreachable("n2") // n2 may store the position as soon as alice arrives
		alice.MakeNodeUnreachable("n1")
		s.Wait(confirmTime)
		checkMarkedRead(s, message, false)
		alice.MakeNodeReachable("n2")
		alice.WaitForText("reconnected to n2")
		s.Wait(confirmTime)
		checkMarkedRead(s, message, true)
	})
}

func TestGracefulShutdownSavesReadPositions(t *testing.T) {
	for _, name := range []string{"terminal", "moniker chat"} {
		t.Run(name, func(t *testing.T) {
			fronttest.WithFixture(t, func(s *fronttest.Fixture) {
				h := fronttest.StartServer(s.T, s.Cluster.N2, nil)
				var alice fronttest.Terminal
				if name == "terminal" {
					alice = h.LogIn("alice")
				} else {
					alice = fronttest.StartChatClient(s.T, "alice", h)
				}
				alice.Type("/join #ops\r")
				s.WaitIdle()
				message := s.Post("bob", "ops", "news")
				synctest.Wait()
				alice.Type("x")
				synctest.Wait()
				s.Must(h.Stop())
				checkMarkedRead(s, message, true)
			})
		})
	}
}

func TestReadPositionSyncsAcrossTerminals(t *testing.T) {
	for _, then := range []string{"", "/quit\r"} {
		t.Run("then "+then, func(t *testing.T) {
			fronttest.WithFixture(t, func(s *fronttest.Fixture) {
				phone := fronttest.StartServer(s.T, s.Cluster.N2, nil).LogIn("alice")
				phone.Type("/join #lobby\r")
				s.Wait(2 * confirmTime)
				s.CommitReadPositions("lobby") // so that the next terminal starts in the lobby
				s.Post("bob", "ops", "one")
				s.Post("bob", "spare", "two")
				phone.WaitForText("#ops 1")
				laptop := s.Open(s.Interface, s.MustDial(), "ops")
				laptop.Input(then)
				s.Wait(confirmTime)
				s.CommitReadPositions("ops")
				synctest.Wait()
				if got := phone.Screen(); strings.Contains(got, "#ops 1") || !strings.Contains(got, "#spare 1") {
					s.Errorf("the other terminal shows\n%s", got)
				}
			})
		})
	}
}
