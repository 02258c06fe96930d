package slash

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/text/lang"
)

func TestJoinAndPartCommandsSwitchRooms(t *testing.T) {
	w := newOpsRoom(t)
	session := id.Session{Incarnation: w.incs[0], Number: 1}
	got := w.run("carol", "/join DEV")
	if got.Go != "#dev" || got.Command(session, 7) != (fsm.Join{Session: session, Token: 7, Room: "#dev", Skeletons: [2]string{"dev", "dev"}}) {
		t.Errorf("/join DEV = %+v, want a Join and a switch to #dev", got)
	}
	got = w.run("alice", "/part")
	if got.Go != "#lobby" || got.Command(session, 7) != (fsm.PartSafely{Session: session, Token: 7, Room: "#ops"}) {
		t.Errorf("/part = %+v, want a PartSafely of #ops and a switch to #lobby", got)
	}
	got = w.run("alice", "/part lobby")
	if got.Go != "" || got.Command == nil {
		t.Errorf("/part lobby = %+v, want a command and no switch", got)
	}
	got = w.run("alice", "/join #ops")
	if got.Refused || got.Command != nil {
		t.Errorf("the room that she is in counts as a failed move: %+v", got)
	}
	for _, line := range []string{"/join", "/join a b", "/part #nowhere"} {
		if got := w.run("alice", line); got.Command != nil || !got.Refused {
			t.Errorf("%q: %+v", line, got)
		}
	}
}

func TestUserRemovedFromCurrentRoomCanStillJoinAndPart(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	p := w.users["alice"]
	p.place = "#ops"
	if got, a := w.runAndApply("alice", "/join #ops"); got.Refused || a.Code != fsm.OK || p.place != "#ops" || !w.State.Rooms().In("#ops", p.who) {
		t.Errorf("%+v, %d, in %s", got, a.Code, p.place)
	}
	if got := w.run("alice", "/join #ops"); got.Answer != "You are already in #ops. /part leaves it." {
		t.Errorf("/join #ops = %+v, want to be told that this is the current room", got)
	}
	p.place = "#dev"
	if got, a := w.runAndApply("alice", "/part"); got.Refused || a.Code != fsm.OK || p.place != "#lobby" || got.Note() != "You were no longer in #dev." {
		t.Errorf("%+v, %d, in %s", got, a.Code, p.place)
	}
	w.mustApply(p.session.Incarnation, fsm.Part{Session: p.session, Token: p.token, Room: "#lobby"})
	p.place = "#dev"
	if got, a := w.runAndApply("alice", "/part #dev"); a.Code != fsm.OK || p.place != "#ops" {
		t.Errorf("%+v, %d, in %s", got, a.Code, p.place)
	}
	w.mustApply(p.session.Incarnation, fsm.Part{Session: p.session, Token: p.token, Room: "#ops"})
	if got := w.run("alice", "/part #dev"); got.Answer != "You are not in #dev, and in no other room. To enter one: /join #ROOM" {
		t.Errorf("/part #dev = %+v, want to be told that the user is in no room", got)
	}
	if got, a := w.runAndApply("alice", "/part"); a.Code != fsm.OK || !w.State.Rooms().In("#lobby", p.who) {
		t.Errorf("%+v, %d, in %s", got, a.Code, p.place)
	}
}

func TestPartCommandReportsClosingOfEmptyRoom(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("bob", 1)
	w.join("alice", "#ops")
	w.join("bob", "#ops")
	w.users["bob"].place = "#ops"
	part := func(name, line, want string) {
		t.Helper()
		if out, a := w.runAndApply(name, line); a.Code != fsm.OK || out.Note() != want {
			t.Errorf("%s: %d, %q", line, a.Code, out.Note())
		}
	}
	part("alice", "/part OPS", "You have left #ops.")
	w.join("alice", "#ops")
	part("bob", "/part", "")
	part("alice", "/part #ops", "Nobody was left in #ops, so it is closed. Only the server's operators can still export its messages.")
	w.join("alice", "#ops")
	w.mustApplyAsUser("alice", fsm.RoomRetain{Room: "#ops", Retention: id.Day}.By)
	part("alice", "/part #ops", "Nobody was left in #ops, so it was deleted with its messages.")
	if got := w.run("alice", "/part #ops"); got.Answer != "You are not in #ops. You are in #lobby." {
		t.Errorf("/part #ops = %+v, want to be told that the user is only in #lobby", got)
	}
	if got := w.run("alice", "/part"); got.Answer != "#lobby is your only room. To go to another one: /join #ROOM. To leave moniker: /quit" {
		t.Errorf("/part = %+v, want to be told that #lobby is the only room", got)
	}
}

func TestJoinReportsWhichLimitWasReached(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("bob", 1)
	w.join("bob", "#ops")
	w.setSetting(setting.LimitRooms, 1)
	want := "You are in 1 room, which is the limit. To leave one: /part #ROOM"
	if got := w.run("alice", "/join ops"); got.Answer != want {
		t.Errorf("/join ops = %+v, want %q", got, want)
	}
	w.setSetting(setting.LimitRooms, 5)
	w.setSetting(setting.LimitAllRooms, 2)
	want = "#dev does not exist and cannot be created: the cluster has 2 rooms, which is the limit. /rooms lists them."
	if got := w.run("alice", "/join dev"); got.Answer != want {
		t.Errorf("/join dev = %+v, want %q", got, want)
	}
	if got := w.run("alice", "/join ops"); got.Go != "#ops" {
		t.Errorf("/join ops = %+v, want a switch to #ops", got)
	}
	w.setSetting(setting.LimitRooms, 1)
	if got := w.run("bob", "/join ops"); got.Go != "#ops" { // bob is already a member
		t.Errorf("/join ops = %+v, want a switch to #ops", got)
	}
}

func TestRoomsAreListedBySizeThenName(t *testing.T) {
	w := newTestCluster(t, 1)
	for _, name := range []string{"alice", "bob", "carol"} {
		w.connect(name, 1)
		w.join(name, "#beta")
	}
	w.join("carol", "#alpha")
	w.disconnect("carol")
	want := "ROOM    YOU   PEOPLE  CONNECTED  KEY\n" +
		"#beta   in         3          2  Alt-2\n" +
		"#lobby  here       3          2  Alt-1\n" +
		"#alpha  -          1          0"
	if got := w.run("bob", "/rooms").Answer; got != want {
		t.Errorf("\n%s", got)
	}
}

func TestRoomListIsBounded(t *testing.T) {
	w := newTestCluster(t, 1)
	w.setSetting(setting.LimitRooms, 1000)
	w.connect("alice", 1)
	for n := range maxRoomsListed + 11 {
		w.join("alice", fmt.Sprint("#room", n))
	}
	w.connect("bob", 1)
	w.join("bob", "#zzz") // #zzz sorts last, but is shown because bob is a member
	lines := strings.Split(w.run("bob", "/rooms").Answer, "\n")
	if len(lines) != 1+maxRoomsListed+2 || !strings.HasPrefix(lines[1+maxRoomsListed], "#zzz") || lines[len(lines)-1] != "and 12 more" {
		t.Errorf("%d lines, the last is %q", len(lines), lines[len(lines)-1])
	}
}

func TestTopicIsTruncatedToTerminalWidth(t *testing.T) {
	w := newOpsRoom(t)
	w.mustRunAndApply("alice", "/topic the disks of n3, and who is on call until noon")
	for width, want := range map[int]string{
		80: "#ops    here       2          2  Alt-2  the disks of n3, and who is on call u...",
		60: "#ops    here       2          2  Alt-2  the disks of n3, ...",
		40: "#ops    Alt-2  here       2          2",
		0:  "#ops    here       2          2  the disks of n3, and who is on call until noon",
	} {
		c := w.newCall("alice")
		c.Width = width
		if got := Parse("/rooms").Run(c).Answer; !strings.HasSuffix(got, want) {
			t.Errorf("at %d\n%s", width, got)
		}
	}
}

func TestInviteAcceptsRoomArgument(t *testing.T) {
	w := newOpsRoom(t)
	w.join("alice", "#deploy")
	w.join("alice", "#ops")
	w.mustRunAndApply("alice", "/invite @carol #deploy")
	if got := InvitationsIn(lang.English, w.State, identityOf("carol")); len(got) != 1 || got[0] != "alice invites you to #deploy: /join #deploy" {
		t.Errorf("InvitationsIn = %q, want only the invitation to #deploy", got)
	}
	w.wantRefusal("alice", "/invite carol #elsewhere", "You are not in #elsewhere. /join #elsewhere")
}

func TestInvitationsAtLoginAreBoundedAndOmitIgnoredUsers(t *testing.T) {
	w := newOpsRoom(t)
	for i := range maxInvitesAtLogin + 2 {
		room := "#r" + string(rune('a'+i))
		w.join("alice", room)
		w.mustApplyAsUser("alice", fsm.Invite{Room: room, Who: identityOf("carol")}.By)
	}
	w.connect("bob", 1)
	w.join("bob", "#aa")
	w.mustApplyAsUser("bob", fsm.Invite{Room: "#aa", Who: identityOf("carol")}.By)
	w.mustRunAndApply("carol", "/ignore bob")
	got := InvitationsIn(lang.English, w.State, identityOf("carol"))
	if len(got) != maxInvitesAtLogin+1 || got[0] != "alice invites you to #ra: /join #ra" ||
		got[maxInvitesAtLogin] != "You are invited to 2 more rooms. /rooms lists them." {
		t.Errorf("the invitations are %q, want %d and then a count of the rest", got, maxInvitesAtLogin)
	}
}

func TestSlashFocusRequiresJoinedRoomOrConversation(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("bob", 1)
	w.join("alice", "#ops")
	check := func(line string, focus Focus, place, answer string) {
		t.Helper()
		got, _ := w.runAndApply("alice", line)
		if got.Focus != focus || w.users["alice"].place != place || got.Answer != answer {
			t.Errorf("%s: in %s, %+v", line, w.users["alice"].place, got)
		}
	}
	shown := func(place string) string {
		return "Only " + place + " is shown now. Messages elsewhere are counted above the prompt. To show them: /focus off"
	}
	bob := "@" + string(identityOf("alice")) + "|" + string(identityOf("bob"))
	check("/focus off", 0, "#lobby", "Nothing is hidden. To show only #lobby: /focus")
	check("/focus", FocusOn, "#lobby", shown("#lobby"))
	check("/focus off", FocusOff, "#lobby", "Messages elsewhere are shown again.")
	check("/focus ops", FocusOn, "#ops", shown("#ops"))
	check("/focus #dev", 0, "#ops", "You are not in #dev. /join #dev")
	check("/focus @bob", FocusOn, bob, shown("@bob"))
	check("/focus @bob", FocusOn, bob, shown("@bob"))
	check("/focus @zed", 0, bob, "No user has the nickname zed. /names shows who is connected.")
	if !w.users["alice"].focus {
		t.Error("a refusal ended the focus")
	}
	w.runAndApply("alice", "/query")
	if w.users["alice"].focus || w.users["alice"].place != "#ops" {
		t.Errorf("after /query alice is %+v, want her in #ops without focus", w.users["alice"])
	}
}
