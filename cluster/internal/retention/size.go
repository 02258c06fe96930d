package retention

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"moniker/cluster/internal/base"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
)

// headroomDivisor makes retention free an extra 1% of retention.bytes, so that a full archive does not need an
// erasure every minute.
const headroomDivisor = 100

// OpenRooms is the set of rooms that were open at a given log index.
type OpenRooms struct {
	createdAt map[string]id.Event
	at        id.Index
}

// OpenRoomsOf returns the open rooms of a state.
func OpenRoomsOf(s *fsm.State) OpenRooms {
	open := OpenRooms{createdAt: map[string]id.Event{}, at: s.Applied()}
	for _, r := range s.Rooms().Rooms() {
		open.createdAt[r.Name] = r.Made
	}
	return open
}

// closedRoomBoundary returns the event that separates the current room named place from earlier, closed rooms with
// the same name. Rows before that event belong to closed rooms. It returns zero if there can be no such rows.
func (o OpenRooms) closedRoomBoundary(place string) id.Event {
	if made, open := o.createdAt[place]; open || !room.Valid(place) {
		return made
	}
	return archival.End(o.at) // a room of that name may have opened since
}

// eviction describes the rows that a size limit erases in one place.
type eviction struct {
	usage    archival.Usage
	through  id.Event
	messages int64 // number of evicted messages, excluding those that were already deleted
	bytes    int64
}

func (e *eviction) remainingBytes() int64 { return e.usage.Bytes - e.bytes }

// extend adds the next oldest rows to the eviction until it has grown by the given number of bytes. The before
// argument is an exclusive upper bound, or zero for no bound.
func (e *eviction) extend(ctx context.Context, a Archive, bytes int64, before id.Event) error {
	if bytes <= 0 {
		return nil
	}
	goal := e.bytes + bytes
	return forEachRow(ctx, a, archival.Span{Place: e.usage.Place, After: e.through}, before, func(r *archival.Row) bool {
		e.through = r.ID
		e.bytes += int64(r.Cost())
		if !r.Deleted() {
			e.messages++
		}
		return e.bytes < goal
	})
}

// planEvictions returns the evictions that bring the total size of places below limit. Some of them may be empty.
// Closed rooms are evicted first, because no user can read them. On error, the returned evictions are incomplete.
func planEvictions(ctx context.Context, a Archive, places []archival.Usage, open OpenRooms, limit int64) (evictions []eviction, err error) {
	total := int64(0)
	for _, u := range places {
		total += u.Bytes
	}
	if total <= limit {
		return nil, nil
	}
	for _, u := range places {
		evictions = append(evictions, eviction{usage: u})
	}
	slices.SortStableFunc(evictions, func(a, b eviction) int { return cmp.Compare(b.usage.Bytes, a.usage.Bytes) })
	goal := limit - limit/headroomDivisor
	for i := range evictions {
		c := &evictions[i]
		before := open.closedRoomBoundary(c.usage.Place)
		if before.IsZero() {
			continue
		}
		if err := c.extend(ctx, a, total-goal, before); err != nil {
			return evictions, err
		}
		total -= c.bytes
	}
	maxBytes := maxBytesPerPlace(evictions, goal)
	for i := range evictions {
		if err := evictions[i].extend(ctx, a, evictions[i].remainingBytes()-maxBytes, id.Event{}); err != nil {
			return evictions, err
		}
	}
	return evictions, nil
}

// maxBytesPerPlace returns the per-place cap that makes all places fit into total. A common cap ensures that the
// largest places are trimmed first.
func maxBytesPerPlace(evictions []eviction, total int64) (maxBytes int64) {
	sizes := make([]int64, len(evictions))
	for i := range evictions {
		sizes[i] = evictions[i].remainingBytes()
	}
	slices.Sort(sizes)
	for i, size := range sizes {
		maxBytes = total / int64(len(sizes)-i)
		if size > maxBytes {
			break
		}
		total -= size
	}
	return maxBytes
}

// evictionsForSizeLimit returns the evictions that bring the archive's size below limit.
func evictionsForSizeLimit(ctx context.Context, a Archive, open OpenRooms, limit int64) ([]eviction, error) {
	before, err := usageAfterPurge(ctx, a)
	if err != nil {
		return nil, err
	}
	evictions, err := planEvictions(ctx, a, before, open, limit)
	if err != nil || len(evictions) == 0 {
		return nil, err
	}
	after, err := usageAfterPurge(ctx, a) // measure again, so that space freed by a concurrent erasure is not freed twice
	has := map[string]int64{}
	for _, u := range after {
		has[u.Place] = u.Bytes
	}
	return slices.DeleteFunc(evictions, func(c eviction) bool { return c.bytes == 0 || has[c.usage.Place] < c.usage.Bytes }), err
}

// CountMessagesOverLimit returns how many messages the given size limit would erase now. On error, the count is a
// lower bound.
func CountMessagesOverLimit(ctx context.Context, a Archive, open OpenRooms, limit int64) (int64, error) {
	places, err := usageAfterPurge(ctx, a)
	if err != nil {
		return 0, err
	}
	evictions, err := planEvictions(ctx, a, places, open, limit)
	return countEvictedMessages(evictions), err
}

func countEvictedMessages(evictions []eviction) (n int64) {
	for _, c := range evictions {
		n += c.messages
	}
	return n
}

func evictionWatermarks(evictions []eviction) (watermarks []fsm.Watermark) {
	for _, c := range evictions {
		watermarks = append(watermarks, fsm.Watermark{Place: c.usage.Place, Through: c.through})
	}
	return watermarks
}

// usageAfterPurge returns the usage per place once all erased rows have been purged. It returns archival.ErrPurging
// if that takes longer than passInterval.
func usageAfterPurge(ctx context.Context, a Archive) ([]archival.Usage, error) {
	for began := time.Now(); time.Since(began) < passInterval && ctx.Err() == nil; base.Sleep(ctx, purgePollInterval) {
		switch places, err := a.Places(ctx); {
		case err == nil:
			return places, nil
		case !errors.Is(err, archival.ErrPurging):
			return nil, err
		}
	}
	return nil, archival.ErrPurging
}
