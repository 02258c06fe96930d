package fsm

import (
	"testing"

	"moniker/fsm/room"
)

func TestVerbatimFlagRequiresLevel3AndSurvivesEdits(t *testing.T) {
	for level, want := range map[uint64]bool{2: false, 3: true} {
		st := newHarnessAtLevel(t, level)
		user := st.logIn("alice", ForUser)
		at := user.mustApply(Post{Room: room.Lobby, Text: "ls *a*", Form: Verbatim}).Event
		user.mustApply(Post{Room: room.Lobby, Text: "waves", Emote: true})
		user.mustApply(Amend{Place: room.Lobby, Of: at, Text: "ls *b*"})
		st.reloadFromSnapshot()
		kept := st.s.History().Last(room.Lobby, 2)
		if kept[0].Verbatim != want || kept[0].Emote || kept[1].Verbatim || !kept[1].Emote {
			t.Errorf("level %d: %+v", level, kept)
		}
	}
}
