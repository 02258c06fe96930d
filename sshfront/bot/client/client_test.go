package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"moniker/sshfront/reconnect"
)

func TestReconnectingClientSendsLastEventIDAndCurrentNick(t *testing.T) {
	runClientTest(t, Config{Nick: "wanted"}, func(s *clientFixture) {
		p, hello := s.accept()
		s.assertEqual("the first hello", hello, Request{Do: "hello", Nick: "wanted"})
		p.sendLines(greeting)
		p.conn.Close()

		p, hello = s.accept()
		s.assertEqual("the second hello", []any{p.node, hello}, []any{"n2", Request{Do: "hello", Nick: "echo", After: "10-1"}})
		s.startRequest(Request{Do: "say", ID: "a"})
		p.sendLines(strings.Replace(greeting, "10-1", "20-1", 1), messageEventJSON(11), `{"event":"named","nick":"other"}`, `{"event":"read"}`)
		p.sendDone("a")
		io.WriteString(p.conn, `{"event":"message","id":"12-1"`)
		p.conn.Close()

		p, hello = s.accept()
		s.assertEqual("the third hello", []any{p.node, hello}, []any{"n1", Request{Do: "hello", Nick: "other", After: "11-1"}})
		s.assertEqual("the events", s.drainEvents(), "hello 10-1, hello 20-1, message 11-1, named, read")
	})
}

func TestHelloDoesNotOverrideConfiguredResumePoint(t *testing.T) {
	runClientTest(t, Config{After: "5-1"}, func(s *clientFixture) {
		s.login().conn.Close()
		_, hello := s.accept()
		s.assertEqual("after", hello.After, "5-1")
	})
}

func TestUnknownEventTypeIsDelivered(t *testing.T) {
	runClientTest(t, Config{}, func(s *clientFixture) {
		s.login().sendLines(`{"event":"poll","votes":3,"text":["a","b"],"id":"11-1"}`)
		s.assertEqual("the events", s.drainEvents(), "hello 10-1, poll 11-1")
	})
}

func TestInFlightRequestsAreLimitedAndResentInOrder(t *testing.T) {
	runClientTest(t, Config{}, func(s *clientFixture) {
		var results []chan error
		for id := range strings.FieldsSeq("a b c d e f") {
			results = append(results, s.startRequest(Request{Do: "say", ID: id}))
		}
		p, _ := s.accept()
		s.assertEqual("before the hello", p.drainRequestIDs(), "")
		p.sendLines(greeting)
		s.assertEqual("at first", p.drainRequestIDs(), "a b c d")
		p.sendDone("a")
		p.sendDone("f") // "f" has not been sent yet
		s.assertEqual("after one answer", p.drainRequestIDs(), "e")
		p.conn.Close()
		p = s.login()
		s.assertEqual("at the next node", p.drainRequestIDs(), "b c d e")
		for id := range strings.FieldsSeq("b c d e f") {
			p.sendDone(id)
		}
		s.assertEqual("at last", p.drainRequestIDs(), "f")
		for _, result := range results {
			s.assertEqual("a result", []any{len(result), <-result}, []any{1, nil})
		}
	})
}

func TestGeneratedRequestIDIsStableAcrossReconnect(t *testing.T) {
	runClientTest(t, Config{}, func(s *clientFixture) {
		s.Send(Request{Do: "say"}, nil)
		s.Send(Request{Do: "say"}, nil)
		p := s.login()
		ids := p.drainRequestIDs()
		if all := strings.Fields(ids); len(all) != 2 || all[0] == all[1] {
			s.Errorf("the ids are %q", all)
		}
		p.conn.Close()
		s.assertEqual("the ids", s.login().drainRequestIDs(), ids)
	})
}

func TestSlashCommandIsNotResent(t *testing.T) {
	runClientTest(t, Config{}, func(s *clientFixture) {
		written := s.startRequest(Request{Do: "command", ID: "a"})
		for id := range strings.FieldsSeq("b c d") {
			s.startRequest(Request{Do: "say", ID: id})
		}
		s.startRequest(Request{Do: "command", ID: "e"})
		p := s.login()
		p.conn.Close()
		s.assertEqual("the requests", s.login().drainRequestIDs(), "b c d e")
		s.assertEqual("the error", errorCode(<-written), "unknown")
	})
}

func TestRequestOfPersonGoesOnlyToNodeThatAsksForConsent(t *testing.T) {
	runClientTest(t, Config{Person: true}, func(s *clientFixture) {
		result := make(chan error, 1)
		go func() {
			_, err := s.DoAsking(s.Context(), Request{Do: "leave", ID: "a"})
			result <- err
		}()
		s.assertEqual("at a node that does not ask", s.login().drainRequestIDs(), "")
		p, hello := s.accept()
		s.assertEqual("person", hello.Person, true)
		p.sendLines(strings.Replace(greeting, "{", `{"person":true,`, 1))
		s.assertEqual("at a node that asks", p.drainRequestIDs(), "a")
		p.sendDone("a")
		s.assertEqual("the error", <-result, nil)
	})
}

func TestDoAskingSendsNothingForProgram(t *testing.T) {
	runClientTest(t, Config{}, func(s *clientFixture) {
		p := s.login()
		_, err := s.DoAsking(s.Context(), Request{Do: "leave", ID: "a"})
		s.assertEqual("the result", []any{err, p.drainRequestIDs()}, []any{ErrNodeCannotAsk, ""})
	})
}

func TestRefusalIsReturnedAsError(t *testing.T) {
	runClientTest(t, Config{}, func(s *clientFixture) {
		result := s.startRequest(Request{Do: "say", ID: "a"})
		s.login().sendLines(`{"event":"refused","request":"a","error":"slow mode","text":"Wait.","wait_ms":1500}`)
		s.assertEqual("the error", <-result, &Error{"slow mode", "Wait.", 1500 * time.Millisecond})
	})
}

// The client must reject an oversized request itself. A node would just close the connection, and the client would
// not learn which request was at fault.
func TestUnsendableRequestFailsWithoutBlockingOthers(t *testing.T) {
	runClientTest(t, Config{}, func(s *clientFixture) {
		p := s.login()
		long := s.startRequest(Request{Do: "say", ID: "a", Text: strings.Repeat("\x00", 22_000)})
		late := s.startRequest(Request{Do: "history", ID: "b", Since: time.Date(10_000, 1, 1, 0, 0, 0, 0, time.UTC)})
		s.startRequest(Request{Do: "say", ID: "c"})
		if got := p.drainRequestIDs(); got != "c" || len(long) == 0 || len(late) == 0 {
			s.Fatalf("the node has got %q", got)
		}
		s.assertEqual("the errors", []string{errorCode(<-long), errorCode(<-late)}, []string{"too long", "bad request"})
	})
}

// A node remembers the request IDs of only the last few messages. If cancelling a request freed its in-flight slot,
// the client could send more messages than the node remembers. A retry of the oldest message would then be posted a
// second time.
func TestCancelledRequestCountsAsInFlightUntilAnswered(t *testing.T) {
	runClientTest(t, Config{}, func(s *clientFixture) {
		p := s.login()
		s.startRequest(Request{Do: "say", ID: "a"})
		for id := range strings.FieldsSeq("b c d e") {
			ctx, cancel := context.WithTimeout(s.Context(), time.Second)
			_, err := s.Do(ctx, Request{Do: "say", ID: id})
			cancel()
			s.assertEqual("the error", err, context.DeadlineExceeded)
		}
		s.startRequest(Request{Do: "say", ID: "f"})
		s.assertEqual("the requests", p.drainRequestIDs(), "a b c d")
		p.sendDone("b")
		s.assertEqual("after an answer", p.drainRequestIDs(), "f")
		p.conn.Close()
		s.assertEqual("at the next node", s.login().drainRequestIDs(), "a f")
	})
}

func TestClientFetchesAndConcatenatesAllPages(t *testing.T) {
	runClientTest(t, Config{}, func(s *clientFixture) {
		p := s.login()
		go func() {
			for r := range p.lines {
				rest := map[string]string{"": `[{"nick":"a"}],"next":"a"}`, "a": `[{"nick":"b"}]}`}[r.Page]
				fmt.Fprintf(p.conn, `{"event":"done","request":%q,"users":%s`+"\n", r.ID, rest)
			}
		}()
		all, err := s.All(s.Context(), Request{Do: "who"})
		s.assertEqual("the result", []any{all.Users, err}, []any{[]User{{Nick: "a"}, {Nick: "b"}}, nil})
	})
}

func TestClientFailsOverAfterProlongedQuorumLoss(t *testing.T) {
	const cutOff = `{"event":"cut off","text":"no majority"}`
	runClientTest(t, Config{}, func(s *clientFixture) {
		p := s.login()
		p.sendLines(cutOff)
		s.assertNoDialOrExit(noQuorumTimeout - time.Millisecond)
		p.sendLines(`{"event":"serving"}`)
		s.assertNoDialOrExit(time.Hour)
		p.sendLines(cutOff)
		s.assertEqual("the next node", s.login().node, "n2")
		s.assertReported("n1: no majority", "n1: <nil>", "n1: no majority", "n1: has no majority", "n2: <nil>")
		s.assertEqual("the events", s.drainEvents(), "hello 10-1, hello 10-1")
	})
	runClientTest(t, Config{Nodes: func() []string { return []string{"only"} }}, func(s *clientFixture) {
		s.login().sendLines(cutOff)
		s.assertNoDialOrExit(time.Hour)
	})
}

func TestNodeThatNeverAnswersHelloFailsAfterTimeout(t *testing.T) {
	runClientTest(t, Config{Nodes: func() []string { return []string{"only"} }}, func(s *clientFixture) {
		s.accept()
		s.assertNoDialOrExit(helloTimeout - time.Millisecond)
		s.assertEqual("the error", s.awaitRunResult().Error(), "only: does not answer")
		s.assertReported("only: waiting for an answer", "only: does not answer")
	})
}

// The connections of this fixture, like those of OpenSSH, show no answer before the hello.
func TestOnlyNodeThatAnswersHelloFirstIsUsed(t *testing.T) {
	for winner := range 2 {
		runClientTest(t, Config{}, func(s *clientFixture) {
			began := time.Now()
			s.startRequest(Request{Do: "say", ID: "a"})
			var nodes [2]*fakeNodeConn
			nodes[0], _ = s.accept()
			nodes[1], _ = s.accept()
			s.assertEqual("the delay", time.Since(began), reconnect.Stagger)
			nodes[winner].sendLines(greeting, messageEventJSON(11))
			nodes[1-winner].sendLines(greeting, messageEventJSON(11))
			s.assertEqual("the winner's requests", nodes[winner].drainRequestIDs(), "a")
			_, open := <-nodes[1-winner].lines
			s.assertEqual("the loser has a request", open, false)
			s.assertEqual("the events", s.drainEvents(), "hello 10-1, message 11-1")
			s.assertNoDialOrExit(time.Hour)
			s.assertReported()
		})
	}
}

func TestPermanentRefusalDoesNotWaitForSilentNode(t *testing.T) {
	runClientTest(t, Config{Persist: true}, func(s *clientFixture) {
		began := time.Now()
		s.accept()
		p, _ := s.accept()
		p.sendBye("erased")
		s.assertEqual("the result", []any{errorCode(s.awaitRunResult()), time.Since(began)}, []any{"erased", reconnect.Stagger})
	})
}

func TestRecoveredNodeIsFoundWhileAnotherIsSilent(t *testing.T) {
	runClientTest(t, Config{Persist: true}, func(s *clientFixture) {
		s.accept()
		s.setDown("n2", true)
		s.assertNoDialOrExit(time.Second)
		s.setDown("n2", false)
		began := time.Now()
		s.assertEqual("the node", s.login().node, "n2")
		s.assertEqual("it is found soon", time.Since(began) < 2*time.Second, true)
	})
}

func TestClientTriesOtherNodesForMissedMessages(t *testing.T) {
	for _, persist := range []bool{false, true} {
		runClientTest(t, Config{After: "5-1", Persist: persist}, func(s *clientFixture) {
			began := time.Now()
			for time.Since(began) < time.Minute {
				p, hello := s.accept()
				s.assertEqual("after", hello.After, "5-1")
				p.sendLines(greeting, `{"event":"skipped","after":"5-1","incomplete":true}`, messageEventJSON(8))
				if got := s.drainEvents(); got != "hello 10-1" {
					s.assertEqual("the events", got, "hello 10-1, skipped, message 8-1")
					break
				}
			}
			s.assertEqual("the time of the search", time.Since(began), map[bool]time.Duration{false: gapSearchTimeout, true: time.Minute}[persist])
		})
	}
}

func TestClientStopsOnlyOnPermanentErrors(t *testing.T) {
	for _, c := range []struct {
		bye                      string
		admitted, persist, final bool
	}{
		{"erased", true, true, true},
		{"erased", false, false, true},
		{"not allowed", true, false, true},
		{"not allowed", false, true, false},
		{"session ended", true, false, true},
		{"session ended", true, true, false},
		{"name taken", false, false, true},
		{"limit", false, false, true},
		{"limit", true, false, false},
		{"unreachable", false, false, false},
		{"stopping", true, false, false},
		{"silent", true, false, false},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			runClientTest(t, Config{Persist: c.persist}, func(s *clientFixture) {
				pending := s.startRequest(Request{Do: "say"})
				p, _ := s.accept()
				if c.admitted {
					p.sendLines(greeting)
				}
				p.sendBye(c.bye)
				if !c.final {
					s.assertEqual("the next node", s.login().node, "n2")
					return
				}
				s.assertEqual("the error", errorCode(s.awaitRunResult()), c.bye)
				s.assertEqual("the errors of requests", []error{<-pending, <-s.startRequest(Request{Do: "say"})}, []error{ErrClosed, ErrClosed})
			})
		})
	}
}

func TestFailedFirstLoginIsRetriedOnlyIfPersistOptionIsSet(t *testing.T) {
	for _, persist := range []bool{false, true} {
		runClientTest(t, Config{Persist: persist}, func(s *clientFixture) {
			p, _ := s.accept()
			s.setDown("n1", true)
			s.setDown("n2", true)
			p.conn.Close()
			if !persist {
				s.assertEqual("the error", s.awaitRunResult().Error(), "n1: the connection has ended\nn2: is down")
				return
			}
			s.assertNoDialOrExit(10*reconnectInterval - time.Millisecond)
			s.mu.Lock()
			s.assertEqual("the attempts", len(s.reports), 2*10)
			s.mu.Unlock()
			s.setDown("n2", false)
			s.assertEqual("the node", s.login().node, "n2")
		})
	}
}

func TestClientSkipsNodeWithoutRequiredRequestType(t *testing.T) {
	runClientTest(t, Config{Needs: "sync"}, func(s *clientFixture) {
		s.startRequest(Request{Do: "sync", ID: "a"})
		old, _ := s.accept()
		old.sendLines(`{"event":"hello","version":1,"id":"9-1","nick":"echo"}`)
		s.assertEqual("the requests", []string{old.drainRequestIDs(), s.login().drainRequestIDs()}, []string{"", "a"})
		s.assertEqual("the events", s.drainEvents(), "hello 10-1")
	})
}

func TestQuitRequestStopsClientAndPreservesQueuedEvents(t *testing.T) {
	runClientTest(t, Config{Persist: true}, func(s *clientFixture) {
		quit, p := s.startRequest(Request{Do: "quit", ID: "a"}), s.login()
		p.sendLines(messageEventJSON(11))
		p.sendDone("a")
		s.assertEqual("the results", []error{<-quit, s.awaitRunResult()}, []error{nil, nil})
		s.assertEqual("the events", s.drainEvents(), "hello 10-1, message 11-1")
		_, err := s.Poll()
		s.assertEqual("the last error", err, ErrClosed)
	})
}

func TestEventIteratorsStopWhenRunReturns(t *testing.T) {
	runClientTest(t, Config{}, func(s *clientFixture) {
		p := s.login()
		var ended atomic.Int32
		for range 3 {
			go func() {
				for range s.Events(s.Context()) {
				}
				ended.Add(1)
			}()
		}
		synctest.Wait()
		s.stop()
		s.assertEqual("the error", s.awaitRunResult(), nil)
		synctest.Wait()
		s.assertEqual("the loops that have ended", ended.Load(), int32(3))
		if _, err := p.conn.Write([]byte("\n")); !errors.Is(err, io.ErrClosedPipe) {
			s.Errorf("the connection is open: %v", err)
		}
	})
}

// flood sends n message events in the background, and then answers a request. The returned counter shows how many of
// the messages the client has read.
func (c *fakeNodeConn) flood(n int) *atomic.Int32 {
	var read atomic.Int32
	go func() {
		for i := range n {
			if _, err := io.WriteString(c.conn, messageEventJSON(11+i)+"\n"); err == nil {
				read.Add(1)
			}
		}
		fmt.Fprintf(c.conn, `{"event":"done","request":%q,"id":"999-1"}`+"\n", (<-c.lines).ID)
	}()
	synctest.Wait()
	return &read
}

func TestClientStopsReadingWhenEventQueueIsFull(t *testing.T) {
	runClientTest(t, Config{}, func(s *clientFixture) {
		p := s.login()
		s.drainEvents()
		read := p.flood(3 * maxEvents)
		s.assertNoDialOrExit(time.Hour)
		s.assertEqual("the events that are read", read.Load(), int32(maxEvents+1)) // one waits for its place in the queue
		next := 11
		for e := range s.Events(s.Context()) {
			s.assertEqual("the id", e.ID, fmt.Sprint(next, "-1"))
			next++
			if next == 11+3*maxEvents {
				break
			}
		}
	})
}

func TestClientCanBeCancelledWhileEventQueueIsFull(t *testing.T) {
	runClientTest(t, Config{}, func(s *clientFixture) {
		s.login().flood(2 * maxEvents)
		s.stop()
		s.assertEqual("the error", s.awaitRunResult(), nil)
	})
}

func TestSendingRequestFromEventHandlerDoesNotDeadlock(t *testing.T) {
	runClientTest(t, Config{}, func(s *clientFixture) {
		s.login().flood(3 * maxEvents)
		ctx, cancel := context.WithTimeout(s.Context(), time.Hour)
		defer cancel()
		for range s.Events(ctx) {
			synctest.Wait() // so that the queue is full again
			answer, err := s.Do(ctx, Request{Do: "say", ID: "a"})
			s.assertEqual("the result", []any{answer.ID, err}, []any{"999-1", nil})
			break
		}
		s.assertEqual("the events that wait", strings.Count(s.drainEvents(), "message"), 3*maxEvents)
	})
}

func TestLoggingCallbackSuppressesRepeatedErrors(t *testing.T) {
	var out strings.Builder
	log, down := LogTo(&out), errors.New("is down")
	for _, err := range []error{down, down, nil, down} {
		log("n1", err)
	}
	if want := "n1: is down\nn1: connected\nn1: is down\n"; out.String() != want {
		t.Errorf("the log is %q, want %q", out.String(), want)
	}
}
