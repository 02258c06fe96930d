package slash

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/lookup"
)

// postAndGetNotice advances the clock by a millisecond, posts text and returns the notice that the sender receives.
func (w *testCluster) postAndGetNotice(name, text string) string {
	w.t.Helper()
	w.Now = w.Now.Add(id.Millisecond)
	c := w.newCall(name)
	c.Now = time.Time{} // unset, as it is for the send command and for bots
	out := postText(c, text, false)
	w.mustApplyAsUser(name, out.Command)
	return out.Note()
}

func (w *testCluster) wantNotice(name, text, want string) {
	w.t.Helper()
	if got := w.postAndGetNotice(name, text); got != want {
		w.t.Errorf("after %q: %q, want %q", text, got, want)
	}
}

func TestMentioningAbsentUserNotifiesSender(t *testing.T) {
	const left = " disconnected at 2026-01-06 10:30 UTC and is offline."
	for text, want := range map[string]string{
		"can Bob look at it?":       "bob" + left,
		"ask dave":                  "dave" + left,
		"请张伟看一下":                    "张伟" + left,
		"carol, bob: look":          "carol is away: lunch\nbob" + left,
		"erin: look":                "erin is not in #dev and will not see this unless they join.",
		"thanks, @erin.":            "erin is not in #dev and will not see this unless they join.",
		"@erin你好":                   "erin is not in #dev and will not see this unless they join.",
		"erin has said so":          "",
		"write to me@erin.org":      "",
		"see https://x.org/bob now": "",
		"`bob` and bobby":           "",
		"alice: frank, @zed":        "",
	} {
		w := newDevRoom(t, "alice", "bob", "carol", "dave", "frank")
		w.connectWithIdentity("张伟", identityOf("zhang"), 1)
		w.join("张伟", "#dev")
		w.connect("erin", 1)
		w.mustRunAndApply("carol", "/away lunch")
		w.mustRunAndApply("bob", "/ignore alice") // the notice must not reveal that bob ignores alice
		w.disconnect("bob")
		w.disconnect("张伟")
		w.disconnectAndExpireNick("dave")
		w.wantNotice("alice", text, want)
	}
}

func TestAbsenceNoticeFindsEverySpellingOfNickname(t *testing.T) {
	for name, text := range map[string]string{"José": "ask JOSE", "Jose": "ask Jose\u0301", "Strauß": "ask strauss", "bob": "ask ｂｏｂ"} {
		w := newDevRoom(t, "alice")
		w.connectWithIdentity(name, identityOf("absent"), 1)
		w.join(name, "#dev")
		w.mustRunAndApply(name, "/away")
		w.wantNotice("alice", text, name+" is away")
	}
}

func TestAbsenceNoticeIsRateLimited(t *testing.T) {
	w := newDevRoom(t, "alice", "bob", "carol")
	w.wantNotice("alice", "bob: one", "")
	w.mustRunAndApply("bob", "/away")
	w.wantNotice("alice", "bob: two", "bob is away")
	w.wantNotice("alice", "bob: three", "")
	w.wantNotice("carol", "bob: four", "bob is away")
	w.setClock("11:31:00")
	w.wantNotice("alice", "bob: five", "bob is away 1 h 1 min")
	w.disconnect("bob")
	w.wantNotice("alice", "bob: six", "bob disconnected at 2026-01-06 11:31 UTC and is offline.")
	w.wantNotice("alice", "bob: seven", "")
}

func TestEditThatMentionsAbsentUserNotifiesSender(t *testing.T) {
	w := newDevRoom(t, "alice", "bob", "carol")
	edit := func(line, want string) {
		t.Helper()
		if got := w.mustRunAndApply("alice", line).Note(); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
	w.wantNotice("alice", "one", "")
	w.wantNotice("alice", "carol: two", "")
	w.mustRunAndApply("bob", "/away")
	w.mustRunAndApply("carol", "/away")
	edit("/edit carol: 2", "") // the mention is not new
	w.wantNotice("alice", "three", "")
	edit("/edit bob: three", "bob is away")
	edit("/edit s/one/bob: one/", "")
	w.setClock("11:31:00")
	edit("/edit s/2/2, @bob/", "bob is away 1 h")
}

func TestReplyToAbsentUserNotifiesSender(t *testing.T) {
	w := newDevRoom(t, "alice", "bob")
	w.wantNotice("bob", "who can?", "")
	c := w.newCall("alice")
	c.Target.Pick = w.State.History().Last("#dev", 1)[0].ID
	w.mustRunAndApply("bob", "/away")
	for _, want := range []string{"bob is away", ""} {
		out := postText(c, "I can", false)
		w.mustApplyAsUser("alice", out.Command)
		if out.Note() != want {
			t.Errorf("%q, want %q", out.Note(), want)
		}
	}
}

func TestEveryMentionOfFormerMemberNotifiesSender(t *testing.T) {
	w := newDevRoom(t, "alice", "bob")
	w.wantNotice("alice", "bob: are you there", "")
	w.mustRunAndApply("bob", "/part #dev")
	w.wantNotice("alice", "bob: please restart db2", "bob is not in #dev and will not see this unless they join.")
	w.wantNotice("alice", "@bob hello?", "bob is not in #dev and will not see this unless they join.")
}

func TestSenderIsNotifiedOnceThatConversationPartnerIsOffline(t *testing.T) {
	w := newDevRoom(t, "alice", "bob")
	w.runAndApply("alice", "/query bob")
	w.wantNotice("alice", "one", "")
	w.disconnect("bob")
	w.wantNotice("alice", "two", "bob is offline and will see this at the next login.")
	w.wantNotice("alice", "three", "")
}

func TestAbsenceNoticesAreBounded(t *testing.T) {
	w := newDevRoom(t, "alice")
	var all []string
	for i := range lookup.MembersPerLock {
		name := fmt.Sprint("user", i, "x")
		w.connect(name, 1)
		w.join(name, "#dev")
		w.disconnect(name)
		all = append(all, "@"+name)
	}
	w.wantNotice("alice", "ask user7x", "") // the room is too large to match every member's nickname
	w.Now = w.Now.Add(id.Second)
	c, views := w.newCall("alice"), 0
	c.View = func(f func(*fsm.State)) { views++; f(w.State) }
	out := postText(c, strings.Join(all[:300], " "), false)
	w.mustApplyAsUser("alice", out.Command)
	const maxNotes, maxNoted = 3, 10 // limits on notices per message, and on users whose history is searched
	if got := out.Note(); strings.Count(got, "\n") != maxNotes || !strings.HasSuffix(got, "/names shows who is connected.") || views > 2*maxNoted {
		t.Errorf("%d looks: %s", views, got)
	}
}

func TestAbsenceNoticeOmitsAwayTextOfMutedUser(t *testing.T) {
	w := newDevRoom(t, "alice", "bob", "carol")
	w.mustRunAndApply("bob", "/away rude words")
	w.mustRunAndApply("alice", "/mute bob")
	w.wantNotice("carol", "bob: hi", "bob is away")
}

func TestAbsenceNoticeOmitsAwayTextOfIgnoredUser(t *testing.T) {
	w := newDevRoom(t, "alice", "bob")
	w.mustRunAndApply("bob", "/away rude words")
	w.mustRunAndApply("alice", "/ignore bob")
	w.wantNotice("alice", "ask bob", "bob is away")
}

func TestNoticeSaysHowOutsiderCanSeeMention(t *testing.T) {
	w := newRetentionCluster(t)
	w.connect("erin", 1)
	w.mustRunAndApply("alice", "/private")
	w.wantNotice("alice", "@erin look", "erin is not in #ops and will not see this unless they are invited.")
	w.mustRunAndApply("alice", "/invite erin")
	w.wantNotice("alice", "@erin look", "erin is invited to #ops, and can read its history after joining.")

	w.mustRunAndApply("alice", "/join #dev")
	w.mustRunAndApply("alice", "/keep nothing")
	w.wantNotice("alice", "@erin look", "erin is not in #dev and will not see this.")
}
