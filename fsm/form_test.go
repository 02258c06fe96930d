package fsm

import (
	"testing"

	"moniker/fsm/room"
)

func TestMessageIsVerbatimFromLevel3AndStaysSo(t *testing.T) {
	for level, want := range map[uint64]bool{2: false, 3: true} {
		st := storyAt(t, level)
		user := st.visitor("alice", ForUser)
		at := user.ok(Post{Room: room.Lobby, Text: "ls *a*", Form: Verbatim}).Event
		user.ok(Post{Room: room.Lobby, Text: "waves", Emote: true})
		user.ok(Amend{Place: room.Lobby, Of: at, Text: "ls *b*"})
		st.reload()
		kept := st.s.History().Last(room.Lobby, 2)
		if kept[0].Verbatim != want || kept[0].Emote || kept[1].Verbatim || !kept[1].Emote {
			t.Errorf("level %d: %+v", level, kept)
		}
		if stated := Verbatim.At(level) == Verbatim; stated != want {
			t.Errorf("level %d: a node states the form: %v", level, stated)
		}
	}
}
