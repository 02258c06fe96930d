package client

import (
	"context"
	"testing"
	"time"
)

// loginAs accepts the next connection, checks which session its hello replaces, and greets it with a session.
func (f *clientFixture) loginAs(session, replaced string) *fakeNodeConn {
	f.Helper()
	p, hello := f.accept()
	f.assertEqual("the session that "+session+" replaces", hello.Replaces, replaced)
	p.sendLines(`{"event":"hello","version":1,"id":"10-1","nick":"echo","session":"` + session + `"}`)
	return p
}

func TestHelloReplacesOnlySessionWithUnansweredRequest(t *testing.T) {
	runClientTest(t, Config{}, func(s *clientFixture) {
		s.startRequest(Request{Do: "topic", ID: "a"})
		s.loginAs("first", "").conn.Close()
		p := s.loginAs("second", "first")
		p.sendDone("a")
		p.conn.Close()
		s.loginAs("third", "")
	})
}

func TestHelloReplacesSessionUntilLoginSucceeds(t *testing.T) {
	runClientTest(t, Config{}, func(s *clientFixture) {
		s.startRequest(Request{Do: "command", ID: "a"}) // fails when the connection ends
		s.loginAs("first", "").conn.Close()
		p, _ := s.accept()
		p.sendBye("unreachable")
		s.loginAs("third", "first")
	})
}

func TestHelloReplacesSessionOfCancelledRequest(t *testing.T) {
	runClientTest(t, Config{}, func(s *clientFixture) {
		p := s.loginAs("first", "")
		ctx, cancel := context.WithTimeout(s.Context(), time.Second)
		defer cancel()
		_, err := s.Do(ctx, Request{Do: "topic"})
		s.assertEqual("the error", err, context.DeadlineExceeded)
		p.conn.Close()
		s.loginAs("second", "first")
	})
}

func TestHelloReplacesSessionOfCommandWithUnknownOutcome(t *testing.T) {
	runClientTest(t, Config{}, func(s *clientFixture) {
		s.startRequest(Request{Do: "command", ID: "a"})
		p := s.loginAs("first", "")
		p.sendLines(`{"event":"refused","request":"a","error":"unknown"}`)
		p.conn.Close()
		s.loginAs("second", "first")
	})
}
