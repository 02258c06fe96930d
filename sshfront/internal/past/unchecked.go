package past

import (
	"context"
	"errors"

	"moniker/fsm"
	"moniker/fsm/archival"
)

// OpenUnchecked returns a cursor for an export. It checks no rights, so q.Everywhere is every place of the cluster, and
// a room's name stands for earlier rooms of that name, too. It waits for the archive until ctx ends, and reads the state
// only if there is no archive. An archive that is Unavailable ends it. It reports no gaps.
func (r Reader) OpenUnchecked(ctx context.Context, q Query) *Cursor {
	c := r.Open(q)
	c.gaps = nil
	c.read = func(q archival.Query) page {
		p := page{err: archival.ErrNone}
		if r.Archive != nil {
			p.Page, p.err = r.Archive.Select(ctx, q)
		}
		if errors.Is(p.err, archival.ErrNone) {
			p.Page = r.lookUnchecked(q).scan()
		}
		return p
	}
	return c
}

// lookUnchecked takes the state's messages of a query, and checks no rights.
func (r Reader) lookUnchecked(q archival.Query) *kept {
	var logs []archival.Log
	r.View(func(st *fsm.State) {
		if q.Everywhere {
			logs = st.Logs()
		}
		for _, s := range q.Spans {
			logs = append(logs, archival.Log{Place: s.Place, Messages: st.History().After(s.Place, s.After)})
		}
	})
	k := &kept{query: q}
	for _, l := range logs {
		k.addLog(l)
	}
	return k
}
