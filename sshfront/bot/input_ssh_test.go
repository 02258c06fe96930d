package bot_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/room"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
)

// answerTo sends a request, and returns the line that answers it.
func answerTo(b *fronttest.Bot, request string) string {
	b.T.Helper()
	b.Types(request + "\n")
	for {
		all, _ := b.Out.Await(func(s string) bool { return strings.Count(s, "\n") > b.Read })
		lines := strings.Split(all, "\n")
		if len(lines) <= b.Read+1 {
			b.T.Fatalf("%s has no answer:\n%s", request, all)
		}
		line := lines[b.Read]
		b.Read++
		for _, event := range []string{"hello", "done", "refused", "bye"} {
			if strings.HasPrefix(line, `{"event":"`+event+`"`) {
				return line
			}
		}
	}
}

func TestAnswersToABotNameWhatItSent(t *testing.T) {
	w := fakecluster.New(t)
	b := fronttest.StartServer(t, w.N1, nil).Subsystem("echo", "echo")
	for _, c := range []struct{ request, want string }{
		{"\ufeff" + `{"do":"hello","version":1.0,"since":"1-1"}` + "\r", `"ignored":["since"],`},
		{`{"do":"say","id":"3f2b8c1e-7a44-4c0e-9d15-0b6e2f9a7c31","room":"#lobby","text":"a"}`, `"done","request":"3f2b8c1e-7a44-4c0e-9d15-0b6e2f9a7c31",`},
		{`{"do":"say","id":12345678901234567890,"room":"#lobby","text":"\u001b[01;31m\u001b[Kb\u001b[m"}`, `"done","request":12345678901234567890,`},
		{`{"do":"say","id":0,"room":"#lobby","text":"c","emot":true}`, `"ignored":["emot"]}`},
		{`{"do":"say","id":0,"channel":"#lobby","message":"d"}`, `"request":0,"error":"bad request","text":"The field text is missing, or has nothing to show. These fields were ignored: channel, message."`},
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
		if got := answerTo(b, c.request); !strings.Contains(got, c.want) {
			t.Errorf("%s is answered with %s", c.request, got)
		}
	}
	w.WantKept(room.Lobby, "a", "b", "c")
	alice := fronttest.StartServer(t, w.N2, nil).InLobby("alice")
	alice.Types("/help remind\r")
	alice.Sees("eminds you")
}

func TestIDThatABotUsesAgainLosesNothing(t *testing.T) {
	for _, level := range []uint64{2, fsm.Newest} {
		w := fakecluster.NewAtLevel(t, nil, level)
		b := fronttest.StartServer(t, w.N1, nil).Bot("ci", "")
		answerTo(b, `{"do":"join","room":"#ops"}`)
		first := map[string]string{}
		for range 2 {
			for _, id := range []string{"nightly", strings.Repeat("long", 10)} {
				for _, rest := range []string{`"#lobby","text":"ok"`, `"#lobby","text":"FAILED"`, `"#ops","text":"ok"`} {
					request := fmt.Sprintf(`{"do":"say","id":%q,"room":%s}`, id, rest)
					answer := answerTo(b, request)
					if before, again := first[request]; again && answer != before {
						t.Errorf("level %d: %s is answered with %s, and then with %s", level, request, before, answer)
					}
					first[request] = answer
				}
			}
		}
		w.WantKept(room.Lobby, "ok", "FAILED", "ok", "FAILED")
		w.WantKept("#ops", "ok", "ok")
	}
}

// A node of 0.2.0 proposes a message under the bot's own id, and so finds only such a repeat.
func TestBotsMessageIsSaidOnceAcrossAnUpgrade(t *testing.T) {
	w := fakecluster.NewAtLevel(t, nil, 2)
	b := fronttest.StartServer(t, w.N1, nil).Bot("ci", "")
	const request = `{"do":"say","id":"b7f3-1","room":"#lobby","text":"green"}`
	before := answerTo(b, request)
	w.N1.View(func(st *fsm.State) {
		if _, said := st.People().Said(testkey.ID("ci"), "b7f3-1"); !said {
			t.Error("a node of 0.2.0 would say the message again")
		}
	})
	w.OK(0, fsm.RaiseLevel{Level: fsm.Newest})
	if after := answerTo(b, request); after != before {
		t.Errorf("the answer was %s, and is %s", before, after)
	}
	w.WantKept(room.Lobby, "green")
}

// A node of 0.2.0 stores a tab as four blanks.
func TestBotsMessageWithATabIsSaidOnceAcrossAnUpgrade(t *testing.T) {
	w := fakecluster.NewAtLevel(t, nil, 2)
	b := fronttest.StartServer(t, w.N1, nil).Bot("ci", "")
	answerTo(b, `{"do":"say","id":"1","room":"#lobby","text":"a    b"}`)
	answerTo(b, `{"do":"say","id":"1","room":"#lobby","text":"a\tb"}`)
	w.WantKept(room.Lobby, "a    b")
}

func TestTwoRunsOfABotWithOneIDLoseNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.NewAtLevel(t, nil, 2)
		h := fronttest.StartServer(t, w.N1, nil)
		runs := []*fronttest.Bot{h.Bot("ci", ""), h.Bot("ci", "")}
		w.Hold()
		for i, b := range runs {
			b.Sends(fmt.Sprintf(`{"do":"say","id":"1","room":"#lobby","text":"job %d"}`, i))
			synctest.Wait()
		}
		w.Release()
		for _, b := range runs {
			b.Gets("done")
		}
		w.WantKept(room.Lobby, "job 0", "job 1")
	})
}
