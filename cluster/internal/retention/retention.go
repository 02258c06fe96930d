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
	lookEvery    = time.Minute
	restBetween  = 2 * time.Second        // two looks, however often the rules change
	answerWithin = 10 * time.Second       // for a proposal
	purgePoll    = 250 * time.Millisecond // while erased rows still count
)

// Archive is this node's archive. See archiver.Stored.
type Archive interface {
	Select(context.Context, archival.Query) (archival.Page, error)
	Places(context.Context) ([]archival.Usage, error)
}

// Hooks are what an Expirer needs of other parts.
type Hooks struct {
	Report       func() peer.Archive
	Propose      func(context.Context, fsm.Command) (fsm.Answer, error)
	ErasedBySize func(messages int64, at id.Wall)
}

// Expirer proposes the floors of retention.
type Expirer struct {
	env     *base.Env
	view    *view.View
	machine *replica.Machine
	timing  *timing.Timing
	peers   *peer.Peers
	archive Archive
	hooks   Hooks
	wake    base.Signal

	// These belong to the goroutine of Run.
	clock steadyClock
	jump  base.Trouble
}

// New returns an Expirer.
func New(env *base.Env, v *view.View, m *replica.Machine, t *timing.Timing, peers *peer.Peers, a Archive, h Hooks) *Expirer {
	return &Expirer{
		env: env, view: v, machine: m, timing: t, peers: peers, archive: a, hooks: h, wake: base.NewSignal(),
		clock: newSteadyClock(id.Wall(env.Clock.Now().UnixMicro()), env.Clock.Boot()),
	}
}

// Wake makes Run look soon, because the rules may have changed. It does not block.
func (x *Expirer) Wake() { x.wake.Poke() }

// Run looks for messages that expire, until ctx ends.
func (x *Expirer) Run(ctx context.Context) {
	var trouble base.Trouble
	for {
		select {
		case <-ctx.Done():
			return
		case <-x.wake:
		case <-time.After(lookEvery):
		}
		switch err := x.look(ctx); {
		case err == nil:
			trouble.Ends()
		case ctx.Err() == nil && !errors.Is(err, errLater) && !errors.Is(err, archival.ErrIncomplete) && trouble.Begins(x.env.Clock.Boot(), false):
			x.env.Log.Warn("retention cannot remove messages for now", "error", err)
		}
		base.Pause(ctx, restBetween)
	}
}

// errLater ends a look for a reason that needs no warning, because it passes or is logged elsewhere.
var errLater = errors.New("retention has to wait")

// look applies the ages and then the size, if this node leads.
func (x *Expirer) look(ctx context.Context) error {
	steady := x.clock.read(x.wall(), x.env.Clock.Boot())
	own := x.hooks.Report()
	if !x.view.Leads() || !own.Kept || (own.Filling() && own.Waits == "") {
		return nil
	}
	var rules fsm.Retention
	var rooms []fsm.Floor
	x.machine.View(func(s *fsm.State) {
		rules = s.Retention()
		for _, r := range s.Rooms().Rooms() {
			if r.Keeps > 0 {
				rooms = append(rooms, fsm.Floor{Place: r.Name, Keeps: r.Keeps, Made: r.Made})
			}
		}
	})
	if rules.Age > 0 || len(rooms) > 0 {
		if now, known := x.now(ctx, steady); known {
			floors, err := byAge(ctx, x.archive, now, rules.Age, rooms)
			if err = errors.Join(err, x.propose(ctx, rules, floors)); err != nil {
				return err
			}
		}
	}
	if rules.Bytes == 0 {
		return nil
	}
	if len(own.Gaps) > 0 { // rows that were erased in the gap would count, and push live ones out
		return errors.New("retention.bytes waits until the gap in the archive of the leader is closed")
	}
	return x.applySize(ctx, rules)
}

// applySize erases what exceeds retention.bytes, and counts it.
func (x *Expirer) applySize(ctx context.Context, rules fsm.Retention) error {
	open := fsm.Query(x.machine.View, func(s *fsm.State) OpenRooms { return OpenRoomsOf(s) })
	cuts, err := bySize(ctx, x.archive, open, rules.Bytes)
	if len(cuts) == 0 {
		return err
	}
	for some := range slices.Chunk(cuts, fsm.MaxFloors) {
		if err := x.propose(ctx, rules, floorsOf(some)); err != nil {
			return err
		}
		x.hooks.ErasedBySize(messagesOf(some), x.wall())
	}
	x.env.Log.Info("the archive has reached retention.bytes, and old messages are erased", "messages", messagesOf(cuts), "places", len(cuts))
	return nil
}

// now asks all nodes for their clocks, and returns the present. A node that is alone goes by its steady clock.
func (x *Expirer) now(ctx context.Context, steady id.Wall) (now id.Wall, known bool) {
	ctx, cancel := x.timing.Within(ctx, base.AskTimeout)
	defer cancel()
	var clocks []id.Wall
	for _, r := range x.peers.Reports(ctx, x.view.Nodes()) {
		if r != nil {
			clocks = append(clocks, id.Wall(r.Wall*int64(id.Millisecond)))
		}
	}
	if len(clocks) == 1 {
		x.logJump(clocks[0] - steady)
		clocks[0] = steady
	}
	x.machine.View(func(s *fsm.State) { now = s.Clock() })
	return present(clocks, len(x.view.Voters()), now)
}

// logJump warns if the wall clock is ahead of the steady one.
func (x *Expirer) logJump(ahead id.Wall) {
	if ahead <= slack {
		x.jump.Ends()
	} else if x.jump.Begins(x.env.Clock.Boot(), false) {
		x.env.Log.Warn("the clock has jumped ahead; if it is wrong, correct it, because messages expire by it after a day or a restart",
			"by", base.Duration(id.Duration(ahead)).Round(time.Second))
	}
}

// wall returns this node's wall clock.
func (x *Expirer) wall() id.Wall { return id.Wall(x.env.Clock.Now().UnixMicro()) }

// propose returns when this node has applied the floors, and the state has no message below them.
func (x *Expirer) propose(ctx context.Context, under fsm.Retention, floors []fsm.Floor) error {
	for some := range slices.Chunk(floors, fsm.MaxFloors) {
		for len(some) > 0 {
			within, cancel := x.timing.Within(ctx, answerWithin)
			answer, err := x.hooks.Propose(within, fsm.Expire{Under: under, Floors: slices.Clone(some)})
			cancel()
			if err != nil || answer.Code != fsm.OK {
				return errLater
			}
			x.machine.View(func(s *fsm.State) { some = slices.DeleteFunc(some, func(f fsm.Floor) bool { return !s.HasBelow(f) }) })
		}
	}
	return nil
}
