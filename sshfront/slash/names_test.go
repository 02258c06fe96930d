package slash

import (
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
)

func TestNamesTooLongForStateAreRefused(t *testing.T) {
	n, err := chat.ParseNewNick(strings.Repeat("e\u0301\u0316\u0317", 24))
	for _, s := range [...]string{n.Display, n.Key, n.Skeletons[0], n.Skeletons[1]} {
		if err == nil && len(s) > lease.MaxNick {
			t.Errorf("%d bytes of %q", len(s), s)
		}
	}
}

func TestConfusableRoomNameIsRefused(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.join("alice", "#ops")
	w.join("alice", "#ix")
	w.connect("bob", 1)
	p := w.users["bob"]
	for typed, other := range map[string]string{
		"#l0bby":    "#lobby",
		"#0ps":      "#ops",
		"#ор\u0455": "#ops", // Cyrillic
		"#i\u0307x": "#ix",  // an i with a combining dot, which looks like a plain i
	} {
		w.wantAnswer("bob", "/join "+typed, texts.ExplainLookAlikeRoom(lang.English, typed, other))
		if a := w.propose(p.session.Incarnation, chat.JoinCommand(typed).By(p.session, p.token)); a.Code != fsm.Alike || a.Refusal.Room != other {
			t.Errorf("%s: %+v", typed, a)
		}
	}
	for _, line := range []string{"/join #OPS", "/join lobby2", "/join dev"} {
		if got, a := w.runAndApply("bob", line); got.Refused || a.Code != fsm.OK {
			t.Errorf("%s: %+v, %d", line, got, a.Code)
		}
	}
}

func TestConfusableNameErrorShowsDifferingCharacter(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("b\u043eb", 1)
	w.connect("carol", 1)
	w.join("alice", "#s\u0435cret")
	for line, want := range map[string]string{
		"/join secret":       "That looks like #s\u0435cret (its \u0435 is U+0435), which exists. To go there: /join #s\u0435cret",
		"/join l\u043ebby":   "That looks like #lobby (your \u043e is U+043E), which exists. To go there: /join #lobby",
		"/join l0bby":        "That looks like #lobby, which exists. To go there: /join #lobby",
		"/msg car\u043el hi": "No user has the nickname car\u043el, but carol (your \u043e is U+043E) looks like it. To write to that user: /msg carol TEXT",
		"/ignore car\u043el": "No user has the nickname car\u043el, but carol (your \u043e is U+043E) looks like it. To ignore that user: /ignore carol",
		"/msg bob hi":        "No user has the nickname bob, but b\u043eb (its \u043e is U+043E) looks like it. To write to that user: /msg b\u043eb TEXT",
	} {
		w.wantAnswer("alice", line, want)
	}
	w.runAndApply("alice", "/join ops")
	w.wantAnswer("alice", "/kick bob", "No user has the nickname bob, but b\u043eb (its \u043e is U+043E) looks like it.")
	for _, c := range []struct{ typed, other, want string }{
		{"", "#s\u0435cret", ""}, {"e\u0301a", "ea", " (your mark is U+0301)"}, {"a1ice", "alice", ""},
	} {
		if got := texts.LookAlikeHint(lang.English, c.typed, c.other); got != c.want {
			t.Errorf("%q and %q: %q", c.typed, c.other, got)
		}
	}
}

func TestNickErrorDescribesLineBreakInWords(t *testing.T) {
	for typed, want := range map[string]string{
		"x\n/quit": "A line break cannot be in a nickname. Use 1 to 24 letters or digits, and - _ . between them.",
		"x\x01\ny": "U+0001 cannot be in a nickname. Use 1 to 24 letters or digits, and - _ . between them.",
	} {
		if _, err := chat.ParseNewNick(typed); err == nil || err.Error() != want {
			t.Errorf("%q: %v", typed, err)
		}
	}
}

func TestHardCodedLobbySkeletonsMatchComputedSkeletons(t *testing.T) {
	n, err := chat.ParseUser(strings.TrimPrefix(room.Lobby, "#"))
	if r, _ := fsm.New().Rooms().Room(room.Lobby); err != nil || r.Skeletons != n.Skeletons {
		t.Errorf("%q and %q, %v", r.Skeletons, n.Skeletons, err)
	}
}

// A user keeps a nickname that they already own, even if a later release considers that nickname invalid or
// confusable with another nickname.
func TestOwnedNickIsExemptFromNewerRules(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("p\u0430ypal", 1)
	w.connect("管理员", 1)
	w.connect("张伟", 1)
	old := mustParseNick(t, "張偉")
	old.Skeletons = [2]string{"張偉", "張偉"} // skeletons as an earlier release computed them
	w.connect("carol", 1)
	w.propose(w.incs[0], fsm.Attach{Session: id.Session{Incarnation: w.incs[0], Number: w.Numbers[w.incs[0]] + 1}, Identity: identityOf("wei"), Nick: old})
	for typed, owner := range map[string]string{"p\u0430ypal": "p\u0430ypal", "管理员": "管理员", "張偉": "wei", "张伟": "张伟"} {
		for _, who := range []string{owner, "carol"} {
			n, err := chat.ParseNickToClaim(w.State, identityOf(who), typed)
			_, taken := w.State.Lease().Conflict(n, identityOf(who))
			if allowed := err == nil && !taken; allowed != (who == owner) {
				t.Errorf("%s as %s: %+v, %v", who, typed, n, err)
			}
			if chat.IsOwnedByOther(w.State, identityOf(who), mustParseNick(t, typed)) != (who != owner) {
				t.Errorf("%s as %s: the owner's key is not told apart", who, typed)
			}
		}
	}
}
