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

// outcome applies a command of the visitor's node, which must be accepted.
func (v visitor) outcome(c Command) Outcome {
	v.st.t.Helper()
	if own, is := c.(spoken); is {
		c = own.By(v.s, v.token)
	}
	out := v.st.entry(v.st.proposal(v.s.Incarnation, c))
	if out.Answers[0].Code != OK {
		v.st.t.Fatalf("%+v was answered %q", c, out.Answers[0].Code)
	}
	return out
}

func (st *story) keptIn(place string) (ids []id.Event) {
	for _, m := range st.s.History().After(place, id.Event{}) {
		ids = append(ids, m.ID)
	}
	return ids
}

func TestExpireRemovesTheSameFromStateAndArchive(t *testing.T) {
	for _, place := range []string{chess, ""} {
		st := newestStory(t)
		hana := st.inChess("hana", "ivo")[0]
		private := hana.ok(Post{To: "ivo", Text: "psst"}).Event
		var said []id.Event
		for range drops + 10 {
			said = append(said, hana.ok(Post{Room: chess, Text: "e4"}).Event)
		}
		f := Floor{Place: place, Through: said[drops+5]}
		steps := 0
		for ; st.s.HasBelow(f); steps++ {
			e := hana.outcome(Expire{st.s.Retention(), []Floor{f}}).Archive.Erasures[0]
			archived := slices.DeleteFunc(slices.Clone(said), func(at id.Event) bool {
				r := archival.Row{Place: chess}
				r.ID = at
				return e.Covers(&r)
			})
			if kept := st.keptIn(chess); !slices.Equal(kept, archived) {
				t.Fatalf("%q: the state has %d messages, and the archive %d", place, len(kept), len(archived))
			}
		}
		if kept := st.keptIn(chess); steps != 2 || !slices.Equal(kept, said[drops+6:]) {
			t.Errorf("%q: %v are kept after %d steps", place, kept, steps)
		}
		conversation := room.Conversation(hana.who, "SHA256:ivo")
		if kept := slices.Contains(st.keptIn(conversation), private); kept != (place == chess) || kept != slices.Contains(st.s.Rooms().Reads(hana.who), conversation) {
			t.Errorf("%q: the conversation is kept: %v, with positions in %v", place, kept, st.s.Rooms().Reads(hana.who))
		}
	}
}

func TestFloorOfChangedRulesIsRefused(t *testing.T) {
	for name, change := range map[string]func(visitor){
		"age":        func(v visitor) { v.outcome(SetSetting{Name: setting.RetentionAge, Value: int64(id.Day)}) },
		"bytes":      func(v visitor) { v.outcome(SetSetting{Name: setting.RetentionBytes}) },
		"room's age": func(v visitor) { v.ok(RoomRetain{Room: chess, Keeps: 2 * id.Hour}) },
		"new room": func(v visitor) {
			v.ok(Part{Room: chess})
			v.enters()
			v.ok(RoomRetain{Room: chess, Keeps: id.Hour})
		},
	} {
		t.Run(name, func(t *testing.T) {
			st := newestStory(t)
			hana := st.inChess("hana")[0]
			hana.ok(RoomRetain{Room: chess, Keeps: id.Hour})
			r, _ := st.s.Rooms().Room(chess)
			c := Expire{st.s.Retention(), []Floor{{chess, hana.ok(Post{Room: chess, Text: "e4"}).Event, r.Keeps, r.Made}}}
			change(hana)
			st.refused(hana.s.Incarnation, c, BadValue)
		})
	}
}

func TestFloorInTheFutureIsRefused(t *testing.T) {
	st := newestStory(t)
	st.refused(st.inChess("hana")[0].s.Incarnation, Expire{st.s.Retention(), []Floor{{Through: archival.End(st.index + 1)}}}, BadName)
}

func TestRoomKeepsMessagesNoLongerThanTheCluster(t *testing.T) {
	st := newestStory(t)
	u := st.inChess("hana", "ivo")
	u[0].outcome(SetSetting{Name: setting.RetentionAge, Value: int64(id.Day)})
	u[1].refused(RoomRetain{Room: chess, Keeps: id.Hour}, NotOperator)
	for _, keeps := range []id.Duration{-2, id.Second, id.Day + 1} {
		u[0].refused(RoomRetain{Room: chess, Keeps: keeps}, BadValue)
	}
	st.refused(u[0].s.Incarnation, Retain{Room: "#none", Keeps: id.Hour}, NotThere)
	u[0].outcome(Retain{Room: chess, Keeps: id.Day})
	if r, _ := restored(t, st.s).Rooms().Room(chess); r.Keeps != id.Day {
		t.Errorf("the room keeps %d", r.Keeps)
	}
}

func TestRoomThatKeepsNothingOnlyDelivers(t *testing.T) {
	st := newestStory(t)
	hana := st.inChess("hana")[0]
	before := hana.ok(Post{Room: chess, Text: "e4"}).Event
	r, _ := st.s.Rooms().Room(chess)
	if e := hana.outcome(RoomRetain{Room: chess, Keeps: room.KeepsNothing}).Archive.Erasures; len(e) != 1 || before.After(e[0].Through) || e[0].After != r.Made {
		t.Errorf("the erasures are %+v", e)
	}
	out := hana.outcome(Post{Room: chess, Text: "e5"})
	if e := out.Events[0]; e.Kind != turn.Said || e.Text != "e5" || len(out.Archive.Rows) != 0 || len(out.Archive.Erasures) != 1 || len(st.keptIn(chess)) != 0 {
		t.Errorf("a message gives %+v, and %v are kept", out, st.keptIn(chess))
	}
}

func TestClosedRoomIsErasedOnlyIfItHadAnAge(t *testing.T) {
	st := newestStory(t)
	hana := st.inChess("hana")[0]
	if e := hana.outcome(Part{Room: chess}).Archive.Erasures; len(e) != 0 {
		t.Errorf("a room without an age is erased by %+v", e)
	}
	hana.enters()
	r, _ := st.s.Rooms().Room(chess)
	hana.ok(RoomRetain{Room: chess, Keeps: id.Day})
	said := hana.ok(Post{Room: chess, Text: "e4"}).Event
	if e := hana.outcome(Part{Room: chess}).Archive.Erasures; len(e) != 1 || e[0].Place != chess || e[0].After != r.Made || said.After(e[0].Through) {
		t.Errorf("the erasures are %+v", e)
	}
}
