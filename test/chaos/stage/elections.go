package stage

import (
	"context"
	"errors"
	"time"

	"moniker/test/chaos/record"
)

// countElections waits, and records by how much the term rises meanwhile. The nodes that are up must be a
// healthy majority with a leader.
func (c *scene) countElections(ctx context.Context, span time.Duration) error {
	from := c.elapsed()
	before := c.highestTerm(ctx)
	pause(ctx, span)
	after := c.highestTerm(ctx)
	if before == 0 || after == 0 {
		return errors.New("no node has reported its term")
	}
	c.fault.steady = record.Steady{From: from, To: c.elapsed(), Elections: int(after - before)}
	c.cfg.Logf("the term rose by %d in %s", after-before, span)
	return nil
}

// highestTerm returns the highest term of the nodes that are up, or 0 if none answers.
func (c *scene) highestTerm(ctx context.Context) (term uint64) {
	all := c.statuses(ctx, stepWithin)
	for _, n := range c.up() {
		term = max(term, all[n.name].Term)
	}
	return term
}
