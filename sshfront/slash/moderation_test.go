package slash

import (
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/setting"
)

func newOpsRoom(t *testing.T) *testCluster {
	w := newTestCluster(t, 1)
	for _, name := range []string{"alice", "bob", "carol"} {
		w.connect(name, 1)
	}
	w.runAndApply("alice", "/join ops")
	w.runAndApply("bob", "/join ops")
	return w
}

func TestPrivateRoomIsHidden(t *testing.T) {
	w := newOpsRoom(t)
	w.mustRunAndApply("alice", "/topic payroll")
	w.mustRunAndApply("alice", "/private")
	if got := w.run("carol", "/rooms").Answer; strings.Contains(got, "#ops") || strings.Contains(got, "TOPIC") {
		t.Errorf("carol sees\n%s", got)
	}
	if got := w.run("carol", "/whois alice").Answer; strings.Contains(got, "#ops") {
		t.Errorf("carol sees\n%s", got)
	}
	if got := w.complete("carol", "/join #o"); got != "" {
		t.Errorf("carol is offered %q", got)
	}
	if out, a := w.runAndApply("carol", "/join 0ps"); a.Code != fsm.Alike || a.Refusal.Room != "" { // the refusal does not name the private room
		t.Errorf("/join = %q, %+v, want a look-alike refused without the room's name", out.Answer, a)
	}
	if _, a := w.runAndApply("carol", "/join ops"); a.Code != fsm.Uninvited {
		t.Errorf("carol enters: %v", a.Code)
	}
	if got := w.run("bob", "/rooms").Answer; !strings.Contains(got, "here, private") || !strings.Contains(got, "payroll") {
		t.Errorf("bob sees\n%s", got)
	}
	w.mustRunAndApply("alice", "/invite carol")
	if got := w.run("carol", "/rooms").Answer; !strings.Contains(got, "invited, private") {
		t.Errorf("carol sees\n%s", got)
	}
}

func TestKickWithdrawsInvitation(t *testing.T) {
	w := newOpsRoom(t)
	w.mustRunAndApply("alice", "/private")
	w.wantAnswer("alice", "/kick carol", "carol is not in #ops.")
	w.mustRunAndApply("alice", "/invite carol")
	if out, a := w.runAndApply("alice", "/kick carol"); a.Code != fsm.OK || out.Note() != "carol is no longer invited to #ops." {
		t.Errorf("/kick = %+v, %v, want OK and the invitation withdrawn", out, a.Code)
	}
	if _, a := w.runAndApply("carol", "/join ops"); a.Code != fsm.Uninvited {
		t.Errorf("carol enters: %v", a.Code)
	}
}

func TestBansCommandListsClusterWideMutes(t *testing.T) {
	w := newOpsRoom(t)
	w.mustApply(w.incs[0], fsm.Ban{What: ban.Mute, Subject: string(identityOf("bob")), Reason: "noise"})
	w.mustApply(w.incs[0], fsm.Ban{What: ban.Mute, Subject: string(identityOf("carol"))}) // carol is not in #ops
	want := "NAME  STATE               LEFT      BY  REASON\nbob   muted in all rooms  for good      noise"
	if got := w.run("alice", "/bans").Answer; got != want {
		t.Errorf("/bans = %q, want %q", got, want)
	}
	w.wantAnswer("alice", "/unmute Bob", "bob is muted in all rooms. Only an operator of the cluster can end that: moniker admin mute remove bob")
	w.wantAnswer("alice", "/unban bob", "bob is not banned from #ops. /bans lists who is.")
	w.wantAnswer("alice", "/unmute carol", "carol is not muted in #ops. /bans lists who is.") // carol is not in #ops
	w.mustRunAndApply("alice", "/mute bob")
	if out, a := w.runAndApply("alice", "/unmute bob"); a.Code != fsm.OK || out.Note() !=
		"bob is no longer muted in #ops, but still in all rooms. Only an operator of the cluster can end that: moniker admin mute remove bob" {
		t.Errorf("%v: %s", a.Code, out.Note())
	}
}

func TestLobbyRefusesKicksBansAndBeingMadePrivate(t *testing.T) {
	w := newOpsRoom(t)
	w.mustApply(w.incs[0], fsm.AddOperator{Identity: identityOf("carol")})
	w.wantAnswer("carol", "/kick bob", "Nobody can be kept out of #lobby. To keep a user from writing there: /mute NAME")
	w.wantAnswer("carol", "/ban bob", "Nobody can be kept out of #lobby. To keep a user from writing there: /mute NAME")
	w.wantAnswer("carol", "/private", "#lobby is open to everybody and cannot be private.")
	w.mustRunAndApply("carol", "/mute bob 10m")
	w.mustRunAndApply("carol", "/topic be kind")
	w.mustRunAndApply("carol", "/slow 1m")
}

func TestModerationCommandsFindUserByFormerNick(t *testing.T) {
	w := newOpsRoom(t)
	w.mustRunAndApply("alice", "/ban bob 1h")
	w.releaseNick("bob")
	delete(w.users, "bob")
	w.connectWithIdentity("bob", identityOf("mallory"), 1) // mallory has claimed the nickname
	w.mustRunAndApply("alice", "/unban bob")
	w.wantAnswer("alice", "/unban bob", "bob is not banned from #ops. /bans lists who is.")
	w.join("bob", "#ops")
	w.mustRunAndApply("alice", "/ban @bob")
	w.rename("bob", "robert")
	w.mustRunAndApply("alice", "/unban robert")
	w.wantAnswer("alice", "/kick robert", "robert is not in #ops.")
	w.connect("dora", 1)
	w.wantAnswer("alice", "/kick d0ra", "No user has the nickname d0ra, but dora looks like it.")
	w.wantAnswer("alice", "/kick zed", "No user has the nickname zed. /names shows who is connected.")
	w.wantAnswer("alice", "/mute :(", `":" cannot be in a nickname. Use 1 to 24 letters or digits, and - _ . between them.`)
}

func TestRenamedUserCanBeBannedUsingFormerNick(t *testing.T) {
	w := newOpsRoom(t)
	w.post("bob", "#ops", "spam")
	w.runAndApply("bob", "/part")
	w.rename("bob", "goodguy")
	w.mustRunAndApply("alice", "/ban bob")
	bob := w.users["bob"]
	bob.token = w.mustApply(w.incs[0], fsm.Claim{Session: bob.session, Nick: mustParseNick(t, "bob")}).Token
	if _, a := w.runAndApply("bob", "/join ops"); a.Code != fsm.Banned {
		t.Errorf("bob enters: %v", a.Code)
	}
}

func TestUnchangedRoomSettingReportsCurrentValue(t *testing.T) {
	w := newOpsRoom(t)
	w.wantAnswer("alice", "/topic -", "#ops has no topic.")
	w.mustRunAndApply("alice", "/topic #ops disks")
	w.wantAnswer("alice", "/topic disks", "Topic: disks (alice)")
	w.wantAnswer("alice", "/slow off", "#ops is not in slow mode.")
	w.mustRunAndApply("alice", "/slow 30s")
	w.wantAnswer("alice", "/slow 30s", "#ops is already in slow mode: one message per user every 30 s.")
	w.wantAnswer("alice", "/open", "#ops is already open to everybody.")
}

func TestGuestCannotBeBanned(t *testing.T) {
	w := newOpsRoom(t)
	w.setSetting(setting.Guests, 1)
	w.connectWithIdentity("gast", id.Guest("1"), 1)
	w.runAndApply("gast", "/join ops")
	w.wantAnswer("alice", "/ban gast", "gast is a guest, and a ban would not keep them out. Use /kick or /mute.")
	w.mustRunAndApply("alice", "/mute gast")
	w.mustRunAndApply("alice", "/kick gast")
}

func TestModerationArgumentsAreBounded(t *testing.T) {
	w := newOpsRoom(t)
	w.setSetting(setting.LimitTopic, 10)
	w.wantAnswer("alice", "/topic the disks of n3", "A topic can have at most 10 characters. Yours has 15.")
	w.wantAnswer("alice", "/slow 48h", "That is too long. The limit is 1 d.")
	w.wantAnswer("alice", "/ban bob 99999d", "That is too long. The limit is 3,650 d.")
	w.wantAnswer("alice", "/ban bob 20y", "That is too long. The limit is 3,650 d.")
	w.wantAnswer("alice", "/kick bob "+strings.Repeat("x", ban.MaxReason+1), "A reason can have at most 480 bytes.")
}

func TestMuteCommandReportsReplacingExistingMute(t *testing.T) {
	w := newOpsRoom(t)
	w.mustRunAndApply("alice", "/mute bob 1h too loud")
	out, _ := w.runAndApply("alice", "/mute bob")
	if got := out.Note(); got != "bob is muted in #ops without an end. This replaces the mute by alice for 1 h more: too loud." {
		t.Errorf("the note is %q, want an endless mute that replaces the timed one", got)
	}
	out, _ = w.runAndApply("alice", "/mute bob 5m")
	if got := out.Note(); got != "bob is muted in #ops for 5 min. This replaces the mute without an end by alice." {
		t.Errorf("the note is %q, want a timed mute that replaces the endless one", got)
	}
}

func TestCompletionOffersMutedUsers(t *testing.T) {
	w := newOpsRoom(t)
	w.mustRunAndApply("alice", "/mute bob")
	if got := w.complete("alice", "/unmute b"); got != "bob " {
		t.Errorf("offered is %q", got)
	}
	if got := w.complete("alice", "/unban b"); got != "" {
		t.Errorf("offered is %q", got)
	}
}

// newRoomWithReclaimedNick returns a cluster in which lena, a member of the private room #crew, has quit and another
// user has claimed her nickname. It also returns the former and the current owner.
func newRoomWithReclaimedNick(t *testing.T) (w *testCluster, former, lena id.Identity) {
	w = newOpsRoom(t)
	w.mustRunAndApply("alice", "/join crew")
	former, lena = identityOf("lena"), identityOf("another")
	w.connect("lena", 1)
	w.join("lena", "#crew")
	w.mustRunAndApply("alice", "/private")
	w.releaseNick("lena")
	delete(w.users, "lena")
	w.connectWithIdentity("lena", lena, 1)
	return w, former, lena
}

func TestInviteResolvesNickToCurrentOwner(t *testing.T) {
	w, _, lena := newRoomWithReclaimedNick(t)
	out, a := w.runAndApply("alice", "/invite lena")
	if a.Code != fsm.OK || out.Note() != "lena is invited to #crew." {
		t.Fatalf("/invite = %+v, %v, want OK and lena invited", out, a.Code)
	}
	w.mustRunAndApply("lena", "/join crew")
	if !w.State.Rooms().In("#crew", lena) {
		t.Error("lena is not in #crew")
	}
}

func TestMemberWithoutNickIsAddressedByFingerprint(t *testing.T) {
	w, former, lena := newRoomWithReclaimedNick(t)
	key := id.Short(former)
	note := " A member who was lena before has the key " + key + ", which you can type instead of the nickname."
	w.wantAnswer("alice", "/kick lena", "lena is not in #crew."+note)
	w.wantAnswer("alice", "/op lena", "lena is not in #crew."+note)
	if out, a := w.runAndApply("alice", "/ban lena"); a.Code != fsm.OK || out.Note() != "lena is banned from #crew without an end."+note {
		t.Errorf("/ban = %+v, %v, want OK and a note that ends with %q", out, a.Code, note)
	}
	if _, banned := w.State.ApplicableBan("#crew", ban.Out, lena); !banned {
		t.Error("lena is not banned")
	}
	w.mustRunAndApply("alice", "/op "+key)
	w.wantAnswer("alice", "/op", "#crew is moderated by alice and lena ("+key+").")
	w.mustRunAndApply("alice", "/ban "+key)
	if w.State.Rooms().In("#crew", former) {
		t.Error("the former lena is a member")
	}
	w.mustRunAndApply("alice", "/unban lena")
	if _, banned := w.State.ApplicableBan("#crew", ban.Out, lena); banned {
		t.Error("lena is still banned")
	}
	w.mustRunAndApply("alice", "/unban "+key)
	w.wantAnswer("alice", "/bans", "Nobody is banned from #crew or muted in it.")
	w.wantAnswer("alice", "/kick SHA256:nobody", "No member's key begins with SHA256:nobody.")
}
