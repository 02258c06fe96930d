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
	answerWithin = 10 * time.Second       // for a read or a proposal
	purgePoll    = 250 * time.Millisecond // while erased rows still count
)

// Archive is this node's archive. See archiver.Archiver.
type Archive interface {
	Select(context.Context, archival.Query) (archival.Page, error)
	Places(context.Context) ([]archival.Usage, error)
}

// Hooks are what an Expirer needs of other parts.
type Hooks struct {
	Read    func(context.Context) error
	Propose func(context.Context, fsm.Command) (fsm.Answer, error)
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
}

// New returns an Expirer.
func New(env *base.Env, v *view.View, m *replica.Machine, t *timing.Timing, peers *peer.Peers, a Archive, h Hooks) *Expirer {
	return &Expirer{env, v, m, t, peers, a, h, base.NewSignal()}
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

// look applies the ages and then the size, if that is up to this node.
func (x *Expirer) look(ctx context.Context) error {
	if !x.acts(ctx) {
		return nil
	}
	within, cancel := x.timing.Within(ctx, answerWithin)
	defer cancel()
	if !x.view.Leads() && x.hooks.Read(within) != nil {
		return errLater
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
		if now, known := x.now(ctx); known {
			floors, err := byAge(ctx, x.archive, now, rules.Age, rooms)
			if err = errors.Join(err, x.propose(ctx, rules, floors)); err != nil {
				return err
			}
		}
	}
	if rules.Bytes == 0 {
		return nil
	}
	floors, err := bySize(ctx, x.archive, rules.Bytes)
	if len(floors) > 0 {
		x.env.Log.Info("the archive has reached retention.bytes, and its largest places lose their oldest messages", "places", len(floors))
	}
	return errors.Join(err, x.propose(ctx, rules, floors))
}

// acts reports whether retention is up to this node.
func (x *Expirer) acts(ctx context.Context) bool {
	ctx, cancel := x.timing.Within(ctx, base.AskTimeout)
	defer cancel()
	sound := func(r *peer.Report) bool { return r != nil && r.Archive.Complete() && r.Archive.Trouble == "" }
	leader, self, known := x.view.Leader()
	if !known || !sound(new(x.peers.Hooks.Own())) {
		return false
	}
	if self {
		return true
	}
	if r, err := x.peers.Report(ctx, leader); err != nil || sound(&r) {
		return false
	}
	before := slices.DeleteFunc(x.view.Nodes(), func(n id.Node) bool { return n >= x.env.Self })
	return !slices.ContainsFunc(x.peers.Reports(ctx, before), sound)
}

// now asks all nodes for their clocks, and returns the present.
func (x *Expirer) now(ctx context.Context) (now id.Wall, known bool) {
	ctx, cancel := x.timing.Within(ctx, base.AskTimeout)
	defer cancel()
	var clocks []id.Wall
	for _, r := range x.peers.Reports(ctx, x.view.Nodes()) {
		if r != nil {
			clocks = append(clocks, id.Wall(r.Wall*int64(id.Millisecond)))
		}
	}
	x.machine.View(func(s *fsm.State) { now = s.Clock() })
	return present(clocks, len(x.view.Voters()), now)
}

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
