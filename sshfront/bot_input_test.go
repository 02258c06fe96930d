package sshfront

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/room"
)

// answerTo sends a request, and returns the line that answers it.
func (b *testBot) answerTo(request string) string {
	b.t.Helper()
	b.types(request + "\n")
	for {
		all, _ := b.out.Await(func(s string) bool { return strings.Count(s, "\n") > b.read })
		lines := strings.Split(all, "\n")
		if len(lines) <= b.read+1 {
			b.t.Fatalf("%s has no answer:\n%s", request, all)
		}
		line := lines[b.read]
		b.read++
		for _, event := range []string{"hello", "done", "refused", "bye"} {
			if strings.HasPrefix(line, `{"event":"`+event+`"`) {
				return line
			}
		}
	}
}

// wantKept compares the texts in the history of a place.
func (w *world) wantKept(place string, want ...string) {
	w.t.Helper()
	var got []string
	w.mu.RLock()
	defer w.mu.RUnlock()
	for _, m := range w.st.History().Last(place, 100) {
		got = append(got, m.Text)
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("%s has %q, want %q", place, got, want)
	}
}

func TestAnswersToABotNameWhatItSent(t *testing.T) {
	w := newWorld(t)
	b := startServer(t, w.n1, nil).subsystem("echo", "echo")
	for _, c := range []struct{ request, want string }{
		{"\ufeff" + `{"do":"hello","version":1.0,"since":"1-1"}` + "\r", `"ignored":["since"],`},
		{`{"do":"say","id":"3f2b8c1e-7a44-4c0e-9d15-0b6e2f9a7c31","room":"#lobby","text":"a"}`, `"done","request":"3f2b8c1e-7a44-4c0e-9d15-0b6e2f9a7c31",`},
		{`{"do":"say","id":12345678901234567890,"room":"#lobby","text":"\u001b[01;31m\u001b[Kb\u001b[m"}`, `"done","request":12345678901234567890,`},
		{`{"do":"say","id":0,"room":"#lobby","text":"c","emot":true}`, `"ignored":["emot"]}`},
		{`{"do":"say","id":0,"channel":"#lobby","message":"d"}`, `"request":0,"error":"bad request","text":"The field text is missing, or has nothing to show. These fields were ignored: channel, message."`},
		{`{"do":"say","room":"ops","text":"e"}`, `"not in room","text":"You are not in #ops. To join it: {\"do\":\"join\",\"room\":\"#ops\"}"`},
		{`{"do":"join","name":"#ops"}`, `The field room is missing`},
		{`{"type":"say"}`, `The field do is missing`},
		{`{"do":"offer","commands":[{"name":"remind","help":"\u001b[1mreminds\u001b[0m you\r\n"}]}`, `"done"`},
	} {
		if got := b.answerTo(c.request); !strings.Contains(got, c.want) {
			t.Errorf("%s is answered with %s", c.request, got)
		}
	}
	w.wantKept(room.Lobby, "a", "b", "c")
	alice := startServer(t, w.n2, nil).inLobby("alice")
	alice.types("/help remind\r")
	alice.sees("eminds you")
}

func TestIDThatABotUsesAgainLosesNothing(t *testing.T) {
	for _, level := range []uint64{2, fsm.Newest} {
		w := foundWorld(t, nil, level)
		b := startServer(t, w.n1, nil).bot("ci", "")
		b.answerTo(`{"do":"join","room":"#ops"}`)
		first := map[string]string{}
		for range 2 {
			for _, id := range []string{"nightly", strings.Repeat("long", 10)} {
				for _, rest := range []string{`"#lobby","text":"ok"`, `"#lobby","text":"FAILED"`, `"#ops","text":"ok"`} {
					request := fmt.Sprintf(`{"do":"say","id":%q,"room":%s}`, id, rest)
					answer := b.answerTo(request)
					if before, again := first[request]; again && answer != before {
						t.Errorf("level %d: %s is answered with %s, and then with %s", level, request, before, answer)
					}
					first[request] = answer
				}
			}
		}
		w.wantKept(room.Lobby, "ok", "FAILED", "ok", "FAILED")
		w.wantKept("#ops", "ok", "ok")
	}
}

// A node of 0.2.0 proposes a message under the bot's own id, and so finds only such a repeat.
func TestBotsMessageIsSaidOnceAcrossAnUpgrade(t *testing.T) {
	w := foundWorld(t, nil, 2)
	b := startServer(t, w.n1, nil).bot("ci", "")
	const request = `{"do":"say","id":"b7f3-1","room":"#lobby","text":"green"}`
	before := b.answerTo(request)
	w.n1.View(func(st *fsm.State) {
		if _, said := st.People().Said(idOf("ci"), "b7f3-1"); !said {
			t.Error("a node of 0.2.0 would say the message again")
		}
	})
	w.ok(0, fsm.RaiseLevel{Level: fsm.Newest})
	if after := b.answerTo(request); after != before {
		t.Errorf("the answer was %s, and is %s", before, after)
	}
	w.wantKept(room.Lobby, "green")
}

// A node of 0.2.0 stores a tab as four blanks.
func TestBotsMessageWithATabIsSaidOnceAcrossAnUpgrade(t *testing.T) {
	w := foundWorld(t, nil, 2)
	b := startServer(t, w.n1, nil).bot("ci", "")
	b.answerTo(`{"do":"say","id":"1","room":"#lobby","text":"a    b"}`)
	b.answerTo(`{"do":"say","id":"1","room":"#lobby","text":"a\tb"}`)
	w.wantKept(room.Lobby, "a    b")
}

func TestTwoRunsOfABotWithOneIDLoseNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := foundWorld(t, nil, 2)
		h := startServer(t, w.n1, nil)
		runs := []*testBot{h.bot("ci", ""), h.bot("ci", "")}
		w.hold()
		for i, b := range runs {
			b.sends(fmt.Sprintf(`{"do":"say","id":"1","room":"#lobby","text":"job %d"}`, i))
			synctest.Wait()
		}
		w.release()
		for _, b := range runs {
			b.gets("done")
		}
		w.wantKept(room.Lobby, "job 0", "job 1")
	})
}
