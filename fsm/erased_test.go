package fsm

import "testing"

// erases runs a command, and checks whether the state records its entry as one that has erased text.
func (st *story) erases(want bool, c Command) Answer {
	st.t.Helper()
	a := st.ok(newA, c)
	st.reload()
	if got := st.s.Erased() == st.s.Applied(); got != want {
		st.t.Errorf("%+v has erased text: %v, want %v", c, got, want)
	}
	return a
}

func TestStateRecordsTheNewestEntryThatErasedText(t *testing.T) {
	st := newestStory(t)
	a, _, at, _ := st.inRoom()
	post := Post{Session: a, Token: at, Room: "#r", Text: "first", Line: "1"}
	said := st.erases(false, post).Event
	st.erases(false, post)
	st.erases(false, React{a, at, "#r", said, "+1", true})
	st.erases(false, React{a, at, "#r", said, "+1", false})
	st.erases(true, Amend{a, at, "#r", said, "second"})
	st.erases(true, Amend{a, at, "#r", said, ""})
	st.erases(true, post) // the same line again has the deleted text
	st.erases(false, SetTopic{a, at, "#r", "a topic"})
	st.erases(true, SetTopic{a, at, "#r", ""})
	st.erases(false, SetMotd{Text: "a notice"})
	st.erases(true, SetMotd{Text: "another"})
}

func TestRepeatAfterADeletionCountsAsErasedText(t *testing.T) {
	st := newestStory(t)
	a, _, at, _ := st.inRoom()
	post := st.proposal(newA, Post{Session: a, Token: at, Room: "#r", Text: "twice in the log"})
	said := st.entry(post).Answers[0].Event
	st.entry(post)
	if st.s.Erased() == st.s.Applied() {
		t.Error("the repeat of a message that is kept counts")
	}
	st.erases(true, Amend{a, at, "#r", said, ""})
	st.entry(post)
	if st.s.Erased() != st.s.Applied() {
		t.Error("the repeat of a deleted message does not count")
	}
}

func TestTextDeletedBeforeTheUpgradeCountsAsErasedThen(t *testing.T) {
	st := storyAt(t, 2)
	a, _, at, _ := st.inRoom()
	said := st.erases(false, Post{Session: a, Token: at, Room: "#r", Text: "early"}).Event
	st.erases(false, Amend{a, at, "#r", said, ""})
	st.erases(true, RaiseLevel{Level: 3})
}
