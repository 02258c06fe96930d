package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/chat"
	"moniker/sshfront/render"
)

// expiry counts the messages that a rule of retention erases at once.
type expiry struct {
	messages  int
	which     string // may be empty
	uncounted error  // why there may be more
}

// String returns a phrase such as "erases 3 messages now".
func (e expiry) String() string {
	switch {
	case e.messages > 0:
		return "erases " + erasedJSON{Messages: e.messages, AtLeast: e.uncounted != nil}.messages() + " now" + e.which
	case errors.Is(e.uncounted, context.DeadlineExceeded):
		return "may erase messages now, which could not be counted within " + render.Ago(countWithin)
	case e.uncounted != nil:
		return "may erase messages now, which could not be counted: " + e.uncounted.Error()
	}
	return "erases 0 messages now"
}

// costOfAge counts the messages of a room that are too old for an age. The empty place stands for all.
func (c *call) costOfAge(ctx context.Context, in archival.Span, keeps id.Duration) (e expiry) {
	if keeps == 0 {
		return e
	}
	q := archival.Query{Everywhere: in.Place == "", Forward: true}
	if !q.Everywhere {
		q.Spans = []archival.Span{in}
	}
	c.node.View(func(s *fsm.State) { q.Until = chat.Cutoff(s.Clock(), keeps) })
	if q.Until != 0 {
		e.which = ", those from before " + stamp(q.Until).time().Format("2006-01-02 15:04") + " UTC"
	}
	gap := c.gapError(ctx)
	ctx, cancel := context.WithTimeout(ctx, countWithin)
	defer cancel()
	n, err := c.count(ctx, c.config.Stored, q)
	e.messages, e.uncounted = n, cmp.Or(gap, err)
	return e
}

// gapError returns an error if this node lacks messages that a rule would erase on other nodes, or in a backup that fills them in.
func (c *call) gapError(ctx context.Context) error {
	if len(c.ownArchive(ctx).Lacks()) > 0 {
		return archival.ErrIncomplete
	}
	return nil
}

// costOfSize counts the messages that exceed a value of retention.bytes.
func (c *call) costOfSize(ctx context.Context, limit int64) expiry {
	gap := c.gapError(ctx)
	ctx, cancel := context.WithTimeout(ctx, countWithin)
	defer cancel()
	n, err := cluster.CostOfSize(ctx, c.config.Stored, c.node.View, limit)
	return expiry{int(n), ", first those of closed rooms, then the oldest of the largest places", cmp.Or(gap, err)}
}

// beyondMemoryLimit returns about how many messages exceed a limit of the history in memory. It reports false if the
// setting erases none, because it is another one or because the archive has them.
func beyondMemoryLimit(s *fsm.State, name setting.Name, limit int64) (n int64, erases bool) {
	perPlace := name == setting.LimitRoomMessages || name == setting.LimitRoomBytes
	inBytes := name == setting.LimitRoomBytes || name == setting.LimitAllBytes
	if s.HasArchive() || !(perPlace || inBytes || name == setting.LimitAllMessages) {
		return 0, false
	}
	used := int64(0)
	for _, l := range s.Logs() {
		if perPlace {
			used = 0
		}
		for _, m := range slices.Backward(l.Messages) {
			if inBytes {
				used += int64(m.Cost())
			} else {
				used++
			}
			if used > limit {
				n++
			}
		}
	}
	return n, true
}

// erasedBySizeJSON counts the messages that retention.bytes has erased so far.
type erasedBySizeJSON struct {
	Messages int64 `json:"messages"`
	Last     stamp `json:"last_at"`
}

// erasedBySize returns the highest count that a node has.
func erasedBySize(s cluster.Status) (most erasedBySizeJSON) {
	for _, n := range s.Nodes {
		if e := n.ErasedBySize; e.Messages > most.Messages {
			most = erasedBySizeJSON{e.Messages, stamp(e.Last)}
		}
	}
	return most
}

// erasedBySizeLine returns the line of `status` about what retention.bytes has erased, if it has.
func erasedBySizeLine(s cluster.Status) string {
	e := erasedBySize(s)
	if e.Messages == 0 {
		return ""
	}
	return fmt.Sprintf("retention.bytes has erased %s so far, last on %s UTC.\n", render.Plural(int(e.Messages), "message"), e.Last.time().Format("2006-01-02 15:04"))
}
