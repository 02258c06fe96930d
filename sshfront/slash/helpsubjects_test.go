package slash

import (
	"strings"
	"testing"

	"moniker/sshfront/text/lang"
	"moniker/test/support/chinese"
)

func TestHelpExplainsCallsAndPush(t *testing.T) { checkHelpOnCallsAndPush(t, lang.English) }

func TestHelpExplainsCallsAndPushInChinese(t *testing.T) {
	chinese.SkipIfIncomplete(t)
	checkHelpOnCallsAndPush(t, lang.Chinese)
}

func checkHelpOnCallsAndPush(t *testing.T, l lang.Lang) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	for want, subjects := range map[string][]string{
		"/rollcall":    {"call", "CALLS", "all", "@all", "＠all", "@channel", "@here", "@所有人", "呼叫"},
		"/call ":       {"call", "/call", "calls", "@all", "呼叫"},
		"/set push on": {"push", "/push", "Push", "ntfy", "推送"},
	} {
		for _, subject := range subjects {
			c := w.newCall("alice")
			c.Lang, c.Width = l, 0
			out := Parse("/help " + subject).Run(c)
			if out.Refused || !strings.Contains(out.Answer, want) || strings.Contains(out.Answer, "呼叫") != (c.Lang == lang.Chinese) {
				t.Errorf("/help %s in %s: %q", subject, c.Lang, out.Answer)
			}
		}
	}
}

func TestHelpSaysIfPushIsNotSetUp(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	c := w.newCall("alice")
	for _, c.PushURL = range []string{"", "https://ntfy.example.org"} {
		if got := Parse("/help push").Run(c).Answer; strings.Contains(got, "is not set up") != (c.PushURL == "") {
			t.Errorf("with the server %q: %q", c.PushURL, got)
		}
	}
}

func TestHelpShowsBotCommandBesideBuiltInOfSameName(t *testing.T) {
	w := newBotCluster(t)
	w.connectBot("pager", "call")
	if got := w.run("alice", "/help call").Answer; !strings.HasPrefix(got, "/call NAME TEXT") || !strings.Contains(got, "\n/call@pager TEXT") {
		t.Errorf("/help call: %q", got)
	}
}
