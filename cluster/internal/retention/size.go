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

// margin is the part of retention.bytes that is freed beyond the limit, so that a full archive does not
// need an erasure every minute.
const margin = 100

// OpenRooms is the rooms that were open at one entry.
type OpenRooms struct {
	made map[string]id.Event
	at   id.Index
}

// OpenRoomsOf returns the open rooms of a state.
func OpenRoomsOf(s *fsm.State) OpenRooms {
	open := OpenRooms{made: map[string]id.Event{}, at: s.Applied()}
	for _, r := range s.Rooms().Rooms() {
		open.made[r.Name] = r.Made
	}
	return open
}

// closedBefore returns the event before which the rows of a place are those of closed rooms, or zero if none are.
func (o OpenRooms) closedBefore(place string) id.Event {
	if made, open := o.made[place]; open || !room.Valid(place) {
		return made
	}
	return archival.End(o.at) // a room of that name may have opened since
}

// cut describes the rows that a size limit erases in one place.
type cut struct {
	had      archival.Usage
	through  id.Event
	messages int64 // without deleted ones
	bytes    int64
}

func (c *cut) left() int64 { return c.had.Bytes - c.bytes }

// extend adds the next oldest rows until they have so many bytes. It ends before an event, unless that is zero.
func (c *cut) extend(ctx context.Context, a Archive, bytes int64, before id.Event) error {
	if bytes <= 0 {
		return nil
	}
	goal := c.bytes + bytes
	return walk(ctx, a, archival.Span{Place: c.had.Place, After: c.through}, before, func(r *archival.Row) bool {
		c.through = r.ID
		c.bytes += int64(r.Cost())
		if !r.Deleted() {
			c.messages++
		}
		return c.bytes < goal
	})
}

// plan returns the cuts that bring places below a limit, some of which may be empty. Closed rooms lose first,
// because no user can read them. With an error, the cuts are too small.
func plan(ctx context.Context, a Archive, places []archival.Usage, open OpenRooms, limit int64) (cuts []cut, err error) {
	total := int64(0)
	for _, u := range places {
		total += u.Bytes
	}
	if total <= limit {
		return nil, nil
	}
	for _, u := range places {
		cuts = append(cuts, cut{had: u})
	}
	slices.SortStableFunc(cuts, func(a, b cut) int { return cmp.Compare(b.had.Bytes, a.had.Bytes) })
	goal := limit - limit/margin
	for i := range cuts {
		c := &cuts[i]
		before := open.closedBefore(c.had.Place)
		if before.IsZero() {
			continue
		}
		if err := c.extend(ctx, a, total-goal, before); err != nil {
			return cuts, err
		}
		total -= c.bytes
	}
	most := share(cuts, goal)
	for i := range cuts {
		if err := cuts[i].extend(ctx, a, cuts[i].left()-most, id.Event{}); err != nil {
			return cuts, err
		}
	}
	return cuts, nil
}

// share returns how many bytes each place may keep of a total, so that the largest places lose first.
func share(cuts []cut, total int64) (most int64) {
	sizes := make([]int64, len(cuts))
	for i := range cuts {
		sizes[i] = cuts[i].left()
	}
	slices.Sort(sizes)
	for i, size := range sizes {
		most = total / int64(len(sizes)-i)
		if size > most {
			break
		}
		total -= size
	}
	return most
}

// bySize returns the cuts that bring the archive below a limit.
func bySize(ctx context.Context, a Archive, open OpenRooms, limit int64) ([]cut, error) {
	before, err := count(ctx, a)
	if err != nil {
		return nil, err
	}
	cuts, err := plan(ctx, a, before, open, limit)
	if err != nil || len(cuts) == 0 {
		return nil, err
	}
	after, err := count(ctx, a) // an erasure since the first count would be taken twice
	has := map[string]int64{}
	for _, u := range after {
		has[u.Place] = u.Bytes
	}
	return slices.DeleteFunc(cuts, func(c cut) bool { return c.bytes == 0 || has[c.had.Place] < c.had.Bytes }), err
}

// CostOfSize returns how many messages a limit erases now. With an error it erases at least so many.
func CostOfSize(ctx context.Context, a Archive, open OpenRooms, limit int64) (int64, error) {
	places, err := count(ctx, a)
	if err != nil {
		return 0, err
	}
	cuts, err := plan(ctx, a, places, open, limit)
	return messagesOf(cuts), err
}

func messagesOf(cuts []cut) (n int64) {
	for _, c := range cuts {
		n += c.messages
	}
	return n
}

func floorsOf(cuts []cut) (floors []fsm.Floor) {
	for _, c := range cuts {
		floors = append(floors, fsm.Floor{Place: c.had.Place, Through: c.through})
	}
	return floors
}

// count returns the places once no erased row counts. It waits until the next look is due.
func count(ctx context.Context, a Archive) ([]archival.Usage, error) {
	for began := time.Now(); time.Since(began) < lookEvery && ctx.Err() == nil; base.Pause(ctx, purgePoll) {
		switch places, err := a.Places(ctx); {
		case err == nil:
			return places, nil
		case !errors.Is(err, archival.ErrPurging):
			return nil, err
		}
	}
	return nil, archival.ErrPurging
}
