package slash

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm/setting"
)

func (w *testCluster) complete(name, line string) string {
	at := strings.LastIndexAny(line, " \n") + 1
	var out []string
	for _, c := range Complete(line[:at], line[at:], w.newCall(name)) {
		out = append(out, c.Text+c.After)
	}
	return strings.Join(out, "|")
}

func TestComplete(t *testing.T) {
	w := newTestCluster(t, 1)
	w.setSetting(setting.Forget, 1)
	for _, name := range []string{"me", "alice", "Alan", "albert", "bob", "carol", "away"} {
		w.connect(name, 1)
	}
	w.join("carol", "#ops")
	w.join("me", "#ops")
	w.join("bob", "#open")
	w.disconnect("away")
	w.post("alice", "#lobby", "hi")
	w.post("albert", "#lobby", "hi")
	for line, want := range map[string]string{
		"/wh": "/who |/whois ", "/NA": "/names ", "/n": "/next |/names |/nick |/notify ", "/": joinAllCommandNames("/", " "), "/x": "", "//wh": "",
		"/whois ca": "carol ", "/whois carol b": "", "/msg al": "albert |alice |Alan ", "/msg @al": "@albert |@alice |@Alan ",
		"/msg bob al": "albert |alice |Alan ", "/msg bob ": "", "/me al": "albert |alice |Alan ", "/reply #op": "#ops |#open ",
		"/join o": "#ops |#open ", "/join #OP": "#ops |#open ", "/part o": "#ops ", "/names #": "#lobby |#ops ", "/part ops o": "",
		"/help wh": "who |whois ", "/help /wh": "/who |/whois ", "/help nick wh": "", "/nick al": "", "/frob al": "", "/quit al": "",
		"al": "albert: |alice: |Alan: ", "AL": "albert: |alice: |Alan: ", "@al": "@albert |@alice |@Alan ", "so al": "albert |alice |Alan ",
		"so\nal": "albert |alice |Alan ", "#o": "#ops |#open ", "in #lo": "#lobby ", "": "", "so ": "", "m": "", "zz": "",
		":tad": ":tada: ", "so :tad": ":tada: ", ":": "", "so :xyz_": "", "aw": "away: ", "a": "albert: |alice: |Alan: |away: ", "//x al": "albert |alice |Alan ",
	} {
		if got := w.complete("me", line); got != want {
			t.Errorf("%q: %q, want %q", line, got, want)
		}
	}
}

func joinAllCommandNames(before, after string) string {
	var out []string
	for _, c := range Commands() {
		out = append(out, before+c.Name+after)
	}
	return strings.Join(out, "|")
}

func TestCompletionPrefersSameRoom(t *testing.T) {
	w := newTestCluster(t, 1)
	for _, name := range []string{"me", "ann", "anton", "anna", "antje"} {
		w.connect(name, 1)
	}
	for _, name := range []string{"me", "anton"} {
		w.join(name, "#ops")
	}
	w.users["me"].place = "#ops"
	w.post("anna", "#lobby", "hi")
	if got := w.complete("me", "an"); got != "anton: |ann: |anna: |antje: " {
		t.Errorf("the completions are %q, want anton, ann, anna and antje", got)
	}
	w.join("antje", "#ops")
	w.post("antje", "#ops", "bye")
	w.runAndApply("antje", "/part #ops") // antje posted in #ops but is no longer a member
	if got := w.complete("me", "an"); got != "anton: |ann: |anna: |antje: " {
		t.Errorf("the completions are %q, want anton, ann, anna and antje", got)
	}
	w.runAndApply("me", "/part #lobby")
	if got := w.complete("me", "an"); got != "anton: " { // the user shares no room with the others
		t.Errorf("the completions are %q, want only anton", got)
	}
	w.sendDirectMessage("antje", "me", "hello")
	if got := w.complete("me", "/msg an"); got != "anton |antje " {
		t.Errorf("the completions are %q, want anton and antje", got)
	}
}

func TestCompletionIsBounded(t *testing.T) {
	w := newTestCluster(t, 1)
	w.setSetting(setting.LimitRooms, 1000)
	w.connect("me", 1)
	for n := range 250 {
		name := fmt.Sprint("p", n)
		w.connect(name, 1)
		w.post(name, "#lobby", "hi")
		w.join("me", "#"+name)
	}
	for _, line := range []string{"p", "@p", "/msg p", "#p", "/join p", "/part p"} {
		if got := strings.Count(w.complete("me", line), "|") + 1; got != maxCandidates {
			t.Errorf("%q: %d candidates", line, got)
		}
	}
	if got := w.complete("me", "p"); !strings.HasPrefix(got, "p249: |p248: ") {
		t.Errorf("the completions are %q, want p249 and p248 first", got)
	}
}
