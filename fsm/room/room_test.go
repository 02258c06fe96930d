package room

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"moniker/fsm/id"
	"moniker/fsm/table/tabletest"
	"moniker/fsm/turn"
	"moniker/test/support/long"
)

func TestOnlyWellFormedRoomNamesAreValid(t *testing.T) {
	for name, want := range map[string]bool{
		"#lobby": true, "#a-b_c.9": true, "#é": true, "#": false, "": false, "lobby": false, "##a": false, "#A": false,
		"#a b": false, "#a\n": false, "#a|b": false, "@a|b": false,
		"#" + strings.Repeat("a", MaxName-1): true, "#" + strings.Repeat("a", MaxName): false,
	} {
		if got := Valid(name); got != want {
			t.Errorf("Valid(%q) is %v", name, got)
		}
	}
}

func TestConversationNameIsSymmetric(t *testing.T) {
	long.ReduceRandomCases()
	rapid.Check(t, func(t *rapid.T) {
		who := rapid.StringMatching(`[A-Za-z0-9+/:]{1,20}`)
		a, b := id.Identity(who.Draw(t, "a")), id.Identity(who.Draw(t, "b"))
		place := Conversation(a, b)
		if place != Conversation(b, a) || Valid(place) || !ValidPartner(a) {
			t.Fatalf("Conversation = %q, want the same place in both orders, which is no room name", place)
		}
		if x, y, ok := Partners(place); !ok || x != min(a, b) || y != max(a, b) {
			t.Fatalf("%q is of %q and %q", place, x, y)
		}
	})
	if _, _, ok := Partners(Lobby); ok {
		t.Fatal("the lobby is private")
	}
	if ValidPartner("a|b") || ValidPartner("") {
		t.Fatal("an identity that cannot be told from two")
	}
}

func fakeSkeletons(name string) [2]string { return [2]string{name, "~" + name} }

func restoredCopy(t rapid.TB, tab *Table) *Table {
	restored := New()
	tabletest.Copy(t, tab.Parts(), restored.Parts())
	return restored
}

// checkIndexesMatchRebuilt compares the indexes with those rebuilt from a snapshot.
func checkIndexesMatchRebuilt(t rapid.TB, original *Table) {
	t.Helper()
	rebuilt := restoredCopy(t, original)
	for name, pair := range map[string][2]any{
		"in": {membersByRoom(original), membersByRoom(rebuilt)}, "of": {original.roomsByUser, rebuilt.roomsByUser},
		"has": {original.readsByUser, rebuilt.readsByUser}, "runs": {withoutEmptyLists(original.operators), withoutEmptyLists(rebuilt.operators)},
		"to": {original.inviteesByRoom, rebuilt.inviteesByRoom}, "hand": {original.invitationsByUser, rebuilt.invitationsByUser},
		"look": {original.bySkeleton, rebuilt.bySkeleton},
	} {
		if !reflect.DeepEqual(pair[0], pair[1]) {
			t.Fatalf("index %s is %v, rebuilt it is %v", name, pair[0], pair[1])
		}
	}
}

// membersByRoom returns the members of each room with their join events.
func membersByRoom(tab *Table) map[string]map[id.Identity]id.Event {
	all := map[string]map[id.Identity]id.Event{}
	for name, in := range tab.byRoom {
		all[name] = maps.Collect(in.All())
	}
	return all
}

// withoutEmptyLists returns m without its empty lists.
func withoutEmptyLists(m map[string][]id.Identity) map[string][]id.Identity {
	m = maps.Clone(m)
	maps.DeleteFunc(m, func(_ string, list []id.Identity) bool { return len(list) == 0 })
	return m
}

// The table must match a plain map under random operations, also across snapshot restores.
func TestRoomsAgreeWithModel(t *testing.T) {
	long.ReduceRandomCases()
	rapid.Check(t, func(rt *rapid.T) {
		tab := New()
		want := map[Participant]id.Event{}
		for n := range 60 {
			tn := &turn.Turn{Index: id.Index(n + 1)}
			s := Participant{fmt.Sprint("#", rapid.IntRange(0, 3).Draw(rt, "room")), id.Identity(fmt.Sprint("p", rapid.IntRange(0, 3).Draw(rt, "who")))}
			if s.Place == "#0" {
				s.Place = Lobby
			}
			_, in := want[s]
			_, exists := tab.Room(s.Place)
			switch op := rapid.IntRange(0, 7).Draw(rt, "op"); {
			case op == 0:
				tab = restoredCopy(rt, tab)
			case op == 6:
				if exists && !in {
					tab.Invite(tn, s, "x", Actor{})
				}
			case op == 7:
				if in && s.Place != Lobby && (!tab.IsOperator(s) || len(tab.Operators(s.Place)) > 1) {
					tab.SetOperator(tn, s, !tab.IsOperator(s), "x", Actor{})
				}
			case !in && op < 4:
				tab.Join(tn, Member{Participant: s}, fakeSkeletons(s.Place), "x")
				want[s] = id.Event{}
			case in && op == 4:
				_, gone := tab.PartTo(tn, Departure{Participant: s, Nick: "x"}, allEligible)
				delete(want, s)
				if empty := len(tab.Members(s.Place)) == 0; gone != (empty && s.Place != Lobby) {
					rt.Fatalf("%s is gone: %v", s.Place, gone)
				}
			case in:
				at := id.Event{Index: id.Index(rapid.IntRange(1, n+1).Draw(rt, "at"))}
				tab.AdvanceReadPosition(&turn.Turn{}, Read{Participant: s, At: at})
				if at.After(want[s]) {
					want[s] = at
				}
			}
			if err := tab.Check(); err != nil {
				rt.Fatal(err)
			}
			checkIndexesMatchRebuilt(rt, tab)
			for _, who := range []id.Identity{"p0", "p1", "p2", "p3"} {
				var rooms, reads []string
				for _, s := range slices.SortedFunc(maps.Keys(want), Participant.Compare) {
					if s.Who != who {
						continue
					}
					rooms = append(rooms, s.Place)
					if !want[s].IsZero() {
						reads = append(reads, s.Place)
					}
					if !tab.In(s.Place, who) || !slices.Contains(tab.Members(s.Place), who) || tab.ReadAt(s) != want[s] {
						rt.Fatalf("%v: read to %v, want %v", s, tab.ReadAt(s), want[s])
					}
				}
				if !slices.Equal(tab.OfUser(who), rooms) || !slices.Equal(tab.Reads(who), reads) {
					rt.Fatalf("%s is in %v and reads %v, want %v and %v", who, tab.OfUser(who), tab.Reads(who), rooms, reads)
				}
			}
		}
	})
}

func TestCheckRejectsInconsistentRows(t *testing.T) {
	for name, corrupt := range map[string]func(*Table){
		"in a room that is not": func(t *Table) { t.members.Put(Member{Participant: Participant{"#x", "p"}}) },
		"a room of nobody":      func(t *Table) { t.addRoom(Room{Name: "#x", Skeletons: fakeSkeletons("#x")}) },
		"no lobby":              func(t *Table) { t.rooms.Delete(Lobby) },
		"two that look alike": func(t *Table) {
			t.Join(&turn.Turn{}, Member{Participant: Participant{"#x", "p"}}, fakeSkeletons("#x"), "p")
			t.Join(&turn.Turn{}, Member{Participant: Participant{"#y", "p"}}, fakeSkeletons("#x"), "p")
		},
		"looks like nothing":     func(t *Table) { t.Join(&turn.Turn{}, Member{Participant: Participant{"#x", "p"}}, [2]string{}, "p") },
		"a private lobby":        func(t *Table) { t.rooms.Put(Room{Name: Lobby, Private: true, Skeletons: fakeSkeletons(lobbySkeleton)}) },
		"invited to no room":     func(t *Table) { t.invitations.Put(Invitation{Participant: Participant{"#x", "p"}}) },
		"read and not in":        func(t *Table) { t.reads.Put(Read{Participant: Participant{Lobby, "p"}, At: id.Event{Index: 1}}) },
		"read what is of others": func(t *Table) { t.reads.Put(Read{Participant: Participant{"@a|b", "p"}, At: id.Event{Index: 1}}) },
	} {
		tab := New()
		corrupt(tab)
		if tab.Check() == nil {
			t.Errorf("%s: all is well", name)
		}
	}
}

// When the last operator leaves a room, the member who joined earliest becomes operator.
func TestOldestMemberIsPromotedWhenLastOperatorLeaves(t *testing.T) {
	long.ReduceRandomCases()
	rapid.Check(t, func(rt *rapid.T) {
		tab := New()
		for n := range 60 {
			s := Participant{"#r", id.Identity(fmt.Sprint("p", rapid.IntRange(0, 6).Draw(rt, "who")))}
			tn := &turn.Turn{Index: id.Index(n + 1)}
			switch {
			case rapid.IntRange(0, 9).Draw(rt, "restore") == 0:
				tab = restoredCopy(rt, tab)
			case !tab.In("#r", s.Who):
				tab.Join(tn, Member{Participant: s}, fakeSkeletons("#r"), "x")
			default:
				operators := slices.DeleteFunc(slices.Clone(tab.Operators("#r")), func(who id.Identity) bool { return who == s.Who })
				tab.PartTo(tn, Departure{Participant: s}, allEligible)
				left := tab.members.Sorted()
				if len(left) == 0 || len(operators) > 0 {
					continue
				}
				successor := slices.MinFunc(left, func(a, b Member) int { return a.Since.Compare(b.Since) })
				if got := tab.Operators("#r"); len(got) != 1 || got[0] != successor.Who {
					rt.Fatalf("%v run the room, want %s of %v", got, successor.Who, left)
				}
			}
		}
	})
}

func allEligible(id.Identity) bool { return true }
