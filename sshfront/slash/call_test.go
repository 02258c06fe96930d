package slash

import (
	"strings"
	"testing"

	"moniker/fsm"
)

func TestCallIsParsedLikeMsg(t *testing.T) {
	w := newBotCluster(t)
	describe := func(l Line) [6]bool {
		return [...]bool{l.Command, l.Private(), l.PostsOrEdits(), l.Plain(), l.NeedsPlace(), l.Moves()}
	}
	for _, form := range []string{"/NAME bob secret", "  /NAME bob secret", "、NAME bob secret", "／NAME bob secret", " /NAME bob a\nsecret", "//NAME bob hi"} {
		for name, model := range map[string]string{"call": "msg", "CALL": "MSG", "cal": "mgs", "clal": "mgs", "calll": "mgs"} {
			line, like := strings.Replace(form, "NAME", name, 1), strings.Replace(form, "NAME", model, 1)
			if got, want := describe(Parse(line)), describe(Parse(like)); got != want {
				t.Errorf("%q is %v, and %q is %v", line, got, like, want)
			}
			if got, want := describe(ParsePasted(w.newCall("alice"), line)), describe(ParsePasted(w.newCall("alice"), like)); got != want {
				t.Errorf("pasted, %q is %v, and %q is %v", line, got, like, want)
			}
		}
	}
}

func TestCallSendsOnlyToUserWhoIsNamed(t *testing.T) {
	w := newBotCluster(t)
	w.connect("bob", 1)
	post, _ := w.run("alice", "/call bob wake up").Command(w.users["alice"].session, w.users["alice"].token).(fsm.Post)
	if post.To != "bob" || post.Owner != w.users["bob"].who || post.Room != "" || post.Text != "wake up" || post.Form != fsm.Call {
		t.Errorf("the proposal is %+v", post)
	}
	for line, want := range map[string]string{
		"/call":              "/call NAME TEXT",
		"/call bob":          "/call NAME TEXT",
		"/call alice secret": "To write to another user: /call NAME TEXT",
		"/call b0b secret":   "To write to that user: /call bob TEXT",
		"/cal bob secret":    "Do you mean /call?",
	} {
		out := w.run("alice", line)
		if !out.Refused || out.Command != nil || out.Go != "" || !strings.Contains(out.Answer, want) || strings.Contains(out.Answer, "secret") {
			t.Errorf("%s: %+v", line, out)
		}
	}
}

func TestCallNeverYieldsToBot(t *testing.T) {
	w := newBotCluster(t)
	w.connect("bob", 1)
	w.connectBot("pager", "call", "cal")
	for line, want := range map[string]string{"/call bob secret": "", "/cal bob secret": "", "/call@pager bob": "pager", "/cal@pager may": "pager"} {
		if got := w.receivingBot("alice", line); got != want {
			t.Errorf("%s reaches %q, want %q", line, got, want)
		}
	}
}
