package slash

import (
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/lease"
)

func TestMsgCommandProposesDirectMessage(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("bob", 1)
	if got := w.proposedPostForCommand("alice", "/msg @Bob  hello  there"); got.To != "bob" ||
		got.Owner != identityOf("bob") || got.Room != "" || got.Text != "hello  there" {
		t.Errorf("/msg proposes %+v, want a direct message to bob that keeps its inner spaces", got)
	}
	for _, line := range []string{"/msg", "/msg : hi"} {
		if got := w.run("alice", line); got.Command != nil || !got.Refused {
			t.Errorf("%q: %+v", line, got)
		}
	}
}

func TestMsgCommandKeepsIndentOfFirstLine(t *testing.T) {
	const yaml = "  - name: db\n    port: 5432"
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("bob", 1)
	for _, separator := range []string{" ", "\n", " \n"} {
		if got := w.proposedPostForCommand("alice", "/msg bob"+separator+yaml).Text; got != yaml {
			t.Errorf("after %q, the text is %q", separator, got)
		}
	}
}

func TestMsgCommandReportsOfflineRecipient(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("bob", 1)
	out, a := w.runAndApply("alice", "/msg bob hello")
	if a.Code != fsm.OK || out.Note() != "" {
		t.Errorf("/msg got %+v with the note %q, want OK and no note", a, out.Note())
	}
	w.disconnect("bob")
	out, a = w.runAndApply("alice", "/msg BOB hello")
	if got := out.Note(); a.Code != fsm.OK || got != "bob is offline and will see this at the next login." {
		t.Errorf("the answer is %+v with the note %q, want OK and that bob is offline", a, got)
	}
	w.connect("bob", 1) // bob reconnects before the cluster's response arrives
	if got := out.Note(); got != "" {
		t.Errorf("the note is %q, want none", got)
	}
}

func TestMsgCommandRequiresExactNick(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("bob", 1)
	for line, want := range map[string]string{
		"/msg alice hello": "alice is you. To write to another user: /msg NAME TEXT",
		"/msg zed hello":   "No user has the nickname zed. /names shows who is connected.",
		"/msg B0B hello":   "No user has the nickname B0B, but bob looks like it. To write to that user: /msg bob TEXT",
	} {
		if got := w.run("alice", line); got.Command != nil || got.Answer != want {
			t.Errorf("%s: %+v", line, got)
		}
	}
}

func TestSlashMePostsEmote(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	if got := w.proposedPostForCommand("alice", "/me  pours\n coffee "); got.Room != "#lobby" || !got.Emote || got.Text != "pours\n coffee" {
		t.Errorf("/me proposes %+v, want a trimmed emote in #lobby", got)
	}
}

func (w *testCluster) proposedPostForCommand(name, line string) fsm.Post {
	w.t.Helper()
	out, p := w.run(name, line), w.users[name]
	if out.Command == nil {
		w.t.Fatalf("%s: %+v", line, out)
	}
	c := out.Command(p.session, p.token).(fsm.Post)
	if c.Session != p.session || c.Token != p.token {
		w.t.Errorf("%s: %+v", line, c)
	}
	return c
}

func (w *testCluster) proposedPostForText(name, text string) fsm.Post {
	w.t.Helper()
	p := w.users[name]
	out := postText(w.newCall(name), text, false)
	if out.Command == nil {
		w.t.Fatalf("%q is not said: %s", text, out.Answer)
	}
	return out.Command(p.session, p.token).(fsm.Post)
}

func TestReplyGoesToLastDirectMessageSender(t *testing.T) {
	w := newTestCluster(t, 2)
	for _, name := range []string{"alice", "bob", "carol"} {
		w.connect(name, 1)
	}
	w.sendDirectMessage("alice", "bob", "mine does not count")
	if got := w.run("alice", "/reply x"); !got.Refused || got.Answer != "Nobody has sent you a direct message yet. To begin: /msg NAME TEXT" {
		t.Errorf("/reply = %+v, want a refusal because there is no direct message", got)
	}
	w.sendDirectMessage("bob", "alice", "one")
	w.sendDirectMessage("carol", "alice", "two")
	w.sendDirectMessage("alice", "bob", "three")
	if got := w.proposedPostForCommand("alice", "/reply I  know"); got.To != "carol" || got.Text != "I  know" || got.Room != "" {
		t.Errorf("/reply proposes %+v, want a direct message to carol that keeps its inner spaces", got)
	}
	w.sendDirectMessage("bob", "alice", "four")
	w.disconnect("alice")
	w.connect("alice", 2)
	if got := w.proposedPostForCommand("alice", "/reply x"); got.To != "bob" {
		t.Errorf("/reply proposes %+v, want a message to bob", got)
	}
}

func TestReplyPrefersNickThatSenderUsed(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	for _, name := range []string{"bo", "bob", "boris"} {
		w.connectWithIdentity(name, identityOf("bob"), 1)
	}
	w.sendDirectMessage("bob", "alice", "one")
	if got := w.proposedPostForCommand("alice", "/reply x"); got.To != "bob" {
		t.Errorf("/reply proposes %+v, want a message to bob", got)
	}
	w.releaseNick("bob")
	w.disconnect("bo")
	if got := w.proposedPostForCommand("alice", "/reply x"); got.To != "boris" { // the only nickname still in use
		t.Errorf("/reply proposes %+v, want a message to boris", got)
	}
}

func TestReplyFollowsRenamedUser(t *testing.T) {
	w := newTestCluster(t, 1)
	for _, name := range []string{"alice", "bob", "carol"} {
		w.connect(name, 1)
	}
	w.sendDirectMessage("bob", "alice", "one")
	w.renameAndExpireOldNick("bob", "robert")
	w.rename("carol", "bob")
	if got := w.proposedPostForCommand("alice", "/reply x"); got.To != "robert" {
		t.Errorf("/reply proposes %+v, want a message to robert", got)
	}
	w.disconnect("bob")
	if n := w.State.Lease().Nick("robert"); n.State != lease.Grace {
		t.Fatalf("the nickname robert is %+v, want it in its grace period", n)
	}
	if got := w.proposedPostForCommand("alice", "/reply x"); got.To != "robert" {
		t.Errorf("/reply proposes %+v, want a message to robert", got)
	}
	w.connect("zoe", 1)
	w.sendDirectMessage("zoe", "alice", "two")
	w.releaseNick("zoe")
	want := "zoe went offline at 2026-01-06 10:30 UTC and no longer has a nickname."
	if got := w.run("alice", "/reply x"); !got.Refused || got.Answer != want {
		t.Errorf("/reply = %+v, want the refusal %q", got, want)
	}
}

func TestSlashQueryEntersAndLeavesConversation(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("bob", 1)
	w.join("alice", "#ops")
	w.users["alice"].place, w.users["alice"].room = "#ops", "#ops"
	conversation := "@" + string(identityOf("alice")) + "|" + string(identityOf("bob"))
	for _, line := range []string{"/query BOB", "/query @bob", "/join @bob", "/msg bob"} {
		if out := w.run("alice", line); out.Go != conversation || out.PartnerNick != "bob" || out.Command != nil || Parse(line).PostsOrEdits() {
			t.Errorf("%s: %+v", line, out)
		}
	}
	w.runAndApply("alice", "/query bob")
	if p := w.proposedPostForText("alice", "hello"); p.Room != "" || p.To != "bob" || p.Owner != identityOf("bob") || p.Text != "hello" {
		t.Errorf("the line proposes %+v, want a direct message to bob", p)
	}
	if p := w.proposedPostForCommand("alice", "/me waves"); p.To != "bob" || !p.Emote {
		t.Errorf("/me proposes %+v, want an emote to bob", p)
	}
	if got := w.run("alice", "/query bob"); got.Answer != "You are already in the DM with bob. /query goes back to #ops." {
		t.Errorf("/query bob = %+v, want to be told that the DM is already open", got)
	}
	for _, line := range []string{"/query", "/part"} {
		if out := w.run("alice", line); out.Go != "#ops" || out.PartnerNick != "" || out.Command != nil {
			t.Errorf("%s: %+v", line, out)
		}
	}
	if out := w.run("alice", "/join lobby"); out.Go != "#lobby" || out.Command == nil {
		t.Errorf("/join lobby = %+v, want a command and a switch to #lobby", out)
	}
	p := w.users["alice"]
	w.mustApply(p.session.Incarnation, fsm.Part{Session: p.session, Token: p.token, Room: "#ops"})
	if out := w.run("alice", "/query"); out.Go != "#lobby" || out.Command != nil {
		t.Errorf("after leaving the room before: %+v", out)
	}
	w.mustApply(p.session.Incarnation, fsm.Part{Session: p.session, Token: p.token, Room: "#lobby"})
	if out, a := w.runAndApply("alice", "/query"); out.Go != "#lobby" || a.Code != fsm.OK || !w.State.Rooms().In("#lobby", p.who) {
		t.Errorf("a user without a room: %+v, %d", out, a.Code)
	}
}

func TestConversationFollowsRenamedUser(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("bob", 1)
	w.runAndApply("alice", "/query bob")
	w.renameAndExpireOldNick("bob", "robert")
	w.connect("mallory", 1)
	w.rename("mallory", "bob")
	if p := w.proposedPostForText("alice", "hello"); p.To != "robert" || p.Owner != identityOf("bob") {
		t.Errorf("the line proposes %+v, want a message to bob as robert", p)
	}
	if out := postText(w.newCall("alice"), "x", false); out.PartnerNick != "robert" {
		t.Errorf("the post is %+v, want the partner robert", out)
	}
	late := w.proposedPostForText("alice", "hello") // applied after bob has quit
	w.releaseNick("bob")
	if a := w.propose(w.users["alice"].session.Incarnation, late); a.Code != fsm.NoSuchNick {
		t.Errorf("answered %d", a.Code)
	}
	if out := postText(w.newCall("alice"), "x", false); !out.Refused || out.Answer != "bob went offline at 2026-01-06 10:30 UTC and no longer has a nickname." {
		t.Errorf("the post is %+v, want a refusal because bob has no nickname", out)
	}
}

func TestSlashQueryRequiresExactNick(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("bob", 1)
	for line, want := range map[string]string{
		"/query alice": "alice is you. To talk to another user: /query NAME",
		"/query zed":   "No user has the nickname zed. /names shows who is connected.",
		"/query B0B":   "No user has the nickname B0B, but bob looks like it. To write to that user: /query bob",
		"/query #ops":  "#ops is a room, and not a user. To go there: /join #ops",
	} {
		if got := w.run("alice", line); got.Go != "" || !got.Refused || got.Answer != want {
			t.Errorf("%s: %+v", line, got)
		}
	}
	if got := w.run("alice", "/query"); !got.Refused || !strings.HasPrefix(got.Answer, "/query [NAME]") {
		t.Errorf("/query = %+v, want a refusal with the usage", got)
	}
}

func TestNoCommandShowsInternalConversationID(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("bob", 1)
	w.runAndApply("alice", "/query bob")
	for _, cmd := range Commands() {
		for _, args := range []string{"", " x", " #x", " 1"} {
			if got := w.run("alice", "/"+cmd.Name+args).Answer; strings.Contains(got, "|SHA256") || strings.Contains(got, "@SHA256") {
				t.Errorf("/%s%s shows the internal name of a DM: %s", cmd.Name, args, got)
			}
		}
	}
}
