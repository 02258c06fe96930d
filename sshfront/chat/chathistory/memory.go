package chathistory

import (
	"cmp"
	"container/heap"
	"math"
	"slices"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
)

// maxPageWork limits how many in-memory messages one page scans. It is measured in bytes, as counted by Message.Cost.
const maxPageWork = 16 << 20

// maxSearchWork limits how many bytes of in-memory messages a text search scans. Larger searches use the archive if
// it is available.
const maxSearchWork = 64 << 10

// memoryView holds the in-memory messages that are relevant to a query.
type memoryView struct {
	query      archival.Query // restricted to readable spans, and excluding ignored users
	logs       []archival.Log // non-empty message lists within the query's event range
	watermarks []archival.Watermark

	// completeFrom is the event from which all messages are in memory. It is zero if the entire range of the query is
	// in memory.
	completeFrom id.Event
}

// maxEvent returns an ID that sorts after all real events.
func maxEvent() id.Event { return archival.End(math.MaxUint64) }

// newMemoryView restricts q to the places that the user may read and collects their in-memory messages. Its cost
// depends only on the number of places.
func (r Reader) newMemoryView(q archival.Query) *memoryView {
	v, asked := &memoryView{query: q}, slices.Clone(q.Spans)
	v.query.For = r.Who
	v.query.Spans = nil
	v.query.Partner = ""
	v.query.Everywhere = false
	r.View(func(st *fsm.State) {
		if prefs := st.Profiles().OfUser(r.Who); !r.Ignored && len(prefs.Ignores) > 0 {
			v.query.Match = func(row *archival.Row) bool { return !prefs.Ignoring(row.From) && (q.Match == nil || q.Match(row)) }
		}
		if q.Everywhere {
			asked = FullHistorySpans(st.Rooms().OfUser(r.Who)...)
		}
		if q.Everywhere || q.Partner != "" {
			private := slices.DeleteFunc(st.Rooms().Reads(r.Who), func(place string) bool { return !archival.IsPartner(r.Who, place) })
			asked, v.query.Partner = append(FullHistorySpans(private...), asked...), r.Who
			v.markIncomplete(st, q.After) // the state may have dropped an entire conversation
		}
	})
	slices.SortFunc(asked, func(a, b archival.Span) int { return strings.Compare(a.Place, b.Place) })
	for some := range slices.Chunk(slices.CompactFunc(asked, func(a, b archival.Span) bool { return a.Place == b.Place }), itemsPerLock) {
		r.View(func(st *fsm.State) {
			for _, s := range some {
				if readable, may := r.readable(st, s.Place); may {
					v.addSpan(st, archival.Span{Place: s.Place, After: s.After.Max(readable.After)})
				}
			}
		})
	}
	if r.Versions {
		v.completeFrom = maxEvent()
	}
	return v
}

// InMemoryStart returns the event from which all messages of a place are in memory. It returns zero if all messages
// after the given event are in memory. The state evicts the oldest messages of a place first, so the in-memory
// messages are contiguous.
func InMemoryStart(st *fsm.State, place string, after id.Event) (before id.Event) {
	if all := st.History().Last(place, math.MaxInt); len(all) == 0 {
		before = archival.End(st.Applied()).Next()
	} else {
		before = all[0].ID
	}
	if !before.After(after.Next()) {
		return id.Event{}
	}
	return before
}

// addSpan adds a span and its in-memory messages to the view. The user must be allowed to read the span.
func (v *memoryView) addSpan(st *fsm.State, s archival.Span) {
	if _, _, private := room.Partners(s.Place); !private || v.query.Partner == "" {
		v.query.Spans = append(v.query.Spans, s)
	}
	after := s.After.Max(v.query.After)
	switch before := InMemoryStart(st, s.Place, after); {
	case before.IsZero():
	case before.Index > st.Applied():
		v.markIncomplete(st, after)
	default:
		v.completeFrom = v.completeFrom.Max(before)
		if st.MayHaveEvictedMessages(s.Place, after) {
			v.watermarks = append(v.watermarks, archival.Watermark{Place: s.Place, Through: before.Previous()})
		}
	}
	v.addLog(archival.Log{Place: s.Place, Messages: st.History().After(s.Place, after)})
}

// addLog adds the messages of one place that are within the query's event range.
func (v *memoryView) addLog(l archival.Log) {
	before := func(at id.Event) int {
		n, _ := slices.BinarySearchFunc(l.Messages, at, func(m history.Message, at id.Event) int { return m.ID.Compare(at) })
		return n
	}
	l.Messages = l.Messages[before(v.query.After.Next()):]
	l.Messages = l.Messages[:before(cmp.Or(v.query.Before, maxEvent()))]
	if len(l.Messages) > 0 {
		v.logs = append(v.logs, l)
	}
}

// markIncomplete records that a place has no messages in memory, but may have had messages after the given event.
func (v *memoryView) markIncomplete(st *fsm.State, after id.Event) {
	v.completeFrom = maxEvent()
	if oldest, full := st.OldestMessage(); full && oldest.ID.After(after.Next()) {
		if watermark := (archival.Watermark{Through: oldest.ID.Previous()}); !slices.Contains(v.watermarks, watermark) {
			v.watermarks = append(v.watermarks, watermark)
		}
	}
}

// mayBeComplete reports whether the in-memory messages might be enough for a page, so that the archive is not needed.
func (v *memoryView) mayBeComplete() bool {
	return v.completeFrom.IsZero() || (!v.query.Forward && v.completeFrom != maxEvent())
}

// isExpensiveSearch reports whether a text search is large enough to leave to the archive, which has an index and
// limits concurrent searches.
func (v *memoryView) isExpensiveSearch() bool {
	if len(v.query.Terms) == 0 {
		return false
	}
	work := 0
	for _, l := range v.logs {
		for i := range l.Messages {
			work += l.Messages[i].Cost()
			if work > maxSearchWork {
				return true
			}
		}
	}
	return false
}

// isCompleteUpTo reports whether memory holds every message in the range that a scan has covered. The scan stopped at
// the given event.
func (v *memoryView) isCompleteUpTo(next id.Event) bool { return !v.completeFrom.After(next) }

// scan returns the first page of matching in-memory messages. When the page is full, it looks ahead for another
// match, so that the next page is rarely empty.
func (v *memoryView) scan() (p archival.Page) {
	q, rest := &v.query, &mergeHeap{slices.Clone(v.logs), v.query.Forward}
	heap.Init(rest)
	var last, row archival.Row
	began := time.Now()
	for work, bytes := 0, 0; rest.Len() > 0; last = row {
		late := work > 0 && len(q.Terms) > 0 && time.Since(began) > maxTime // markup and many search terms take more time than the byte count suggests
		row = rest.popMessage()
		hit := q.Lists(row.ID) && (q.Since == 0 || row.Wall >= q.Since) && (q.Until == 0 || row.Wall < q.Until) && (q.Match == nil || q.Match(&row))
		work += row.Cost()
		if late || work > maxPageWork || (hit && (len(p.Rows) >= max(q.Limit, 1) || (q.Bytes > 0 && bytes >= q.Bytes))) {
			p.Next, p.Reach = last.ID, last.Wall
			break
		}
		if hit {
			p.Rows, bytes = append(p.Rows, row), bytes+len(row.Text)
		}
	}
	return p
}

// mergeHeap merges non-empty message logs in ID order. The log at the root holds the next message.
type mergeHeap struct {
	logs    []archival.Log
	forward bool
}

// popMessage removes and returns the next message.
func (h *mergeHeap) popMessage() archival.Row {
	l, m := &h.logs[0], h.peek(0)
	row := archival.Row{Place: l.Place, Version: m.ID, Message: *m}
	if h.forward {
		l.Messages = l.Messages[1:]
	} else {
		l.Messages = l.Messages[:len(l.Messages)-1]
	}
	if len(l.Messages) == 0 {
		heap.Pop(h)
	} else {
		heap.Fix(h, 0)
	}
	return row
}

func (h *mergeHeap) peek(i int) *history.Message {
	all := h.logs[i].Messages
	if h.forward {
		return &all[0]
	}
	return &all[len(all)-1]
}

// Len implements heap.Interface.
func (h *mergeHeap) Len() int { return len(h.logs) }

// Less implements heap.Interface.
func (h *mergeHeap) Less(i, j int) bool { return h.peek(i).ID.After(h.peek(j).ID) != h.forward }

// Swap implements heap.Interface.
func (h *mergeHeap) Swap(i, j int) { h.logs[i], h.logs[j] = h.logs[j], h.logs[i] }

// Push implements heap.Interface.
func (h *mergeHeap) Push(l any) { h.logs = append(h.logs, l.(archival.Log)) }

// Pop implements heap.Interface. It returns nil, because popMessage has already consumed the log.
func (h *mergeHeap) Pop() any {
	h.logs = h.logs[:len(h.logs)-1]
	return nil
}
