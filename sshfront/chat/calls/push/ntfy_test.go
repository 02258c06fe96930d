package push_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"moniker/fsm"
	"moniker/fsm/profile"
	"moniker/test/support/fakentfy"
	"moniker/test/support/fronttest"
)

func TestRequestHasUsersTextOnlyInMessageAndFitsNtfy(t *testing.T) {
	withFixture(t, func(f *fixture) {
		for _, filler := range []string{`"`, "<", "界", "\nClick: https://example.org"} {
			for i := range 9 {
				f.Post(fmt.Sprint("user", i), "lobby", "alice: "+strings.Repeat(filler, 1500/len(filler)))
			}
			all := f.requestsWithin(8 * time.Minute)
			if len(all) != 1 {
				f.Fatalf("%d pushes, want 1", len(all))
			}
			r, text := all[0], all[0].fields["message"]
			f.AssertEqual("request", r.Method+" "+r.Host+r.RequestURI, "POST ntfy.example.org/")
			f.AssertEqual("headers", r.ownHeaders(), http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}})
			f.AssertEqual("fields", r.fields, map[string]string{"topic": "topic-of-alice", "title": "moniker", "message": text})
			if len(text) >= 4096 || r.ContentLength >= 8192 || strings.Contains(text, "\ufffd") || strings.Count(text, "\n") != 5 {
				f.Errorf("a request of %d bytes has the message %q", r.ContentLength, text)
			}
		}
	})
}

func TestFailedPushIsRetriedCountedAndGivenUp(t *testing.T) {
	for want, handler := range map[string]fakentfy.Fault{
		"cannot be reached":                  fakentfy.Hang,
		"not from an ntfy server (HTTP 200)": fakentfy.WebPage(200),
		"not from an ntfy server (HTTP 307)": fakentfy.WebPage(307),
		"check --push-token":                 fakentfy.Deny(401),
		"not from an ntfy server (HTTP 401)": fakentfy.WebPage(401),
		"not from an ntfy server (HTTP 403)": fakentfy.WebPage(403),
		"limit of the ntfy server":           fakentfy.WebPage(429),
		"HTTP 502":                           fakentfy.WebPage(502),
	} {
		t.Run(want, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				f.answerWith(handler)
				f.Post("bob", "ops", "alice: look")
				n := int64(len(f.requestsWithin(20 * time.Minute)))
				c := f.server.Srv.Counts()
				if n < 13 || n > 15 || c.PushesFailed != n || c.PushesSent != 0 || c.PushesDropped != 1 || !strings.Contains(f.log.String(), want) {
					f.Errorf("%d requests, %+v, and the log:\n%s", n, c, f.log.String())
				}
			})
		})
	}
}

// alertUsers posts one message that mentions n new users.
func (f *fixture) alertUsers(n int) {
	for i := range n {
		f.subscribe(fmt.Sprint("user", i), "on")
		f.ApplyAsUser(fmt.Sprint("user", i), fsm.SetOwn{Name: profile.Keywords, Value: "outage"})
	}
	f.Post("bob", "lobby", "outage")
}

func TestDefaultRateOfNtfyIsKeptAfterOneRefusal(t *testing.T) {
	withFixture(t, func(f *fixture) {
		limit := rate.NewLimiter(rate.Every(5*time.Second), 60)
		f.answerWith(func(w http.ResponseWriter, _ fakentfy.Request) {
			if !limit.Allow() {
				w.WriteHeader(http.StatusTooManyRequests)
			}
		})
		f.alertUsers(80)
		f.AssertEqual("requests at once", len(f.requestsWithin(32*time.Second)), 61)
		f.AssertEqual("later requests", len(f.requestsWithin(100*time.Second)), 20)
		f.AssertEqual("sent", f.server.Srv.Counts().PushesSent, int64(80))
	})
}

func TestFailuresPauseAllRequests(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.answerWith(fakentfy.WebPage(401))
		f.alertUsers(10)
		f.AssertEqual("intervals", intervals(f.requestsWithin(4*time.Minute)), "[5s 10s 20s 40s 1m0s 1m0s]")
		f.answerWith(func(w http.ResponseWriter, _ fakentfy.Request) {
			w.Header().Set("Retry-After", "120")
			w.WriteHeader(http.StatusServiceUnavailable)
		})
		f.AssertEqual("with Retry-After", intervals(f.requestsWithin(3*time.Minute)), "[2m0s]")
		f.answerWith(nil)
		f.AssertEqual("after the outage", len(f.requestsWithin(2*time.Minute)), 10)
	})
}

func TestForbiddenTopicDelaysNoOtherUser(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.answerWith(fakentfy.WebPage(403))
		f.alertUsers(3)
		f.AssertEqual("requests", len(f.requestsWithin(32*time.Second)), 3)
	})
}

func TestHangingNtfyDelaysNeitherTypingNorShutdown(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.answerWith(fakentfy.Hang)
		alice := f.server.LogIn("alice")
		f.alertUsers(1)
		f.Wait(30 * time.Second)
		alice.Type("/notify test\rhello\r")
		f.AssertEqual("requests", len(f.requestsWithin(2*time.Second)), 2)
		f.AssertEqual("posts", f.TextsPostedByAlice("spare"), []string{"hello"})
		began := time.Now()
		f.Must(f.server.Stop())
		if took := time.Since(began); took > time.Second {
			f.Errorf("the shutdown took %v", took)
		}
	})
}

func TestProgramsGetResultOfNotifyTest(t *testing.T) {
	withFixture(t, func(f *fixture) {
		for status, want := range map[int]string{200: "has accepted a test push", 403: "No push was sent"} {
			f.answerWith(func(w http.ResponseWriter, _ fakentfy.Request) {
				<-time.After(2 * time.Second)
				if status != http.StatusOK {
					w.WriteHeader(status)
				}
			})
			pipe := f.server.LogInWithKey("alice", "alice", false)
			pipe.Type("/notify test\n/quit\n")
			f.AssertEqual("the pipe succeeded", pipe.WaitExit() == 0, status == 200)
			f.AssertEqual("requests", len(f.requestsWithin(time.Minute)), 1)

			bot := f.server.LogInBot("alice", "")
			bot.Send(`{"do":"command","text":"/notify test"}`)
			answer := bot.WaitForEvent(map[int]string{200: "done", 403: "refused"}[status])
			if !strings.Contains(answer.Text, want) {
				f.Errorf("the bot got %+v", answer)
			}
			f.AssertEqual("requests", len(f.requestsWithin(time.Minute)), 1)
		}
	})
}

func TestNotifyTestExplainsToBotsAndIRCWhyNothingIsSent(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.subscribe("alice", "off")
		bot := f.server.LogInBot("alice", "")
		bot.Send(`{"do":"command","text":"/notify test"}`)
		f.AssertEqual("answer", bot.WaitForEvent("done").Text, "Push to your phone is off. To turn it on: /set push on")

		bridge := fronttest.InterfaceByName("irc")
		bridge.First += "\nMONIKER notify test"
		irc := f.Open(bridge, f.MustDial(), "ops") // this server has no --push
		irc.AssertShown("Push is not set up")
		f.expectWithin(time.Minute)
	})
}

func TestStatus200WithoutMessageIDIsFailure(t *testing.T) {
	for _, body := range []string{"", "OK", "{}", `{"id":7}`, `{"id":"cut`} {
		t.Run(body, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				f.answerWith(func(w http.ResponseWriter, _ fakentfy.Request) { fmt.Fprint(w, body) })
				f.Post("bob", "ops", "alice: look")
				f.AssertEqual("requests", len(f.requestsWithin(100*time.Second)), 2)
				f.AssertEqual("sent", f.server.Srv.Counts().PushesSent, int64(0))
			})
		})
	}
}
