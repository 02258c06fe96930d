package past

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

// pageWork is the most that one page scans of the state's messages, in bytes as Message.Cost counts them.
const pageWork = 16 << 20

// searchWork is the most that a search for words scans of them while the archive answers.
const searchWork = 64 << 10

// kept is what the state has for a query.
type kept struct {
	query    archival.Query // with the spans that the user may read, and without ignored users
	archived bool           // there is an archive to ask
	logs     []archival.Log // the messages within the query's events; none is empty
	floors   []archival.Floor

	// The state has all messages from this event on. It is zero if the state has all that the query asks for.
	wholeFrom id.Event
}

// never is after all events.
func never() id.Event { return archival.End(math.MaxUint64) }

// look makes the query for the archive, and takes the state's messages. Its work grows with the number of
// places only.
func (r Reader) look(q archival.Query) *kept {
	k, asked := &kept{query: q}, slices.Clone(q.Spans)
	k.query.For = r.Who
	k.query.Spans = nil
	k.query.Partner = ""
	k.query.Everywhere = false
	r.View(func(st *fsm.State) {
		k.archived = r.Archive != nil && st.HasArchive()
		if prefs := st.Profiles().Of(r.Who); !r.Ignored && len(prefs.Ignores) > 0 {
			k.query.Match = func(row *archival.Row) bool { return !prefs.Ignoring(row.From) && (q.Match == nil || q.Match(row)) }
		}
		if q.Everywhere {
			asked = In(st.Rooms().Of(r.Who)...)
		}
		if q.Everywhere || q.Partner != "" {
			private := slices.DeleteFunc(st.Rooms().Reads(r.Who), func(place string) bool { return !archival.IsPartner(r.Who, place) })
			asked, k.query.Partner = append(In(private...), asked...), r.Who
			k.lacks(st, q.After) // it may have forgotten a conversation
		}
	})
	slices.SortFunc(asked, func(a, b archival.Span) int { return strings.Compare(a.Place, b.Place) })
	for some := range slices.Chunk(slices.CompactFunc(asked, func(a, b archival.Span) bool { return a.Place == b.Place }), perView) {
		r.View(func(st *fsm.State) {
			for _, s := range some {
				if readable, may := st.Readable(r.Who, s.Place); may {
					k.add(st, archival.Span{Place: s.Place, After: s.After.Max(readable.After)})
				}
			}
		})
	}
	if r.Versions {
		k.wholeFrom = never()
	}
	return k
}

// Lacks returns before which event the state may lack messages of a place that came after another event, or zero
// if it has them all. It drops the oldest messages of a place first, so it has all that are newer than one which
// it has.
func Lacks(st *fsm.State, place string, after id.Event) (before id.Event) {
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

// add takes a span that the user may read.
func (k *kept) add(st *fsm.State, s archival.Span) {
	if _, _, private := room.Partners(s.Place); !private || k.query.Partner == "" {
		k.query.Spans = append(k.query.Spans, s)
	}
	after := s.After.Max(k.query.After)
	switch before := Lacks(st, s.Place, after); {
	case before.IsZero():
	case before.Index > st.Applied():
		k.lacks(st, after)
	default:
		k.wholeFrom = k.wholeFrom.Max(before)
		if st.HistoryCut(s.Place, after) {
			k.floors = append(k.floors, archival.Floor{Place: s.Place, Through: before.Previous()})
		}
	}
	k.addLog(archival.Log{Place: s.Place, Messages: st.History().After(s.Place, after)})
}

// addLog takes those messages of a place that are within the query's events.
func (k *kept) addLog(l archival.Log) {
	before := func(at id.Event) int {
		n, _ := slices.BinarySearchFunc(l.Messages, at, func(m history.Message, at id.Event) int { return m.ID.Compare(at) })
		return n
	}
	l.Messages = l.Messages[before(k.query.After.Next()):]
	l.Messages = l.Messages[:before(cmp.Or(k.query.Before, never()))]
	if len(l.Messages) > 0 {
		k.logs = append(k.logs, l)
	}
}

// lacks records that the state has no message of a place which may have had some after an event.
func (k *kept) lacks(st *fsm.State, after id.Event) {
	k.wholeFrom = never()
	if oldest, full := st.HistoryBegins(); full && oldest.ID.After(after.Next()) {
		if floor := (archival.Floor{Through: oldest.ID.Previous()}); !slices.Contains(k.floors, floor) {
			k.floors = append(k.floors, floor)
		}
	}
}

// mayBeWhole reports whether a scan can give a page that needs no archive.
func (k *kept) mayBeWhole() bool {
	return k.wholeFrom.IsZero() || (!k.query.Forward && k.wholeFrom != never())
}

// costly reports whether a search is better left to the archive, which has an index and limits the searches that run at once.
func (k *kept) costly() bool {
	if !k.archived || len(k.query.Terms) == 0 {
		return false
	}
	work := 0
	for _, l := range k.logs {
		for i := range l.Messages {
			work += l.Messages[i].Cost()
			if work > searchWork {
				return true
			}
		}
	}
	return false
}

// whole reports whether the state has all messages of a page that a scan has ended at next.
func (k *kept) whole(next id.Event) bool { return !k.wholeFrom.After(next) }

// scan returns the first page of the state's messages. If it is full, it has looked on for another row, so
// that there is seldom a next page without any.
func (k *kept) scan() (p archival.Page) {
	q, rest := &k.query, &merge{slices.Clone(k.logs), k.query.Forward}
	heap.Init(rest)
	var last, row archival.Row
	began := time.Now()
	for work, bytes := 0, 0; rest.Len() > 0; last = row {
		late := work > 0 && len(q.Terms) > 0 && time.Since(began) > maxTime // markup and many terms cost more than their bytes
		row = rest.pop()
		hit := q.Lists(row.ID) && (q.Since == 0 || row.Wall >= q.Since) && (q.Until == 0 || row.Wall < q.Until) && (q.Match == nil || q.Match(&row))
		work += row.Cost()
		if late || work > pageWork || (hit && (len(p.Rows) >= max(q.Limit, 1) || (q.Bytes > 0 && bytes >= q.Bytes))) {
			p.Next, p.Reach = last.ID, last.Wall
			break
		}
		if hit {
			p.Rows, bytes = append(p.Rows, row), bytes+len(row.Text)
		}
	}
	return p
}

// merge is a heap of logs that are not empty. The first has the next message.
type merge struct {
	logs    []archival.Log
	forward bool
}

// pop removes the next message.
func (h *merge) pop() archival.Row {
	l, m := &h.logs[0], h.next(0)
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

func (h *merge) next(i int) *history.Message {
	all := h.logs[i].Messages
	if h.forward {
		return &all[0]
	}
	return &all[len(all)-1]
}

// Len implements heap.Interface.
func (h *merge) Len() int { return len(h.logs) }

// Less implements heap.Interface.
func (h *merge) Less(i, j int) bool { return h.next(i).ID.After(h.next(j).ID) != h.forward }

// Swap implements heap.Interface.
func (h *merge) Swap(i, j int) { h.logs[i], h.logs[j] = h.logs[j], h.logs[i] }

// Push implements heap.Interface.
func (h *merge) Push(l any) { h.logs = append(h.logs, l.(archival.Log)) }

// Pop implements heap.Interface. It returns nothing, because pop has read the log.
func (h *merge) Pop() any {
	h.logs = h.logs[:len(h.logs)-1]
	return nil
}
