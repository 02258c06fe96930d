package chathistory

import (
	"context"

	"moniker/fsm/archival"
)

// OpenUnchecked returns a cursor that checks no permissions. Exports use it. q.Everywhere selects every place in the
// cluster, and a room name also selects earlier rooms with that name. The cursor waits for the archive until ctx
// ends, and never reads from memory. The cursor ends if the archive is unavailable, and it reports no gaps.
func (r Reader) OpenUnchecked(ctx context.Context, q Query) *Cursor {
	c := r.Open(q)
	c.gaps = nil
	c.read = func(q archival.Query) (p page) {
		p.Page, p.err = r.Archive.Select(ctx, q)
		return p
	}
	return c
}
