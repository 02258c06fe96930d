package push

import (
	"slices"
	"testing"

	"moniker/fsm/history"
	"moniker/fsm/id"
)

func TestStormCostsAtMostOneMailboxOfCallsAndHidesNoOtherAuthor(t *testing.T) {
	calls := []*history.Message{{From: "person"}}
	for i := range 3 * maxEntries {
		calls = append(calls, &history.Message{From: "bot", ID: id.Event{Index: id.Index(i + 1)}})
	}
	want := slices.Concat(calls[:1], calls[len(calls)-maxEntries:])
	if got := newestOfEachAuthor(calls); !slices.Equal(got, want) {
		t.Errorf("got %d calls from %+v, want the person's and the bot's last %d", len(got), got[0], maxEntries)
	}
}
