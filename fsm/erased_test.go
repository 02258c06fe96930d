package fsm

import "testing"

// applyAndCheckErased applies a command and checks whether State.Erased advances to its entry.
func (st *harness) applyAndCheckErased(want bool, c Command) Answer {
	st.t.Helper()
	a := st.mustApply(upgradedIncA, c)
	st.reloadFromSnapshot()
	if got := st.s.Erased() == st.s.Applied(); got != want {
		st.t.Errorf("%+v has erased text: %v, want %v", c, got, want)
	}
	return a
}

func TestStateRecordsNewestEntryThatErasedText(t *testing.T) {
	st := newHarnessAtNewestLevel(t)
	a, _, at, _ := st.createRoomWithAliceAndBob()
	post := Post{Session: a, Token: at, Room: "#r", Text: "first", Line: "1"}
	posted := st.applyAndCheckErased(false, post).Event
	st.applyAndCheckErased(false, post)
	st.applyAndCheckErased(false, React{a, at, "#r", posted, "+1", true})
	st.applyAndCheckErased(false, React{a, at, "#r", posted, "+1", false})
	st.applyAndCheckErased(true, Amend{a, at, "#r", posted, "second"})
	st.applyAndCheckErased(true, Amend{a, at, "#r", posted, ""})
	st.applyAndCheckErased(true, post) // the retry writes the deleted text to the log again
	st.applyAndCheckErased(false, SetTopic{a, at, "#r", "a topic"})
	st.applyAndCheckErased(true, SetTopic{a, at, "#r", ""})
	st.applyAndCheckErased(false, SetMotd{Text: "a notice"})
	st.applyAndCheckErased(true, SetMotd{Text: "another"})
}

func TestRetryOfDeletedPostAdvancesErasedIndex(t *testing.T) {
	st := newHarnessAtNewestLevel(t)
	a, _, at, _ := st.createRoomWithAliceAndBob()
	post := st.nextProposal(upgradedIncA, Post{Session: a, Token: at, Room: "#r", Text: "twice in the log"})
	posted := st.applyEntry(post).Answers[0].Event
	st.applyEntry(post)
	if st.s.Erased() == st.s.Applied() {
		t.Error("the repeat of a message that is kept counts")
	}
	st.applyAndCheckErased(true, Amend{a, at, "#r", posted, ""})
	st.applyEntry(post)
	if st.s.Erased() != st.s.Applied() {
		t.Error("the repeat of a deleted message does not count")
	}
}

func TestUpgradeToLevel3AdvancesErasedIndex(t *testing.T) {
	st := newHarnessAtLevel(t, 2)
	a, _, at, _ := st.createRoomWithAliceAndBob()
	posted := st.applyAndCheckErased(false, Post{Session: a, Token: at, Room: "#r", Text: "early"}).Event
	st.applyAndCheckErased(false, Amend{a, at, "#r", posted, ""})
	st.applyAndCheckErased(true, RaiseLevel{Level: 3})
}
