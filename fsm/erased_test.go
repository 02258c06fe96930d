package fsm

import "testing"

// applyAndCheckErasedIndex applies a command and checks whether State.Erased advances to its entry.
func (st *harness) applyAndCheckErasedIndex(want bool, c Command) Answer {
	st.t.Helper()
	a := st.mustApply(upgradedIncA, c)
	st.reloadFromSnapshot()
	if got := st.s.Erased() == st.s.Applied(); got != want {
		st.t.Errorf("%+v has erased text: %v, want %v", c, got, want)
	}
	return a
}

func TestStateTracksLogIndexOfLastErasure(t *testing.T) {
	st := newUpgradedHarness(t)
	a, _, at, _ := st.createRoomWithAliceAndBob()
	post := Post{Session: a, Token: at, Room: "#r", Text: "first", IdempotencyKey: "1"}
	posted := st.applyAndCheckErasedIndex(false, post).Event
	st.applyAndCheckErasedIndex(false, post)
	st.applyAndCheckErasedIndex(false, React{a, at, "#r", posted, "+1", true})
	st.applyAndCheckErasedIndex(false, React{a, at, "#r", posted, "+1", false})
	st.applyAndCheckErasedIndex(true, Amend{a, at, "#r", posted, "second"})
	st.applyAndCheckErasedIndex(true, Amend{a, at, "#r", posted, ""})
	st.applyAndCheckErasedIndex(true, post) // the retry writes the deleted text to the log again
	st.applyAndCheckErasedIndex(false, SetTopic{a, at, "#r", "a topic"})
	st.applyAndCheckErasedIndex(true, SetTopic{a, at, "#r", ""})
	st.applyAndCheckErasedIndex(false, SetMotd{Text: "a notice"})
	st.applyAndCheckErasedIndex(true, SetMotd{Text: "another"})
}

func TestRetryOfDeletedPostCountsAsNewErasure(t *testing.T) {
	st := newUpgradedHarness(t)
	a, _, at, _ := st.createRoomWithAliceAndBob()
	post := st.nextProposal(upgradedIncA, Post{Session: a, Token: at, Room: "#r", Text: "twice in the log"})
	posted := st.applyEntry(post).Answers[0].Event
	st.applyEntry(post)
	if st.s.Erased() == st.s.Applied() {
		t.Error("the repeat of a message that is kept counts")
	}
	st.applyAndCheckErasedIndex(true, Amend{a, at, "#r", posted, ""})
	st.applyEntry(post)
	if st.s.Erased() != st.s.Applied() {
		t.Error("the repeat of a deleted message does not count")
	}
}

func TestUpgradeToLevel3CountsAsNewErasure(t *testing.T) {
	st := newHarnessAtLevel(t, 2)
	a, _, at, _ := st.createRoomWithAliceAndBob()
	posted := st.applyAndCheckErasedIndex(false, Post{Session: a, Token: at, Room: "#r", Text: "early"}).Event
	st.applyAndCheckErasedIndex(false, Amend{a, at, "#r", posted, ""})
	st.applyAndCheckErasedIndex(true, RaiseLevel{Level: 3})
}
