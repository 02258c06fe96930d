package fsm

import (
	"slices"
	"testing"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

// mustApplyWithOutcome applies a command from the user's node and returns the entry's outcome. It fails the test if
// the command is refused.
func (u testUser) mustApplyWithOutcome(c Command) Outcome {
	u.st.t.Helper()
	if own, ok := c.(sessionCommand); ok {
		c = own.By(u.s, u.token)
	}
	out := u.st.applyEntry(u.st.nextProposal(u.s.Incarnation, c))
	if out.Answers[0].Code != OK {
		u.st.t.Fatalf("%+v was answered %q", c, out.Answers[0].Code)
	}
	return out
}

func (st *harness) inMemoryMessageIDs(place string) (ids []id.Event) {
	for _, m := range st.s.History().After(place, id.Event{}) {
		ids = append(ids, m.ID)
	}
	return ids
}

func TestMessageExpiryAffectsStateAndArchiveEqually(t *testing.T) {
	for _, place := range []string{chess, ""} {
		st := newUpgradedHarness(t)
		hana := st.addUsersToChessRoom("hana", "ivo")[0]
		direct := hana.mustApply(Post{To: "ivo", Text: "psst"}).Event
		var posted []id.Event
		for range maxEvictedRows + 10 {
			posted = append(posted, hana.mustApply(Post{Room: chess, Text: "e4"}).Event)
		}
		f := Watermark{Place: place, Through: posted[maxEvictedRows+5]}
		steps := 0
		for ; st.s.HasBelow(f); steps++ {
			e := hana.mustApplyWithOutcome(Expire{st.s.Retention(), []Watermark{f}}).Archive.Erasures[0]
			archived := slices.DeleteFunc(slices.Clone(posted), func(at id.Event) bool {
				r := archival.Row{Place: chess}
				r.ID = at
				return e.Covers(&r)
			})
			if kept := st.inMemoryMessageIDs(chess); !slices.Equal(kept, archived) {
				t.Fatalf("%q: the state has %d messages, and the archive %d", place, len(kept), len(archived))
			}
		}
		if kept := st.inMemoryMessageIDs(chess); steps != 2 || !slices.Equal(kept, posted[maxEvictedRows+6:]) {
			t.Errorf("%q: %v are kept after %d steps", place, kept, steps)
		}
		conversation := room.Conversation(hana.who, "SHA256:ivo")
		if kept := slices.Contains(st.inMemoryMessageIDs(conversation), direct); kept != (place == chess) ||
			kept != slices.Contains(st.s.Rooms().Reads(hana.who), conversation) {
			t.Errorf("%q: the conversation is kept: %v, with positions in %v", place, kept, st.s.Rooms().Reads(hana.who))
		}
	}
}

func TestMessageExpiryIsRefusedAfterRetentionPolicyChanges(t *testing.T) {
	for name, change := range map[string]func(testUser){
		"age":        func(v testUser) { v.mustApplyWithOutcome(SetSetting{Name: setting.RetentionAge, Value: int64(id.Day)}) },
		"bytes":      func(v testUser) { v.mustApplyWithOutcome(SetSetting{Name: setting.RetentionBytes, Value: 1e9}) },
		"room's age": func(v testUser) { v.mustApply(RoomRetain{Room: chess, Retention: 2 * id.Hour}) },
		"new room": func(v testUser) {
			v.mustApply(Part{Room: chess})
			v.joinChessRoom()
			v.mustApply(RoomRetain{Room: chess, Retention: id.Hour})
		},
	} {
		t.Run(name, func(t *testing.T) {
			st := newUpgradedHarness(t)
			hana := st.addUsersToChessRoom("hana")[0]
			hana.mustApply(RoomRetain{Room: chess, Retention: id.Hour})
			r, _ := st.s.Rooms().Room(chess)
			c := Expire{st.s.Retention(), []Watermark{{chess, hana.mustApply(Post{Room: chess, Text: "e4"}).Event, r.Retention, r.Made}}}
			change(hana)
			st.wantRefused(hana.s.Incarnation, c, BadValue)
		})
	}
}

func TestMessageExpiryRefusesCutoffInFuture(t *testing.T) {
	st := newUpgradedHarness(t)
	st.wantRefused(st.addUsersToChessRoom("hana")[0].s.Incarnation, Expire{st.s.Retention(), []Watermark{{Through: archival.End(st.index + 1)}}}, BadName)
}

func TestRoomRetentionCannotExceedClusterRetention(t *testing.T) {
	st := newUpgradedHarness(t)
	u := st.addUsersToChessRoom("hana", "ivo")
	u[0].mustApplyWithOutcome(SetSetting{Name: setting.RetentionAge, Value: int64(id.Day)})
	u[1].wantRefused(RoomRetain{Room: chess, Retention: id.Hour}, NotOperator)
	for _, keeps := range []id.Duration{-2, id.Second, id.Day + 1} {
		u[0].wantRefused(RoomRetain{Room: chess, Retention: keeps}, BadValue)
	}
	st.wantRefused(u[0].s.Incarnation, Retain{Room: "#none", Retention: id.Hour}, NotThere)
	u[0].mustApplyWithOutcome(Retain{Room: chess, Retention: id.Day})
	if r, _ := cloneViaSnapshot(t, st.s).Rooms().Room(chess); r.Retention != id.Day {
		t.Errorf("the room keeps %d", r.Retention)
	}
}

func TestRoomWithoutHistoryDeliversButDoesNotStoreMessages(t *testing.T) {
	st := newUpgradedHarness(t)
	hana := st.addUsersToChessRoom("hana")[0]
	before := hana.mustApply(Post{Room: chess, Text: "e4"}).Event
	r, _ := st.s.Rooms().Room(chess)
	if e := hana.mustApplyWithOutcome(RoomRetain{Room: chess, Retention: room.RetainNothing}).Archive.Erasures; len(e) != 1 ||
		before.After(e[0].Through) || e[0].After != r.Made {
		t.Errorf("the erasures are %+v", e)
	}
	out := hana.mustApplyWithOutcome(Post{Room: chess, Text: "e5"})
	if e := out.Events[0]; e.Kind != turn.Said || e.Text != "e5" || len(out.Archive.Rows) != 0 ||
		len(out.Archive.Erasures) != 1 || len(st.inMemoryMessageIDs(chess)) != 0 {
		t.Errorf("a message gives %+v, and %v are kept", out, st.inMemoryMessageIDs(chess))
	}
}

func TestClosedRoomIsErasedOnlyIfItHasRetentionPeriod(t *testing.T) {
	st := newUpgradedHarness(t)
	hana := st.addUsersToChessRoom("hana")[0]
	if e := hana.mustApplyWithOutcome(Part{Room: chess}).Archive.Erasures; len(e) != 0 {
		t.Errorf("a room without an age is erased by %+v", e)
	}
	hana.joinChessRoom()
	r, _ := st.s.Rooms().Room(chess)
	hana.mustApply(RoomRetain{Room: chess, Retention: id.Day})
	posted := hana.mustApply(Post{Room: chess, Text: "e4"}).Event
	if e := hana.mustApplyWithOutcome(Part{Room: chess}).Archive.Erasures; len(e) != 1 ||
		e[0].Place != chess || e[0].After != r.Made || posted.After(e[0].Through) {
		t.Errorf("the erasures are %+v", e)
	}
}
