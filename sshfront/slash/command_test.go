package slash

import (
	"strings"
	"testing"
)

func TestNoArgCommandsRefuseArguments(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.runAndApply("alice", "/join ops") // creating the room makes alice its operator
	for _, cmd := range Commands() {
		if cmd.Usage != "" || cmd.FreeText {
			continue
		}
		for _, args := range []string{" now", "  a b"} {
			got := w.run("alice", "/"+cmd.Name+args)
			if !got.Refused || got.Quit || got.Command != nil || !strings.HasPrefix(got.Answer, "/"+cmd.Name+" takes no arguments.\n/"+cmd.Name+"   ") {
				t.Errorf("/%s%s = %+v, want a refusal with the usage", cmd.Name, args, got)
			}
		}
		if got := w.run("alice", "/"+cmd.Name+"  "); got.Refused && got.Answer != "Nothing is unread." {
			t.Errorf("/%s with spaces: %+v", cmd.Name, got)
		}
	}
}

func TestRepliesAreMarkedStaleWhenNodeHasNoQuorum(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.call = Call{Node: "n1", Trouble: "n1 has no majority for 7 s."}
	for _, line := range []string{"/whois", "/cluster", "/names", "/rooms"} {
		if got := w.run("alice", line).Answer; !strings.HasPrefix(got, "n1 has no majority for 7 s. What n1 knew before:\n") {
			t.Errorf("%s: %q", line, got)
		}
	}
	w.disconnect("alice")
	if got := w.run("alice", "/names").Answer; got != "n1 has no majority for 7 s. What n1 knew before:\n#lobby, 0: nobody is connected." {
		t.Errorf("/names = %q, want the lost majority reported before the list", got)
	}
}

func TestParseDistinguishesCommandsFromMessages(t *testing.T) {
	for line, want := range map[string]struct {
		text    string
		command bool
	}{"hello": {"hello", false}, "/nick x": {"/nick x", true}, "//nick x": {"/nick x", false}, "/": {"/", true}, " /nick": {"/nick", true}} {
		if l := Parse(line); l.Text != want.text || l.Command != want.command {
			t.Errorf("%q: %q %v", line, l.Text, l.Command)
		}
	}
}

func TestPastedTextIsCommandOnlyIfItResemblesKnownCommand(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	c := w.newCall("alice")
	for text, command := range map[string]bool{
		"// main.go": false, "// set x": false, "//": false, "/* x */": false, "/var/log/messages": false,
		"/": false, "///": false, "/frob": false, "／home": false, "、你好": false,
		"/join #ops": true, "、help": true, "/msg bob hi": true, "/w bob hi": true, "/mgs bob hi": true, "/key K7QM 2XWD 9FHT": true, "hello": false,
	} {
		l := ParsePasted(c, text)
		if l.Command != command || !command && l.Text != text {
			t.Errorf("%q pasted: %+v", text, l)
		}
		if again := Parse(l.Typed); again.Text != l.Text || again.Command != l.Command {
			t.Errorf("%q pasted: %q says %q if it is entered again", text, l.Typed, again.Text)
		}
	}
	for text, command := range map[string]bool{
		"// main.go\npackage main": false, "/* x\n*/": false, "/var/log\n/etc": false, "/help\n/join": false, "//help\nx": false, "/\nx": false,
		"/msg bob look:\nx := 1": true, "/me a\nb": true, "/tell bob a\nb": true, "/mgs bob a\nb": true, "/key K7QM\n2XWD 9FHT": true, "a\n/b": false,
	} {
		for _, l := range []Line{Parse(text), ParsePasted(c, text)} {
			if l.Command != command || l.Text != text || l.Typed != text {
				t.Errorf("%q: %+v", text, l)
			}
		}
	}
	if l := Parse("//msg bob\nx"); l.Command || l.Text != "/msg bob\nx" {
		t.Errorf("Parse = %+v, want a message that begins with one slash", l)
	}
}

func TestLinesAfterJoinInOnePasteAreNotPostedToCurrentRoom(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	c := w.newCall("alice")
	for _, text := range []string{"/join #team\nsecret", "/query bob\nsecret", "/private #team\n/invite bob", "/private\nsecret", " /join #team\nsecret", "/jion #team\nsecret"} {
		l := ParsePasted(c, text)
		if got := l.Run(c); l.PostsOrEdits() || !got.Refused || !strings.Contains(got.Answer, "two slashes") {
			t.Errorf("%q: %+v", text, got)
		}
		if escaped := Parse("/" + text); escaped.Command || escaped.Text != text {
			t.Errorf("%q with two slashes: %+v", text, escaped)
		}
	}
}

func TestParsedLineReportsWhetherItPostsMessage(t *testing.T) {
	for line, want := range map[string]bool{
		"hello": true, "//me": true, "/me": false, "/me ": false, "/ME x": true, "/msg bob x": true, "/reply x": true,
		"/names": false, "/nick x": false, "/frobnicate x": false, "/": false,
	} {
		if got := Parse(line).PostsOrEdits(); got != want {
			t.Errorf("%q: %v", line, got)
		}
	}
}

func TestReadOnlyCommandsHaveNoSideEffects(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.runAndApply("alice", "/join ops") // creating the room makes alice its operator
	w.connect("bob", 1)
	for _, cmd := range Commands() {
		for _, args := range []string{"", " bob", " ops", " 3"} {
			l := Parse("/" + cmd.Name + args)
			if !l.Reads() {
				continue
			}
			got := l.Run(w.newCall("alice"))
			if got.Command != nil || got.ClaimNick != nil || got.Go != "" || got.Focus != 0 || got.Quit || got.Code != "" {
				t.Errorf("%s: %+v", l.Typed, got)
			}
		}
	}
	for line, want := range map[string]bool{"/help x": true, "/topic": true, "/topic x": false, "/set": true, "/part": false, "hello": false, "/": false} {
		if got := Parse(line).Reads(); got != want {
			t.Errorf("%q: %v", line, got)
		}
	}
}
