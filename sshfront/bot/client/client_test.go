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
)

func TestClientResumesAfterItsLastEventUnderItsPresentName(t *testing.T) {
	play(t, Config{Nick: "wanted"}, func(s *script) {
		p, hello := s.accept()
		s.equal("the first hello", hello, Request{Do: "hello", Nick: "wanted"})
		p.sends(greeting)
		p.conn.Close()

		p, hello = s.accept()
		s.equal("the second hello", []any{p.node, hello}, []any{"n2", Request{Do: "hello", Nick: "echo", After: "10-1"}})
		s.start(Request{Do: "say", ID: "a"})
		p.sends(strings.Replace(greeting, "10-1", "20-1", 1), message(11), `{"event":"named","nick":"other"}`, `{"event":"read"}`)
		p.answers("a")
		io.WriteString(p.conn, `{"event":"message","id":"12-1"`)
		p.conn.Close()

		p, hello = s.accept()
		s.equal("the third hello", []any{p.node, hello}, []any{"n1", Request{Do: "hello", Nick: "other", After: "11-1"}})
		s.equal("the events", s.taken(), "hello 10-1, hello 20-1, message 11-1, named, read")
	})
}

func TestHelloDoesNotReplaceTheAfterOfTheConfig(t *testing.T) {
	play(t, Config{After: "5-1"}, func(s *script) {
		s.login().conn.Close()
		_, hello := s.accept()
		s.equal("after", hello.After, "5-1")
	})
}

func TestEventOfALaterReleaseIsDelivered(t *testing.T) {
	play(t, Config{}, func(s *script) {
		s.login().sends(`{"event":"poll","votes":3,"text":["a","b"],"id":"11-1"}`)
		s.equal("the events", s.taken(), "hello 10-1, poll 11-1")
	})
}

func TestFourRequestsAreInFlightAndAreSentAgainInOrder(t *testing.T) {
	play(t, Config{}, func(s *script) {
		var results []chan error
		for _, id := range strings.Fields("a b c d e f") {
			results = append(results, s.start(Request{Do: "say", ID: id}))
		}
		p, _ := s.accept()
		s.equal("before the hello", p.got(), "")
		p.sends(greeting)
		s.equal("at first", p.got(), "a b c d")
		p.answers("a")
		p.answers("f") // which was not sent
		s.equal("after one answer", p.got(), "e")
		p.conn.Close()
		p = s.login()
		s.equal("at the next node", p.got(), "b c d e")
		for _, id := range strings.Fields("b c d e f") {
			p.answers(id)
		}
		s.equal("at last", p.got(), "f")
		for _, result := range results {
			s.equal("a result", []any{len(result), <-result}, []any{1, nil})
		}
	})
}

func TestRequestKeepsTheIDThatTheClientHasMade(t *testing.T) {
	play(t, Config{}, func(s *script) {
		s.Send(Request{Do: "say"}, nil)
		s.Send(Request{Do: "say"}, nil)
		p := s.login()
		ids := p.got()
		if all := strings.Fields(ids); len(all) != 2 || all[0] == all[1] {
			s.Errorf("the ids are %q", all)
		}
		p.conn.Close()
		s.equal("the ids", s.login().got(), ids)
	})
}

func TestCommandIsNotSentAgain(t *testing.T) {
	play(t, Config{}, func(s *script) {
		written := s.start(Request{Do: "command", ID: "a"})
		for _, id := range strings.Fields("b c d") {
			s.start(Request{Do: "say", ID: id})
		}
		s.start(Request{Do: "command", ID: "e"})
		p := s.login()
		p.conn.Close()
		s.equal("the requests", s.login().got(), "b c d e")
		s.equal("the error", codeOf(<-written), "unknown")
	})
}

func TestRequestThatNeedsConsentNeverReachesANodeThatCannotAsk(t *testing.T) {
	play(t, Config{Person: true}, func(s *script) {
		result := make(chan error, 1)
		leave := func() {
			_, err := s.DoAsking(s.Context(), Request{Do: "leave", ID: "a"})
			result <- err
		}
		go leave()
		p, hello := s.accept()
		s.equal("person", hello.Person, true)
		p.sends(strings.Replace(greeting, "{", `{"person":true,`, 1))
		s.equal("at a node that asks", p.got(), "a")
		s.start(Request{Do: "say", ID: "b"})
		p.conn.Close()
		p = s.login()
		s.equal("after the failover", p.got(), "b")
		s.equal("the error", <-result, ErrNodeCannotAsk)
		leave()
		s.equal("a later request", []any{<-result, p.got()}, []any{ErrNodeCannotAsk, ""})
	})
}

func TestRefusalIsAnError(t *testing.T) {
	play(t, Config{}, func(s *script) {
		result := s.start(Request{Do: "say", ID: "a"})
		s.login().sends(`{"event":"refused","request":"a","error":"slow mode","text":"Wait.","wait_ms":1500}`)
		s.equal("the error", <-result, &Error{"slow mode", "Wait.", 1500 * time.Millisecond})
	})
}

// A node ends the connection at a line that is too long, and cannot say which request that was.
func TestRequestThatCannotBeSentIsRefusedAndHoldsUpNoOther(t *testing.T) {
	play(t, Config{}, func(s *script) {
		p := s.login()
		long := s.start(Request{Do: "say", ID: "a", Text: strings.Repeat("\x00", 22_000)})
		late := s.start(Request{Do: "history", ID: "b", Since: time.Date(10_000, 1, 1, 0, 0, 0, 0, time.UTC)})
		s.start(Request{Do: "say", ID: "c"})
		if got := p.got(); got != "c" || len(long) == 0 || len(late) == 0 {
			s.Fatalf("the node has got %q", got)
		}
		s.equal("the errors", []string{codeOf(<-long), codeOf(<-late)}, []string{"too long", "bad request"})
	})
}

// A node remembers only the ids of the last few messages, so it could say the first one twice if more were sent.
func TestCancelledRequestCountsUntilItIsAnswered(t *testing.T) {
	play(t, Config{}, func(s *script) {
		p := s.login()
		s.start(Request{Do: "say", ID: "a"})
		for _, id := range strings.Fields("b c d e") {
			ctx, cancel := context.WithTimeout(s.Context(), time.Second)
			_, err := s.Do(ctx, Request{Do: "say", ID: id})
			cancel()
			s.equal("the error", err, context.DeadlineExceeded)
		}
		s.start(Request{Do: "say", ID: "f"})
		s.equal("the requests", p.got(), "a b c d")
		p.answers("b")
		s.equal("after an answer", p.got(), "f")
		p.conn.Close()
		s.equal("at the next node", s.login().got(), "a f")
	})
}

func TestAllJoinsPages(t *testing.T) {
	play(t, Config{}, func(s *script) {
		p := s.login()
		go func() {
			for r := range p.lines {
				rest := map[string]string{"": `[{"nick":"a"}],"next":"a"}`, "a": `[{"nick":"b"}]}`}[r.Page]
				fmt.Fprintf(p.conn, `{"event":"done","request":%q,"users":%s`+"\n", r.ID, rest)
			}
		}()
		all, err := s.All(s.Context(), Request{Do: "who"})
		s.equal("the result", []any{all.Users, err}, []any{[]User{{Nick: "a"}, {Nick: "b"}}, nil})
	})
}

func TestClientLeavesANodeThatStaysCutOff(t *testing.T) {
	const cutOff = `{"event":"cut off","text":"no majority"}`
	play(t, Config{}, func(s *script) {
		p := s.login()
		p.sends(cutOff)
		s.staysFor(cutOffTime - time.Millisecond)
		p.sends(`{"event":"serving"}`)
		s.staysFor(time.Hour)
		p.sends(cutOff)
		s.equal("the next node", s.login().node, "n2")
		s.hasReported("n1: no majority", "n1: <nil>", "n1: no majority", "n1: has no majority", "n2: <nil>")
		s.equal("the events", s.taken(), "hello 10-1, hello 10-1")
	})
	play(t, Config{Nodes: func() []string { return []string{"only"} }}, func(s *script) {
		s.login().sends(cutOff)
		s.staysFor(time.Hour)
	})
}

func TestClientLeavesANodeThatDoesNotAnswerItsHello(t *testing.T) {
	play(t, Config{}, func(s *script) {
		s.accept()
		s.equal("the next node", s.login().node, "n2")
		s.staysFor(time.Hour)
	})
}

func TestClientLooksForANodeThatHasTheMissedMessages(t *testing.T) {
	for _, persist := range []bool{false, true} {
		play(t, Config{After: "5-1", Persist: persist}, func(s *script) {
			began := time.Now()
			for time.Since(began) < time.Minute {
				p, hello := s.accept()
				s.equal("after", hello.After, "5-1")
				p.sends(greeting, `{"event":"skipped","after":"5-1","incomplete":true}`, message(8))
				if got := s.taken(); got != "hello 10-1" {
					s.equal("the events", got, "hello 10-1, skipped, message 8-1")
					break
				}
			}
			s.equal("the time of the search", time.Since(began), map[bool]time.Duration{false: gapTime, true: time.Minute}[persist])
		})
	}
}

func TestWhichEndsAreFinal(t *testing.T) {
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
			play(t, Config{Persist: c.persist}, func(s *script) {
				pending := s.start(Request{Do: "say"})
				p, _ := s.accept()
				if c.admitted {
					p.sends(greeting)
				}
				p.says(c.bye)
				if !c.final {
					s.equal("the next node", s.login().node, "n2")
					return
				}
				s.equal("the error", codeOf(s.result()), c.bye)
				s.equal("the errors of requests", []error{<-pending, <-s.start(Request{Do: "say"})}, []error{ErrClosed, ErrClosed})
			})
		})
	}
}

func TestClientThatWasNeverLetInGivesUpUnlessItPersists(t *testing.T) {
	for _, persist := range []bool{false, true} {
		play(t, Config{Persist: persist}, func(s *script) {
			p, _ := s.accept()
			s.setDown("n1", true)
			s.setDown("n2", true)
			p.conn.Close()
			if !persist {
				s.equal("the error", s.result().Error(), "n1: the connection has ended\nn2: is down")
				return
			}
			s.staysFor(10*pause - time.Millisecond)
			s.mu.Lock()
			s.equal("the attempts", len(s.troubles), 2*10)
			s.mu.Unlock()
			s.setDown("n2", false)
			s.equal("the node", s.login().node, "n2")
		})
	}
}

func TestClientPassesANodeThatLacksWhatItNeeds(t *testing.T) {
	play(t, Config{Needs: "sync"}, func(s *script) {
		s.start(Request{Do: "sync", ID: "a"})
		old, _ := s.accept()
		old.sends(`{"event":"hello","version":1,"id":"9-1","nick":"echo"}`)
		s.equal("the requests", []string{old.got(), s.login().got()}, []string{"", "a"})
		s.equal("the events", s.taken(), "hello 10-1")
	})
}

func TestQuitEndsRunAndKeepsTheEvents(t *testing.T) {
	play(t, Config{Persist: true}, func(s *script) {
		quit, p := s.start(Request{Do: "quit", ID: "a"}), s.login()
		p.sends(message(11))
		p.answers("a")
		s.equal("the results", []error{<-quit, s.result()}, []error{nil, nil})
		s.equal("the events", s.taken(), "hello 10-1, message 11-1")
		_, err := s.Poll()
		s.equal("the last error", err, ErrClosed)
	})
}

func TestEndOfRunEndsEachLoopOverEvents(t *testing.T) {
	play(t, Config{}, func(s *script) {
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
		s.equal("the error", s.result(), nil)
		synctest.Wait()
		s.equal("the loops that have ended", ended.Load(), int32(3))
		if _, err := p.conn.Write([]byte("\n")); !errors.Is(err, io.ErrClosedPipe) {
			s.Errorf("the connection is open: %v", err)
		}
	})
}

// flood sends messages in the background, and then answers a request. It counts the messages that the client has read.
func (p *peer) flood(n int) *atomic.Int32 {
	var read atomic.Int32
	go func() {
		for i := range n {
			if _, err := io.WriteString(p.conn, message(11+i)+"\n"); err == nil {
				read.Add(1)
			}
		}
		fmt.Fprintf(p.conn, `{"event":"done","request":%q,"id":"999-1"}`+"\n", (<-p.lines).ID)
	}()
	synctest.Wait()
	return &read
}

func TestEventsWaitInTheNodeWhileTheProgramTakesNone(t *testing.T) {
	play(t, Config{}, func(s *script) {
		p := s.login()
		s.taken()
		read := p.flood(3 * maxEvents)
		s.staysFor(time.Hour)
		s.equal("the events that are read", read.Load(), int32(maxEvents))
		next := 11
		for e := range s.Events(s.Context()) {
			s.equal("the id", e.ID, fmt.Sprint(next, "-1"))
			next++
			if next == 11+3*maxEvents {
				break
			}
		}
	})
}

func TestRunEndsWhileEventsWait(t *testing.T) {
	play(t, Config{}, func(s *script) {
		s.login().flood(2 * maxEvents)
		s.stop()
		s.equal("the error", s.result(), nil)
	})
}

func TestProgramCallsDoWhileItHandlesAnEvent(t *testing.T) {
	play(t, Config{}, func(s *script) {
		s.login().flood(3 * maxEvents)
		ctx, cancel := context.WithTimeout(s.Context(), time.Hour)
		defer cancel()
		for range s.Events(ctx) {
			synctest.Wait() // so that the queue is full again
			answer, err := s.Do(ctx, Request{Do: "say", ID: "a"})
			s.equal("the result", []any{answer.ID, err}, []any{"999-1", nil})
			break
		}
		s.equal("the events that wait", strings.Count(s.taken(), "message"), 3*maxEvents)
	})
}

func TestLogToLeavesOutRepeats(t *testing.T) {
	var out strings.Builder
	log, down := LogTo(&out), errors.New("is down")
	for _, why := range []error{down, down, nil, down} {
		log("n1", why)
	}
	if want := "n1: is down\nn1: connected\nn1: is down\n"; out.String() != want {
		t.Errorf("the log is %q, want %q", out.String(), want)
	}
}
