package chathistory

import (
	"context"
	"errors"

	"moniker/fsm"
	"moniker/fsm/archival"
)

// OpenUnchecked returns a cursor that checks no permissions. Exports use it. q.Everywhere selects every place in the
// cluster, and a room name also selects earlier rooms with that name. The cursor waits for the archive until ctx
// ends, and reads from memory only if there is no archive. The cursor ends if the archive is unavailable, and it
// reports no gaps.
func (r Reader) OpenUnchecked(ctx context.Context, q Query) *Cursor {
	c := r.Open(q)
	c.gaps = nil
	c.read = func(q archival.Query) page {
		p := page{err: archival.ErrNone}
		if r.Archive != nil {
			p.Page, p.err = r.Archive.Select(ctx, q)
		}
		if errors.Is(p.err, archival.ErrNone) {
			p.Page = r.newUncheckedMemoryView(q).scan()
		}
		return p
	}
	return c
}

// newUncheckedMemoryView collects the in-memory messages for q without checking permissions.
func (r Reader) newUncheckedMemoryView(q archival.Query) *memoryView {
	var logs []archival.Log
	r.View(func(st *fsm.State) {
		if q.Everywhere {
			logs = st.Logs()
		}
		for _, s := range q.Spans {
			logs = append(logs, archival.Log{Place: s.Place, Messages: st.History().After(s.Place, s.After)})
		}
	})
	view := &memoryView{query: q}
	for _, l := range logs {
		view.addLog(l)
	}
	return view
}
