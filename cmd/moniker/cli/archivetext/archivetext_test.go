package archivetext

import (
	"testing"
	"time"

	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/test/support/memarchive"
)

func TestArchiveGapsAreDescribedByDatesOfAdjacentMessages(t *testing.T) {
	var a memarchive.Archive
	for day := 1; day <= 4; day++ {
		at := id.Event{Index: id.Index(10 * day)}
		m := history.Message{ID: at, Wall: id.Wall(time.Date(2026, 1, day, 9, 0, 0, 0, time.UTC).UnixMicro())}
		a.Apply(at.Index, archival.Changes{Batch: archival.Batch{Rows: []archival.Row{{Place: "#lobby", Version: at, Message: m}}}})
	}
	for r, want := range map[archival.Range]string{
		{After: 20, Through: 29}: "from between 2 Jan 2026 09:00 UTC and 3 Jan 2026 09:00 UTC",
		{After: 0, Through: 20}:  "from before 3 Jan 2026 09:00 UTC",
		{After: 35, Through: 50}: "from after 3 Jan 2026 09:00 UTC",
		{After: 0, Through: 50}:  "of any date (entries 1 to 50)",
	} {
		if got := FormatPeriods(t.Context(), &a, archival.Ranges{r}); got != want {
			t.Errorf("%v: %q, want %q", r, got, want)
		}
	}
}
