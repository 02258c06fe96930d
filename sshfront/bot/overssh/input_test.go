package overssh

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"moniker/fsm/room"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

// roundTrip sends a request and returns the response line.
func roundTrip(b *fronttest.Bot, request string) string {
	b.T.Helper()
	b.Type(request + "\n")
	for {
		all, _ := b.Out.Await(func(s string) bool { return strings.Count(s, "\n") > b.LinesRead })
		lines := strings.Split(all, "\n")
		if len(lines) <= b.LinesRead+1 {
			b.T.Fatalf("%s has no answer:\n%s", request, all)
		}
		line := lines[b.LinesRead]
		b.LinesRead++
		for _, event := range []string{"hello", "done", "refused", "bye"} {
			if strings.HasPrefix(line, `{"event":"`+event+`"`) {
				return line
			}
		}
	}
}

func TestResponsesEchoRequestIDAndExplainBadFields(t *testing.T) {
	w := fakecluster.New(t)
	b := fronttest.StartServer(t, w.N1, nil).OpenBotSubsystem("echo", "echo")
	for _, c := range []struct{ request, want string }{
		{"\ufeff" + `{"do":"hello","version":1.0,"since":"1-1"}` + "\r", `"ignored":["since"],`},
		{`{"do":"say","id":"3f2b8c1e-7a44-4c0e-9d15-0b6e2f9a7c31","room":"#lobby","text":"a"}`, `"done","request":"3f2b8c1e-7a44-4c0e-9d15-0b6e2f9a7c31",`},
		{`{"do":"say","id":12345678901234567890,"room":"#lobby","text":"\u001b[01;31m\u001b[Kb\u001b[m"}`, `"done","request":12345678901234567890,`},
		{`{"do":"say","id":0,"room":"#lobby","text":"c","emot":true}`, `"ignored":["emot"]}`},
		{`{"do":"say","id":0,"channel":"#lobby","message":"d"}`,
			`"request":0,"error":"bad request","text":"The field text is missing, or has nothing to show. These fields were ignored: channel, message."`},
		{`{"do":"say","room":"ops","text":"e"}`, `"not in room","text":"You are not in #ops. To join it: {\"do\":\"join\",\"room\":\"#ops\"}"`},
		{`{"do":"history","room":"#lobby","since":"yesterday","until":"today"}`, `"text":"a"`},
		{`{"do":"history","room":"#lobby","until":"1970-01-01T00:00:00Z"}`, `"text":"a"`},
		{`{"do":"history","room":"#lobby","until":"1970-01-01T00:00:00.000+00:00"}`, `"text":"a"`},
		{`{"do":"history","room":"#lobby","since":2000000000000000}`, `{"event":"done"}`},
		{`{"do":"history","room":"#lobby","since":"6m"}`, `minutes or months`},
		{`{"do":"history","room":"#lobby","before":"2026-01"}`, `must be the id of an event`},
		{`{"do":"command","room":"#lobby","text":"/search a"}`, `back to 2026-01-06 10:30 UTC`},
		{`{"do":"join","name":"#ops"}`, `The field room is missing`},
		{`{"type":"say"}`, `The field do is missing`},
		{`{"do":"offer","commands":[{"name":"remind","help":"\u001b[1mreminds\u001b[0m you\r\n"}]}`, `"done"`},
	} {
		if got := roundTrip(b, c.request); !strings.Contains(got, c.want) {
			t.Errorf("%s is answered with %s", c.request, got)
		}
	}
	w.AssertHistory(room.Lobby, "a", "b", "c")
	alice := fronttest.StartServer(t, w.N2, nil).LogInToLobby("alice")
	alice.Type("/help remind\r")
	alice.WaitForText("eminds you")
}

func TestReusedRequestIDLosesNoMessage(t *testing.T) {
	w := fakecluster.New(t)
	b := fronttest.StartServer(t, w.N1, nil).LogInBot("ci", "")
	roundTrip(b, `{"do":"join","room":"#ops"}`)
	first := map[string]string{}
	for range 2 {
		for _, id := range []string{"nightly", strings.Repeat("long", 10)} {
			for _, rest := range []string{`"#lobby","text":"ok"`, `"#lobby","text":"FAILED"`, `"#ops","text":"ok"`} {
				request := fmt.Sprintf(`{"do":"say","id":%q,"room":%s}`, id, rest)
				answer := roundTrip(b, request)
				if before, again := first[request]; again && answer != before {
					t.Errorf("%s is answered with %s, and then with %s", request, before, answer)
				}
				first[request] = answer
			}
		}
	}
	w.AssertHistory(room.Lobby, "ok", "FAILED", "ok", "FAILED")
	w.AssertHistory("#ops", "ok", "ok")
}

func TestConcurrentMessagesWithSameRequestIDAreBothPosted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		runs := []*fronttest.Bot{h.LogInBot("ci", ""), h.LogInBot("ci", "")}
		w.PauseCommits()
		for i, b := range runs {
			b.Send(fmt.Sprintf(`{"do":"say","id":"1","room":"#lobby","text":"job %d"}`, i))
			synctest.Wait()
		}
		w.ResumeCommits()
		for _, b := range runs {
			b.WaitForEvent("done")
		}
		w.AssertHistory(room.Lobby, "job 0", "job 1")
	})
}
