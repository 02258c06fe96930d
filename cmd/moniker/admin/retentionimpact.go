package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/text/render"
)

// retentionImpact describes the messages that a new retention rule would erase immediately.
type retentionImpact struct {
	messages int
	detail   string // says which messages are erased; may be empty
	countErr error  // if not nil, the count is only a lower bound
}

// String returns a phrase such as "erases 3 messages now".
func (r retentionImpact) String() string {
	switch {
	case r.messages > 0:
		return "erases " + erasedMessagesJSON{Messages: r.messages, AtLeast: r.countErr != nil}.formatCount() + " now" + r.detail
	case errors.Is(r.countErr, context.DeadlineExceeded):
		return "may erase messages now, which could not be counted within " + render.Ago(countTimeout)
	case r.countErr != nil:
		return "may erase messages now, which could not be counted: " + r.countErr.Error()
	}
	return "erases 0 messages now"
}

// ageLimitImpact counts the messages in scope that are older than the retention period. An empty scope.Place selects
// all places.
func (c *call) ageLimitImpact(ctx context.Context, scope archival.Span, period id.Duration) (e retentionImpact) {
	if period == 0 {
		return e
	}
	q := archival.Query{Everywhere: scope.Place == "", Forward: true}
	if !q.Everywhere {
		q.Spans = []archival.Span{scope}
	}
	c.node.View(func(s *fsm.State) { q.Until = chat.RetentionCutoff(s.Clock(), period) })
	if q.Until != 0 {
		e.detail = ", those from before " + timestamp(q.Until).time().Format("2006-01-02 15:04") + " UTC"
	}
	gap := c.checkArchiveComplete(ctx)
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	n, err := c.countMessages(ctx, c.config.Stored, q)
	e.messages, e.countErr = n, cmp.Or(gap, err)
	return e
}

// checkArchiveComplete returns archival.ErrIncomplete if this node's archive is missing messages. This node would
// then undercount what a retention rule erases. The rule also erases the missing messages on other nodes, and any
// that are later imported from a backup.
func (c *call) checkArchiveComplete(ctx context.Context) error {
	if len(c.localArchiveReport(ctx).Lacks()) > 0 {
		return archival.ErrIncomplete
	}
	return nil
}

// sizeLimitImpact counts the messages that setting retention.bytes to limit would erase.
func (c *call) sizeLimitImpact(ctx context.Context, limit int64) retentionImpact {
	gap := c.checkArchiveComplete(ctx)
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	n, err := cluster.CostOfSize(ctx, c.config.Stored, c.node.View, limit)
	return retentionImpact{int(n), ", first those of closed rooms, then the oldest of the largest rooms and DMs", cmp.Or(gap, err)}
}

// erasedBySizeJSON counts the messages that retention.bytes has erased so far.
type erasedBySizeJSON struct {
	Messages int64     `json:"messages"`
	Last     timestamp `json:"last_at"`
}

// maxErasedBySize returns the highest number of messages that any node reports as erased by retention.bytes.
func maxErasedBySize(s cluster.Status) (highest erasedBySizeJSON) {
	for _, n := range s.Nodes {
		if e := n.ErasedBySize; e.Messages > highest.Messages {
			highest = erasedBySizeJSON{e.Messages, timestamp(e.Last)}
		}
	}
	return highest
}

// erasedBySizeLine returns the `status` line with the number of messages that retention.bytes has erased, or "" if
// there are none.
func erasedBySizeLine(s cluster.Status) string {
	e := maxErasedBySize(s)
	if e.Messages == 0 {
		return ""
	}
	return fmt.Sprintf("retention.bytes has erased %s so far, last on %s UTC.\n",
		render.Plural(int(e.Messages), "message"), e.Last.time().Format("2006-01-02 15:04"))
}
