package slash

import (
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/test/support/long"
)

func TestCommandsAcceptFullWidthCharacters(t *testing.T) {
	for line, want := range map[string]string{
		"、key K7QM 2XWD 9FHT": "key|K7QM 2XWD 9FHT", "／ｋｅｙ　Ｋ７ＱＭ　２ＸＷＤ　９ＦＨＴ": "key|Ｋ７ＱＭ　２ＸＷＤ　９ＦＨＴ",
		"、keyK7QM 2XWD 9FHT": "key|K7QM 2XWD 9FHT", "/keyK7QM2XWD9FHT": "key|K7QM2XWD9FHT",
		"、msg 小红 你好！": "msg|小红 你好！", "／MSG ＠小红 你好": "MSG|＠小红 你好", "､help": "help|", "/help　nick": "help|nick",
		"／帮助": "帮助|", "／私聊 小红 你好": "私聊|小红 你好", "／hlep": "hlep|", "、mgs bob hi": "mgs|bob hi",
		"、msg小红 你好": "msg小红|你好", "、w 小红 你好": "w|小红 你好", "/／1": "/1|", "／mgs小红用a/b": "mgs小红用a/b|",
	} {
		name, args := splitCommandLine(line)
		if l := Parse(line); !l.Command || name+"|"+args != want {
			t.Errorf("%q: %q, command %v, want %q", line, name+"|"+args, l.Command, want)
		}
	}
	if code, is := ParseKeyCode("keyboardplayers"); is {
		t.Errorf("a nickname is read as the code %q", string(code))
	}
	for _, text := range []string{"、你好", "、 msg bob hi", "、hello", "／(^o^)＼", "／", "、", "／home／x", "／／me", "，me", "me", "、messages"} {
		if l := Parse(text); l.Command || l.Text != text || !l.PostsOrEdits() || !l.Plain() || l.Moves() {
			t.Errorf("%q is a command, or says %q", text, l.Text)
		}
	}
}

func TestFullWidthArgumentsAreNormalizedExceptInFreeText(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("小红", 1)
	w.post("alice", "#lobby", "one")
	w.post("alice", "#lobby", "two")
	for line, same := range map[string]string{
		"/help　nick": "/help nick", "、help ／nick": "/help /nick", "/history １": "/history 1", "/join ＠小红": "/join @小红", "/names　＃lobby": "/names #lobby",
		"/whois ＡＬＩＣＥ": "/whois ALICE", "/set　bell": "/set bell", "/focus　ｏｆｆ": "/focus off",
	} {
		got, want := w.run("alice", line), w.run("alice", same)
		if got.Refused || got.Answer != want.Answer || got.Go != want.Go || len(got.Shown) != len(want.Shown) {
			t.Errorf("%s: %+v, want %+v", line, got, want)
		}
	}
	for line, want := range map[string]string{
		"/msg ＠小红 １：你好！　ＯＫ": "１：你好！　ＯＫ", "、me　笑了！": "笑了！", "/edit １ ３！": "３！", "/away　午饭！": "午饭！", "/set ｂｉｏ ３！": "３！",
	} {
		out := w.run("alice", line)
		if out.Command == nil {
			t.Errorf("%s: %+v", line, out)
			continue
		}
		p := w.users["alice"]
		if got := commandText(out.Command(p.session, p.token)); got != want {
			t.Errorf("%s says %q, want %q", line, got, want)
		}
	}
	if out, a := w.runAndApply("alice", "/join ＃运维"); a.Code != fsm.OK || out.Go != "#运维" {
		t.Errorf("/join = %+v, want a switch to #运维", out)
	}
	if out := w.run("alice", "/topic　１２！"); out.Command == nil || commandText(out.Command(id.Session{}, 0)) != "１２！" {
		t.Errorf("/topic = %+v, want a command that keeps the full-width text", out)
	}
	if _, a := w.runAndApply("alice", "/set ｂｅｌｌ　ｏｆｆ"); a.Code != fsm.OK {
		t.Errorf("set: %v", a.Code)
	}
}

func commandText(c fsm.Command) string {
	switch c := c.(type) {
	case fsm.Post:
		return c.Text
	case fsm.SetTopic:
		return c.Text
	case fsm.Amend:
		return c.Text
	case fsm.SetAway:
		return c.Text
	case fsm.SetOwn:
		return c.Value
	}
	return ""
}

func TestCompletionAcceptsFullWidthCharacters(t *testing.T) {
	w := newTestCluster(t, 1)
	for _, name := range []string{"me", "小红"} {
		w.connect(name, 1)
	}
	for line, want := range map[string]string{
		"、wh": "/who |/whois ", "／ＷＨ": "/who |/whois ", "、msg 小": "小红 ", "/msg ＠小": "@小红 ", "＠小": "@小红 ", "＃lo": "#lobby ", "：tad": ":tada: ", "、": "", "、小": "",
	} {
		if got := w.complete("me", line); got != want {
			t.Errorf("%q: %q, want %q", line, got, want)
		}
	}
}

func TestPendingPairingCodeIsNeverShownToOthers(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("bob", 1)
	w.runAndApply("alice", "/join #ops") // creating the room makes alice its operator
	w.join("bob", "#ops")
	w.post("alice", "#ops", "hi")
	code := extractPairingCode(t, w.runAndGetReply("alice", "/key add"))
	run := string(code)
	wide := strings.Map(func(r rune) rune {
		if r == ' ' {
			return '\u3000'
		}
		return r + 0xfee0
	}, code.String())
	stride := long.Stride(4) // the spellings take turns with the lines, because each line derives a slow proof
	for i, typed := range []string{code.String(), strings.ToLower(code.String()), run, wide, wide + "。", "“" + run + "”", run[:4] + "-" + run[4:8] + "-" + run[8:], run[:8] + " " + run[8:]} {
		for j, line := range []string{typed, "my code is " + typed, "我的码是" + typed + "，谢谢", "one\n" + typed + "\ntwo", " /key " + typed, "1234 " + typed} {
			if (i+j)%stride != 0 {
				continue
			}
			if out := postText(w.newCall("alice"), line, false); !out.Refused || out.Command != nil || !strings.Contains(out.Answer, "To use it: /key "+code.String()) {
				t.Errorf("%q comes to %+v", line, out)
			}
		}
		for j, line := range []string{
			"/me " + typed, "/msg bob it is " + typed, "、msg bob " + typed, "/call bob " + typed, "/reply " + typed, "/edit " + typed,
			"/topic " + typed, "/away " + typed, "/set bio " + typed,
			"/kick bob " + typed, "/mute bob 5m " + typed, "/nick " + typed, "/join #" + typed, "/react " + typed,
		} {
			if (i+j)%stride != 0 {
				continue
			}
			if out := w.run("alice", line); !out.Refused || out.Command != nil || out.ClaimNick != nil {
				t.Errorf("%q comes to %+v", line, out)
			}
		}
		for _, line := range []string{"/key " + typed, "、key　" + typed, "/key" + typed, "key " + typed} {
			if got, ok := ParseKeyCode(line); !ok || got != code {
				t.Errorf("%q is read as %q", line, string(got))
			}
		}
		if out := w.run("alice", "、key "+typed); out.Code != code {
			t.Errorf("、key %s comes to %+v", typed, out)
		}
	}
	w.mustApply(w.incs[0], fsm.AddKey{Key: "SHA256:phone", Proof: code.Proof("c")})
	if out := postText(w.newCall("alice"), "it was "+code.String(), false); out.Refused {
		t.Errorf("a used code is refused: %+v", out)
	}
}
