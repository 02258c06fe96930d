package slash

import (
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/text/words"
)

// disconnectAndExpireNick ends a user's session and lets the nickname's grace period expire.
func (w *testCluster) disconnectAndExpireNick(name string) {
	w.setSetting(setting.LeaseGrace, 0)
	w.disconnect(name)
	w.tick()
}

// newDevRoom returns a cluster in which the named users have joined #dev and are viewing it.
func newDevRoom(t *testing.T, names ...string) *testCluster {
	w := newTestCluster(t, 1)
	for _, name := range names {
		w.connect(name, 1)
		w.mustRunAndApply(name, "/join #dev")
	}
	return w
}

func TestErrorForExpiredNickSaysWhenOwnerLeft(t *testing.T) {
	w := newDevRoom(t, "alice", "dave")
	w.sendDirectMessage("dave", "alice", "bye")
	w.disconnectAndExpireNick("dave")
	const want = "dave went offline at 2026-01-06 10:30 UTC and has not registered. Direct messages reach an offline user only after /register. " +
		"To leave a message, mention dave in #dev."
	for _, line := range []string{"/msg dave hi", "/msg DAVE", "/query @dave", "/reply hi", "/whois dave", "/invite dave"} {
		w.wantRefusal("alice", line, want)
	}
	c := w.newCall("alice")
	if _, err := c.ResolveOwner("dave"); err == nil || err.Error() != want {
		t.Errorf("OwnerFor: %v", err)
	}
	c.Place, c.PartnerNick = listConversations(w.State, c.Who)[0], "dave"
	if out := postText(c, "hi", false); !out.Refused || out.Answer != want || !strings.HasSuffix(Alone(c), want) {
		t.Errorf("the post is %+v and Alone = %q, want a refusal and %q in both", out, Alone(c), want)
	}

	w.connectWithIdentity("DAVE", identityOf("mallory"), 1)
	w.wantRefusal("alice", "/reply hi", "dave went offline at 2026-01-06 10:30 UTC, and another user has the nickname dave now.")
}

func TestConversationStaysReadableAfterPartnerNickExpires(t *testing.T) {
	w := newDevRoom(t, "alice", "bob", "dave")
	w.sendDirectMessage("dave", "alice", "bye")
	w.disconnectAndExpireNick("dave")
	for _, line := range []string{"/history @dave", "/search in:@dave bye"} {
		if alice, bob := w.run("alice", line), w.run("bob", line); len(alice.Shown) != 1 || !bob.Refused {
			t.Errorf("%s: %+v, and for bob %+v", line, alice, bob)
		}
	}
	w.connectWithIdentity("DAVE", identityOf("another"), 1)
	if out := w.run("alice", "/history @dave"); len(out.Shown) > 0 {
		t.Errorf("the nickname has a new owner: %+v", out)
	}
}

func TestErrorForExpiredNickDoesNotSuggestReadOnlyRoom(t *testing.T) {
	w := newDevRoom(t, "dave", "alice")
	w.mustApplyAsUser("dave", fsm.SetReadOnly{Room: "#dev", On: true}.By)
	w.disconnectAndExpireNick("dave")
	if got := w.run("alice", "/msg dave hi").Answer; !strings.HasSuffix(got, "mention dave in #lobby.") {
		t.Errorf("/msg = %q, want the advice to mention dave in #lobby", got)
	}
}

func TestFormerNickOwnerIsHiddenFromUnrelatedUser(t *testing.T) {
	w := newDevRoom(t, "dave")
	w.mustRunAndApply("dave", "/part #lobby")
	w.connect("eve", 1)
	w.disconnectAndExpireNick("dave")
	w.wantRefusal("eve", "/msg dave hi", "No user has the nickname dave. /names shows who is connected.")
	w.wantRefusal("eve", "/whois dave", "No user has the nickname dave.")
	if note := w.postAndGetNotice("eve", "dave: hi"); note != "" {
		t.Errorf("the notice is %q, want none", note)
	}
}

func TestErrorForExpiredNickDoesNotRevealNewNick(t *testing.T) {
	w := newDevRoom(t, "alice", "dave")
	w.setSetting(setting.LeaseGrace, 0)
	w.rename("dave", "david")
	w.tick()
	w.wantRefusal("alice", "/msg dave hi", "No user has the nickname dave. /names shows who is connected.")
	w.disconnectAndExpireNick("dave")
	w.wantRefusal("alice", "/whois dave", "No user has the nickname dave.")
	w.wantNotice("alice", "dave: see you", "")
}

func TestWhoisShowsNoLastSeenTimeForReservedNick(t *testing.T) {
	w := newDevRoom(t, "alice")
	w.mustApply(w.incs[0], fsm.ReserveNick{Nick: mustParseNick(t, "new"), Owner: id.Identity("SHA256:new")})
	if got := w.run("alice", "/whois new").Answer; !strings.HasPrefix(got, "new   not connected\n") {
		t.Errorf("/whois = %q, want new not connected", got)
	}
}

func TestHelpReflectsAutoRegistrationSetting(t *testing.T) {
	w := newDevRoom(t, "alice")
	for on, want := range []bool{false, true} {
		w.setSetting(setting.RegistrationAuto, int64(on))
		if got := words.CollapseWhitespace(w.run("alice", "/help register").Answer); strings.Contains(got, "when you log in") != want {
			t.Errorf("with %d: %s", on, got)
		}
	}
	w.connect("alice", 1)
	if got := w.runAndGetReply("alice", "/unregister"); !strings.Contains(got, "until your next login") {
		t.Errorf("/unregister = %q, want it to last until the next login", got)
	}
}
