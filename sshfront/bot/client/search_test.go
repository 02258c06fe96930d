package client

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"moniker/sshfront/reconnect"
)

func TestDarkFirstNodeDelaysLoginByOneStagger(t *testing.T) {
	var took [2]time.Duration
	for i, dark := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newSSHCluster(t, farRoundTrip)
			s.freeze("n1", dark)
			s.run()
			took[i] = s.timeRequest("sync")
			s.assertLog(map[bool]string{false: "n1 hello, n1 sync", true: "n2 hello, n2 sync"}[dark])
		})
	}
	if took[1]-took[0] != reconnect.Stagger {
		t.Errorf("the login takes %s, and %s with a dark node", took[0], took[1])
	}
}

// A user at limit.sessions would lose a session to a second login.
func TestSlowLoginIsNotRepeatedOnOtherNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSSHCluster(t, 0)
		s.delay.Store(int64(noQuorumTimeout - time.Millisecond))
		s.run()
		s.timeRequest("sync")
		s.assertLog("n1 hello, n1 sync")
	})
}

func TestNodeMayTakeLongForLoginOnlyAtSecondAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSSHCluster(t, 0)
		s.delay.Store(int64(2 * noQuorumTimeout))
		s.run()
		s.timeRequest("sync")
		s.assertLog("n1 hello, n2 hello, n1 hello, n1 sync")
		s.assertReports("n1: waiting for an answer, n1: does not answer, n2: does not answer, n1: <nil>")
	})
}

func TestRequestLeavesSilentNodeAfterOneSecond(t *testing.T) {
	// The handshake takes 7 round trips with TCP's, and the channel, the hello and the request one each.
	const failover = reconnect.Patience + 10*farRoundTrip
	for _, idle := range []time.Duration{0, 700 * time.Millisecond, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			s := loggedInAtFirstNode(t, farRoundTrip)
			<-time.After(idle)
			s.freeze("n1", true)
			if took := s.timeRequest("say"); took > failover+busyPingInterval {
				t.Errorf("after %s without requests, the failover takes %s", idle, took)
			}
			s.assertLog("n2 hello, n2 say")
			s.assertReports("n1: waiting for an answer, n1: does not answer, n2: <nil>")
		})
	}
}

func TestNodeThatFallsSilentDuringSlowRequestIsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := loggedInAtFirstNode(t, 0)
		s.delay.Store(int64(time.Hour))
		s.Send(Request{Do: "say"}, nil)
		<-time.After(time.Minute + time.Millisecond)
		s.assertLog("n1 say")
		s.assertReports("")
		s.delay.Store(0)
		s.freeze("n1", true)
		<-time.After(reconnect.Patience + busyPingInterval)
		s.assertLog("n2 hello, n2 say")
	})
}

func TestIdleClientPingsRarelyAndLeavesSilentNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := loggedInAtFirstNode(t, farRoundTrip)
		s.keepAlives.Store(0)
		<-time.After(100 * keepAliveInterval)
		if n := s.keepAlives.Load(); n > 110 {
			t.Errorf("%d keepalives in 100 intervals", n)
		}
		s.freeze("n1", true)
		<-time.After(keepAliveInterval + reconnect.Patience + 10*farRoundTrip)
		s.assertLog("n2 hello")
	})
}

func TestUnreadEventsDoNotLookLikeSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := loggedInAtFirstNode(t, farRoundTrip)
		s.Send(Request{Do: "flood"}, nil)
		<-time.After(time.Minute)
		s.timeRequest("say")
		s.assertLog("n1 flood, n1 say")
		s.assertReports("")
	})
}

func TestPauseOfOwnNetworkMovesNoClient(t *testing.T) {
	for _, do := range []string{"say", "command"} {
		synctest.Test(t, func(t *testing.T) {
			s := loggedInAtFirstNode(t, farRoundTrip)
			pause := func(on bool) {
				s.freeze("n1", on)
				s.freeze("n2", on)
			}
			pause(true)
			time.AfterFunc(2*time.Second, func() { pause(false) })
			s.timeRequest(do)
			<-time.After(time.Minute)
			s.assertLog("n1 " + do)
			s.assertReports("n1: waiting for an answer, n1: <nil>")
		})
	}
}

// On a fast network, a new connection can be ready before TCP resends what the old one lost in a pause.
func TestSlashCommandWaitsLongerForSilentNode(t *testing.T) {
	for silence, want := range map[time.Duration]string{
		reconnect.Patience + commandGrace - time.Millisecond: "",
		time.Minute: "unknown",
	} {
		synctest.Test(t, func(t *testing.T) {
			s := loggedInAtFirstNode(t, 0)
			s.freeze("n1", true)
			defer time.AfterFunc(silence, func() { s.freeze("n1", false) }).Stop()
			if _, err := s.Do(t.Context(), Request{Do: "command"}); errorCode(err) != want {
				t.Errorf("after a silence of %s the command ends with %v", silence, err)
			}
		})
	}
}

func TestWaitIsReportedOncePerOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := loggedInAtFirstNode(t, 0)
		s.freeze("n1", true)
		s.freeze("n2", true)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := s.Do(ctx, Request{Do: "say"}); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatal(err)
		}
		s.freeze("n2", false)
		s.timeRequest("sync")
		if got := s.drain(&s.reports); strings.Count(got, ErrWaiting.Error()) != 1 {
			t.Errorf("the reports are %s", got)
		}
	})
}

func TestSlowLoginSucceedsWhileOneNodeIsDark(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSSHCluster(t, 0)
		s.config.Nodes = func() []string { return []string{"n1", "n2", "n3"} }
		s.freeze("n3", true)
		s.delay.Store(int64(4 * time.Second))
		s.run()
		if took := s.timeRequest("sync"); took > helloTimeout {
			t.Errorf("the first request took %s", took)
		}
	})
}

// muteChannel is the connection to a node without quorum, which does not answer the hello.
type muteChannel struct{ *subsystemChannel }

func (muteChannel) Write(p []byte) (int, error) { return len(p), nil }

func TestSuccessorWithoutQuorumIsLeftSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSSHCluster(t, 0)
		s.config.Nodes = func() []string { return []string{"n1", "n2", "n3"} }
		var dials atomic.Int32
		s.config.Dial = func(ctx context.Context, node string) (io.ReadWriteCloser, error) {
			conn, err := s.dial(ctx, node)
			if err == nil && dials.Add(1) == 2 {
				return muteChannel{conn.(*subsystemChannel)}, nil
			}
			return conn, err
		}
		s.run()
		s.timeRequest("sync")
		s.freeze("n1", true)
		if took := s.timeRequest("say"); took > 2*noQuorumTimeout {
			t.Errorf("the post took %s", took)
		}
	})
}

func TestPermanentRefusalFromDialEndsRun(t *testing.T) {
	refusal := &Error{Code: "banned"}
	err := New(Config{
		Nodes: func() []string { return []string{"n1", "n2"} },
		Dial:  func(context.Context, string) (io.ReadWriteCloser, error) { return nil, refusal },
	}).Run(t.Context())
	if err != error(refusal) {
		t.Errorf("Run has returned %v", err)
	}
}
