package slash

import (
	"strings"
	"testing"

	"moniker/fsm/profile"
)

func TestInvalidNotifyArgumentsAndKeywordsAreRefused(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	for line, want := range map[string]string{
		"/notify loud":                        "can be all, mentions or nothing, not loud.",
		"/notify #lobby loud":                 "not loud.",
		"/notify #other nothing":              "You are not in #other.",
		"/mute #random":                       "/notify #random nothing",
		"/ignore #lobby":                      "/notify #lobby nothing",
		"/unmute #lobby":                      "/notify #lobby all",
		"/set keywords a b c d e f g h i j k": "at most 10 keywords",
		"/set keywords disk full, on call":    "disk full is several",
		"/set keywords deploy*":               "is a pattern",
		"/set keywords off":                   "/set keywords -",
		"/set keywords None":                  "/set keywords -",
		`/set keywords "disk full"`:           "A keyword is one word",
	} {
		if out := w.run("alice", line); !out.Refused || !strings.Contains(out.Answer, want) {
			t.Errorf("%s: %q, want %q", line, out.Answer, want)
		}
	}
}

func TestNotifyCommandAcceptsRoomAndLevelInEitherOrder(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	for line, want := range map[string]profile.Notify{
		"/notify Mentions": profile.NotifyMentions, "/notify lobby off": profile.NotifyNothing, "/notify all #lobby": profile.NotifyAll,
	} {
		if out, _ := w.runAndApply("alice", line); w.State.Profiles().OfUser(identityOf("alice")).Notify("#lobby") != want {
			t.Errorf("%s: %+v", line, out)
		}
	}
}
