package fsm

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

// chatHarness is a test cluster in which alice (on n1) and bob (on n2) are in the lobby.
type chatHarness struct {
	*harness
	a, b       id.Session
	tokA, tokB id.Token
}

func newChatHarness(t *testing.T) *chatHarness { return startChat(newHarness(t)) }

// startChat logs alice and bob in to a cluster.
func startChat(cluster *harness) *chatHarness {
	st := &chatHarness{harness: cluster, a: sessionID(incA, 1), b: sessionID(incB, 1)}
	st.tokA = st.attach(st.a, alice, nick("alice")).Token
	st.tokB = st.attach(st.b, bob, nick("bob")).Token
	return st
}

func (st *chatHarness) postAsAlice(text string) id.Event {
	return st.mustApply(incA, Post{Session: st.a, Token: st.tokA, Room: "#lobby", Text: text}).Event
}

func (st *chatHarness) postAsBob(text string) id.Event {
	return st.mustApply(incB, Post{Session: st.b, Token: st.tokB, Room: "#lobby", Text: text}).Event
}

func (st *chatHarness) newEditByAlice(of id.Event, text string) Amend {
	return Amend{st.a, st.tokA, "#lobby", of, text}
}

func (st *chatHarness) newEditByBob(of id.Event, text string) Amend {
	return Amend{st.b, st.tokB, "#lobby", of, text}
}

func (st *chatHarness) formatHistory(place string) string {
	var all []string
	for _, m := range st.s.History().Last(place, 1000) {
		text := m.Text
		if m.Edited {
			text += "*"
		}
		for _, r := range m.Reactions {
			text += fmt.Sprintf(" [%s %d]", r.Text, len(r.Who))
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

func (st *chatHarness) wantHistory(place, want string) {
	st.t.Helper()
	if got := st.formatHistory(place); got != want {
		st.t.Fatalf("%s reads %q, want %q", place, got, want)
	}
}

// After a message is edited or deleted, its old text is neither in the state nor in later snapshots.
func TestEditOrDeleteRemovesOldTextFromStateAndSnapshots(t *testing.T) {
	st := newChatHarness(t)
	first := st.postAsAlice("the password is swordfish")
	second := st.postAsBob("oh")
	st.mustApply(incA, st.newEditByAlice(first, "the password is secret"))
	st.wantEvents(turn.Amended)
	st.wantHistory("#lobby", "the password is secret*, oh")
	before := st.s.Image()
	st.mustApply(incA, st.newEditByAlice(first, ""))
	st.wantEvents(turn.Amended)
	st.wantHistory("#lobby", "*, oh")
	if image := st.s.Image().Encode(); bytes.Contains(image, []byte("swordfish")) || bytes.Contains(image, []byte("secret")) {
		t.Fatal("what was deleted is in the snapshot")
	}
	if !bytes.Contains(before.Encode(), []byte("is secret")) {
		t.Fatal("a snapshot that was taken before has changed")
	}
	st.reloadFromSnapshot()
	st.wantRefused(incA, st.newEditByAlice(first, "back again"), NotThere)
	st.wantRefused(incB, st.newEditByBob(id.Event{Index: 999, Sub: 1}, "x"), NotThere)
	st.mustApply(incB, st.newEditByBob(second, "oh no"))
	st.wantHistory("#lobby", "*, oh no*")
}

func TestOnlyAuthorsCanEdit(t *testing.T) {
	st := newChatHarness(t)
	posted := st.postAsAlice("mine")
	st.wantRefused(incB, st.newEditByBob(posted, "his"), NotAuthor)
	st.wantRefused(incB, st.newEditByBob(posted, ""), NotAuthor)
	st.mustApply(incA, AddOperator{bob, "", ""})
	st.wantRefused(incB, st.newEditByBob(posted, "his"), NotAuthor) // even an operator cannot edit alice's message
	st.mustApply(incB, st.newEditByBob(posted, ""))                 // an operator can delete the message
	if e := st.last.Events[0]; e.Identity != alice || e.By != bob || e.Old != "bob" || e.Of != posted {
		t.Fatalf("the event is %+v, want the deletion of alice's message by bob", e)
	}
	direct := st.mustApply(incA, Post{Session: st.a, Token: st.tokA, To: "bob", Text: "alone"}).Event
	place := room.Conversation(alice, bob)
	st.wantRefused(incB, Amend{st.b, st.tokB, place, direct, ""}, NotAuthor)
	st.mustApply(incA, Amend{st.a, st.tokA, place, direct, "just us"})
	c := sessionID(incB, 9)
	tok := st.attach(c, "SHA256:carol", nick("carol")).Token
	st.wantRefused(incB, Amend{c, tok, place, direct, ""}, NotInRoom)
	st.wantRefused(incB, React{c, tok, place, direct, "+1", true}, NotInRoom)
}

func TestAmendRequiresCurrentFencingToken(t *testing.T) {
	st := newChatHarness(t)
	posted := st.postAsAlice("mine")
	late := st.newEditByAlice(posted, "late")
	late.Token--
	st.wantRefused(incA, late, Fenced)
	st.wantRefused(incA, React{st.a, st.tokA - 1, "#lobby", posted, "+1", true}, Fenced)
	st.wantRefused(incB, st.newEditByAlice(posted, "through another node"), NoSession)
	st.mustApply(incA, Part{st.a, st.tokA, "#lobby"})
	st.wantRefused(incA, st.newEditByAlice(posted, "from outside"), NotInRoom)
	st.wantHistory("#lobby", "mine")
}

func TestAmendEnforcesAgeAndLengthLimits(t *testing.T) {
	atNewestAndLevel1(t, func(t *testing.T, cluster *harness) {
		st := startChat(cluster)
		first := st.postAsAlice("first")
		for range AmendOwn - 1 {
			st.postAsBob("between")
			st.postAsAlice("more")
		}
		st.mustApply(incA, st.newEditByAlice(first, "still"))
		st.postAsAlice("one more")
		if a := st.wantRefused(incA, st.newEditByAlice(first, "too late"), TooOld); a.Refusal.Limit != AmendOwn {
			t.Fatalf("the refusal is %+v, want the limit %v", a.Refusal, AmendOwn)
		}
		st.setSetting(setting.LimitText, 100)
		last := st.postAsAlice("last")
		if a := st.wantRefused(incA, st.newEditByAlice(last, strings.Repeat("é", 101)), TooLong); a.Refusal.Limit != 100 {
			t.Fatalf("the refusal is %+v, want the limit 100", a.Refusal)
		}
		st.setSetting(setting.LimitRoomMessages, AmendBack+10)
		st.mustApply(incA, AddOperator{alice, "", ""})
		old := st.postAsBob("old")
		for range AmendBack {
			st.postAsAlice("x")
		}
		st.wantRefused(incA, React{st.a, st.tokA, "#lobby", old, "+1", true}, TooOld)
		if st.s.HasArchive() {
			st.mustApply(incA, st.newEditByAlice(old, "")) // a message of any age can be deleted
		} else {
			st.wantRefused(incA, st.newEditByAlice(old, ""), TooOld)
		}
	})
}

// An edit that lengthens a message evicts the oldest messages, so that the room stays within its byte limit.
func TestEditedTextCountsTowardsHistoryLimit(t *testing.T) {
	st := newChatHarness(t)
	st.setSetting(setting.LimitRoomBytes, 4<<10)
	for i := range 10 {
		st.postAsAlice(fmt.Sprint(i))
	}
	last := st.s.History().Last("#lobby", 1)[0].ID
	st.mustApply(incA, st.newEditByAlice(last, strings.Repeat("y", 3_500)))
	if got := len(st.s.History().Last("#lobby", 99)); got != 6 {
		t.Fatalf("%d are left", got)
	}
	st.reloadFromSnapshot()
}

func TestReactionsAreStoredAndLimited(t *testing.T) {
	st := newChatHarness(t)
	posted := st.postAsAlice("hello")
	react := func(text string, on bool) React { return React{st.b, st.tokB, "#lobby", posted, text, on} }
	st.mustApply(incB, react("+1", true))
	st.wantEvents(turn.Reacted)
	st.mustApply(incB, react("+1", true)) // adding the same reaction again has no effect
	st.wantEvents()
	st.mustApply(incA, React{st.a, st.tokA, "#lobby", posted, "+1", true})
	st.wantHistory("#lobby", "hello [+1 2]")
	st.reloadFromSnapshot()
	st.mustApply(incB, react("+1", false))
	st.wantEvents(turn.Unreacted)
	st.wantHistory("#lobby", "hello [+1 1]")
	for i := range history.MaxReactions - 1 {
		st.mustApply(incB, react(fmt.Sprint(i), true))
	}
	st.wantLimitExceeded(incB, react("one more", true), history.MaxReactions)
	st.wantRefused(incB, react("", true), BadName)
	for i := range history.MaxReactors - 1 {
		s := sessionID(incB, uint64(100+i))
		who := id.Identity(fmt.Sprintf("SHA256:%d", i))
		tok := st.attach(s, who, nick(fmt.Sprint("n", i))).Token
		st.mustApply(incB, React{s, tok, "#lobby", posted, "+1", true})
	}
	st.wantLimitExceeded(incB, react("+1", true), history.MaxReactions)
	st.mustApply(incA, st.newEditByAlice(posted, "hello all")) // reactions stay when the text is edited
	if got := len(st.s.History().Last("#lobby", 1)[0].Reactions); got != history.MaxReactions {
		t.Fatalf("%d kinds", got)
	}
	st.mustApply(incA, st.newEditByAlice(posted, ""))
	st.wantHistory("#lobby", "*")
	st.wantRefused(incB, react("+1", true), NotThere)
}
