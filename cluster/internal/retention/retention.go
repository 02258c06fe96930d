package retention

import (
	"context"
	"errors"
	"slices"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

const (
	passInterval      = time.Minute
	minPassInterval   = 2 * time.Second // min time between passes, even if the retention rules change more often
	proposeTimeout    = 10 * time.Second
	purgePollInterval = 250 * time.Millisecond // how often usage is polled while it still includes erased rows
)

// Archive provides read access to this node's archive. See archiver.GapTolerantReader.
type Archive interface {
	Select(context.Context, archival.Query) (archival.Page, error)
	Places(context.Context) ([]archival.Usage, error)
}

// Hooks holds the callbacks through which an Expirer uses the rest of the node.
type Hooks struct {
	Report       func() peer.Archive
	Propose      func(context.Context, fsm.Command) (fsm.Answer, error)
	ErasedBySize func(messages int64, at id.Wall)
}

// Expirer enforces retention by proposing low watermarks, below which messages are erased.
type Expirer struct {
	env     *base.Env
	view    *view.View
	machine *replica.Machine
	timing  *timing.Timing
	peers   *peer.Peers
	archive Archive
	hooks   Hooks
	wake    base.Signal

	// These fields are accessed only by Run's goroutine.
	clock       steadyClock
	jumpWarning base.WarningLimiter
}

// New returns an Expirer.
func New(env *base.Env, v *view.View, m *replica.Machine, t *timing.Timing, peers *peer.Peers, a Archive, h Hooks) *Expirer {
	return &Expirer{
		env: env, view: v, machine: m, timing: t, peers: peers, archive: a, hooks: h, wake: base.NewSignal(),
		clock: newSteadyClock(base.WallTime(env.Clock), env.Clock.Boot()),
	}
}

// Wake makes Run start a pass soon, because the retention rules may have changed. It does not block.
func (x *Expirer) Wake() { x.wake.Notify() }

// Run periodically erases expired messages, until ctx is done.
func (x *Expirer) Run(ctx context.Context) {
	var warning base.WarningLimiter
	for {
		select {
		case <-ctx.Done():
			return
		case <-x.wake:
		case <-time.After(passInterval):
		}
		switch err := x.runPass(ctx); {
		case err == nil:
			warning.ShouldLogRecovery()
		case ctx.Err() == nil && !errors.Is(err, errRetryLater) && !errors.Is(err, archival.ErrIncomplete) && warning.ShouldWarn(x.env.Clock.Boot(), false):
			x.env.Log.Warn("retention cannot remove messages for now", "error", err)
		}
		base.Sleep(ctx, minPassInterval)
	}
}

// errRetryLater aborts a pass without a warning, because the cause is transient or is logged elsewhere.
var errRetryLater = errors.New("retention has to wait")

// runPass enforces the retention periods and then the size limit. It does nothing unless this node is the leader.
func (x *Expirer) runPass(ctx context.Context) error {
	steady := x.clock.read(x.wallClock(), x.env.Clock.Boot())
	own := x.hooks.Report()
	if !x.view.IsLeader() || !own.Kept || (own.Backfilling() && own.Waits == "") {
		return nil
	}
	var rules fsm.Retention
	var rooms []fsm.Watermark
	x.machine.View(func(s *fsm.State) {
		rules = s.Retention()
		for _, r := range s.Rooms().Rooms() {
			if r.Retention > 0 {
				rooms = append(rooms, fsm.Watermark{Place: r.Name, Retention: r.Retention, Made: r.Made})
			}
		}
	})
	if rules.Age > 0 || len(rooms) > 0 {
		if now, known := x.pollClocks(ctx, steady); known {
			watermarks, err := lowWatermarksByAge(ctx, x.archive, now, rules.Age, rooms)
			if err = errors.Join(err, x.proposeLowWatermarks(ctx, rules, watermarks)); err != nil {
				return err
			}
		}
	}
	if rules.Bytes == 0 {
		return nil
	}
	if len(own.Gaps) > 0 { // the gap may hide erasures, so the measured size may be too large and cause needless evictions
		return errors.New("retention.bytes waits until the gap in the archive of the leader is closed")
	}
	return x.enforceSizeLimit(ctx, rules)
}

// enforceSizeLimit erases the messages that exceed retention.bytes, and reports their number to Hooks.ErasedBySize.
func (x *Expirer) enforceSizeLimit(ctx context.Context, rules fsm.Retention) error {
	open := fsm.Query(x.machine.View, func(s *fsm.State) OpenRooms { return OpenRoomsOf(s) })
	cuts, err := evictionsForSizeLimit(ctx, x.archive, open, rules.Bytes)
	if len(cuts) == 0 {
		return err
	}
	for chunk := range slices.Chunk(cuts, fsm.MaxWatermarks) {
		if err := x.proposeLowWatermarks(ctx, rules, evictionWatermarks(chunk)); err != nil {
			return err
		}
		x.hooks.ErasedBySize(countEvictedMessages(chunk), x.wallClock())
	}
	x.env.Log.Info("the archive has reached retention.bytes, and old messages are erased", "messages", countEvictedMessages(cuts), "places", len(cuts))
	return nil
}

// pollClocks reads the clocks of all nodes, and returns the time that a majority has reached. If only one node
// responds, the steady clock replaces its reading.
func (x *Expirer) pollClocks(ctx context.Context, steady id.Wall) (now id.Wall, known bool) {
	ctx, cancel := x.timing.WithTimeout(ctx, base.RPCTimeout)
	defer cancel()
	var clocks []id.Wall
	for _, r := range x.peers.Reports(ctx, x.view.Nodes()) {
		if r != nil {
			clocks = append(clocks, id.Wall(r.Wall*int64(id.Millisecond)))
		}
	}
	if len(clocks) == 1 {
		x.logClockJump(clocks[0] - steady)
		clocks[0] = steady
	}
	x.machine.View(func(s *fsm.State) { now = s.Clock() })
	return majorityTime(clocks, len(x.view.Voters()), now)
}

// logClockJump logs a warning if the wall clock is ahead of the steady clock.
func (x *Expirer) logClockJump(ahead id.Wall) {
	if ahead <= clockTolerance {
		x.jumpWarning.ShouldLogRecovery()
	} else if x.jumpWarning.ShouldWarn(x.env.Clock.Boot(), false) {
		x.env.Log.Warn("the clock has jumped ahead; if it is wrong, correct it, because messages expire by it after a day or a restart",
			"by", base.Duration(id.Duration(ahead)).Round(time.Second))
	}
}

// wallClock returns this node's wall clock.
func (x *Expirer) wallClock() id.Wall { return base.WallTime(x.env.Clock) }

// proposeLowWatermarks proposes the given watermarks repeatedly until this node's state has no messages below them.
func (x *Expirer) proposeLowWatermarks(ctx context.Context, rules fsm.Retention, watermarks []fsm.Watermark) error {
	for chunk := range slices.Chunk(watermarks, fsm.MaxWatermarks) {
		for len(chunk) > 0 {
			proposeCtx, cancel := x.timing.WithTimeout(ctx, proposeTimeout)
			answer, err := x.hooks.Propose(proposeCtx, fsm.Expire{Under: rules, Watermarks: slices.Clone(chunk)})
			cancel()
			if err != nil || answer.Code != fsm.OK {
				return errRetryLater
			}
			x.machine.View(func(s *fsm.State) {
				chunk = slices.DeleteFunc(chunk, func(f fsm.Watermark) bool { return !s.HasBelow(f) })
			})
		}
	}
	return nil
}
