package retention

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/test/support/memarchive"
)

const (
	day   = id.Wall(id.Day)
	today = 20_000 * day
)

func TestRetentionUsesTimeReachedByMajorityOfNodeClocks(t *testing.T) {
	for _, c := range []struct {
		clocks []id.Wall
		voters int
		want   id.Wall
	}{
		{[]id.Wall{5}, 1, 5}, {[]id.Wall{99, 5}, 1, 5}, {[]id.Wall{99, 5}, 3, 5}, {[]id.Wall{99, 5, 6}, 3, 6}, {[]id.Wall{1, 5, 6}, 3, 5},
		{[]id.Wall{99, 99, 5, 5}, 4, 5}, {[]id.Wall{99}, 3, 0}, {[]id.Wall{99}, 2, 0},
	} {
		if now, known := majorityTime(c.clocks, c.voters, 99); now != c.want || known != (c.want != 0) {
			t.Errorf("%v of %d voters give %d, %v", c.clocks, c.voters, now, known)
		}
	}
}

func TestRetentionNeverUsesTimeAheadOfLeaderClock(t *testing.T) {
	if now, _ := majorityTime([]id.Wall{1, 5, 6}, 3, 1); now != 1 {
		t.Errorf("the present is %d", now)
	}
}

func event(n int) id.Event { return id.Event{Index: id.Index(n), Sub: 1} }

func addMessage(a *memarchive.Archive, n int, place string, stamp id.Wall) {
	m := history.Message{ID: event(n), Wall: stamp, Text: strings.Repeat("x", 4)} // each message counts as 100 bytes
	a.Write(archival.Batch{Rows: []archival.Row{{Place: place, Version: m.ID, Message: m}}}, archival.Coverage{})
}

func applyWatermarks(a *memarchive.Archive, floors []fsm.Watermark) {
	for _, f := range floors {
		a.Write(archival.Batch{Erasures: []archival.Erasure{{Version: f.Through, Place: f.Place, After: f.Made, Through: f.Through}}}, archival.Coverage{})
	}
}

func TestWrongTimestampsDoNotExpireMessagesEarly(t *testing.T) {
	const unset, future = 20_000, -30_000 // days ago
	for name, c := range map[string]struct {
		daysAgo []id.Wall
		expire  int // messages that expire with a retention period of 30 days
	}{
		"right stamps":                {[]id.Wall{50, 40, 31, 29, 1}, 3},
		"all young":                   {[]id.Wall{29, 1}, 0},
		"1970 after young ones":       {[]id.Wall{40, 10, unset, 1}, 1},
		"1970 first":                  {[]id.Wall{unset, 1}, 0},
		"1970 between old and young":  {[]id.Wall{40, unset, 1}, 1},
		"1970 before an old one":      {[]id.Wall{unset, 40, 1}, 2},
		"2099 before an old one":      {[]id.Wall{50, future, 40, 1}, 3},
		"2099 before 1970":            {[]id.Wall{future, unset, 1}, 0},
		"a year behind":               {[]id.Wall{50, 40, 366, 365, 1}, 1},
		"a year behind, and long ago": {[]id.Wall{50, 40, 400, 399, 31, 1}, 5},
	} {
		a := &memarchive.Archive{PageWork: 2}
		for i, ago := range c.daysAgo {
			addMessage(a, i+1, "#a", today-ago*day)
		}
		for range 3 { // repeat, because one pass must not erase the timestamp that limits the next pass
			floors, _ := lowWatermarksByAge(t.Context(), a, today, 30*id.Day, nil)
			applyWatermarks(a, floors)
		}
		if expired := len(c.daysAgo) - int(a.Size().Messages); expired != c.expire {
			t.Errorf("%s: %d messages expire, want %d", name, expired, c.expire)
		}
	}
}

func TestRoomRetentionIgnoresEarlierRoomWithSameName(t *testing.T) {
	a := new(memarchive.Archive)
	addMessage(a, 1, "#a", today-9*day)
	addMessage(a, 3, "#b", today-9*day)
	room := fsm.Watermark{Place: "#a", Retention: id.Day, Made: event(2)}
	if floors, _ := lowWatermarksByAge(t.Context(), a, today, 0, []fsm.Watermark{room}); len(floors) != 0 {
		t.Errorf("an empty room has the floors %v", floors)
	}
	addMessage(a, 4, "#a", today-2*day)
	addMessage(a, 5, "#a", today)
	floors, _ := lowWatermarksByAge(t.Context(), a, today, 0, []fsm.Watermark{room})
	room.Through = event(4)
	if !slices.Equal(floors, []fsm.Watermark{room}) {
		t.Errorf("the floors are %v", floors)
	}
}

// newPopulatedArchive returns an archive with 5 old messages in #quiet, then 30 in #busy and 100 in #noisy.
func newPopulatedArchive() *memarchive.Archive {
	a := &memarchive.Archive{PageWork: 7}
	for i, place := range slices.Concat(slices.Repeat([]string{"#quiet"}, 5), slices.Repeat([]string{"#busy"}, 30), slices.Repeat([]string{"#noisy"}, 100)) {
		addMessage(a, i+1, place, today)
	}
	return a
}

var allOpen = OpenRooms{createdAt: map[string]id.Event{"#quiet": {}, "#busy": {}, "#noisy": {}}, at: 135}

func TestSizeLimitEvictsClosedRoomsFirst(t *testing.T) {
	busyClosed := map[string]id.Event{"#quiet": {}, "#noisy": {}}
	for name, c := range map[string]struct {
		open  OpenRooms
		limit int64
		lose  map[string]int64
	}{
		"a part is enough":    {OpenRooms{busyClosed, 135}, 12_000, map[string]int64{"#busy": 17}},
		"all is not enough":   {OpenRooms{busyClosed, 135}, 10_000, map[string]int64{"#busy": 30, "#noisy": 6}},
		"it has opened since": {OpenRooms{busyClosed, 15}, 10_000, map[string]int64{"#busy": 10, "#noisy": 26}},
		"an open room has its name": {OpenRooms{map[string]id.Event{"#quiet": {}, "#busy": {Index: 16}, "#noisy": {}}, 135},
			10_000, map[string]int64{"#busy": 10, "#noisy": 26}},
	} {
		cuts, err := evictionsForSizeLimit(t.Context(), newPopulatedArchive(), c.open, c.limit)
		lost := map[string]int64{}
		for _, cut := range cuts {
			lost[cut.usage.Place] = cut.messages
		}
		if err != nil || !maps.Equal(lost, c.lose) {
			t.Errorf("%s: the places lose %v, %v", name, lost, err)
		}
	}
}

func TestDirectConversationIsNotEvictedAsClosedRoom(t *testing.T) {
	a := newPopulatedArchive()
	addMessage(a, 136, room.Conversation("ann", "bob"), today)
	if cuts, _ := evictionsForSizeLimit(t.Context(), a, OpenRooms{allOpen.createdAt, 136}, 10_000); len(cuts) != 1 || cuts[0].usage.Place != "#noisy" {
		t.Errorf("the cuts are %v", cuts)
	}
}

func TestSteadyClockAcceptsForwardJumpAfterOneDay(t *testing.T) {
	const hour = id.Wall(id.Hour)
	clock := newSteadyClock(today, 0)
	for _, c := range []struct{ boot, ahead, want id.Wall }{
		{hour, 99 * day, 0}, {2 * hour, 0, 0}, {25 * hour, 9 * day, 0}, {26 * hour, 9 * day, 9 * day}, {27 * hour, -day, -day},
	} {
		right := today + c.boot
		if got := clock.read(right+c.ahead, time.Duration(c.boot)*time.Microsecond) - right; got != c.want {
			t.Errorf("%+v: it is ahead by %d", c, got)
		}
	}
}

func TestSizeLimitTrimsLargestRoomsAndConversationsFirst(t *testing.T) {
	for limit, want := range map[int64][3]int64{13_500: {30, 100, 5}, 10_000: {30, 64, 5}, 4_600: {20, 20, 5}, 1_000: {3, 3, 3}} {
		a := newPopulatedArchive()
		cuts, _ := evictionsForSizeLimit(t.Context(), a, allOpen, limit)
		applyWatermarks(a, evictionWatermarks(cuts))
		left, _ := a.Places(t.Context())
		if got := [3]int64{left[0].Messages, left[1].Messages, left[2].Messages}; got != want {
			t.Errorf("%d bytes leave %v, want %v", limit, got, want)
		}
		if again, _ := evictionsForSizeLimit(t.Context(), a, allOpen, limit); len(again) > 0 {
			t.Errorf("%d bytes: the next look has %v", limit, again)
		}
	}
}

// staleUsageArchive returns outdated counts, which include erased rows, from its first calls of Places.
type staleUsageArchive struct {
	*memarchive.Archive
	counts []archival.Usage
	times  int
	err    error
}

func (s *staleUsageArchive) Places(ctx context.Context) ([]archival.Usage, error) {
	s.times--
	if s.times >= 0 {
		return s.counts, s.err
	}
	return s.Archive.Places(ctx)
}

func TestStaleUsageCountsCauseNoEviction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, s := range []staleUsageArchive{{times: 1}, {times: 5, err: archival.ErrPurging}, {times: 1e6, err: archival.ErrPurging}} {
			s.Archive = newPopulatedArchive()
			s.counts, _ = s.Archive.Places(t.Context())
			cuts, _ := evictionsForSizeLimit(t.Context(), s.Archive, allOpen, 10_000)
			applyWatermarks(s.Archive, evictionWatermarks(cuts))
			if again, _ := evictionsForSizeLimit(t.Context(), &s, allOpen, 10_000); len(again) > 0 {
				t.Errorf("counts with the error %v give %v", s.err, again)
			}
		}
	})
}
