// Package scrub removes erased text from this node's files within the time set by erase.within.
//
// The state machine records the last log entry that erased text. A scrub round removes the text erased by all entries
// up to that entry. A round starts when the oldest erased text has waited for a little over half of erase.within, so
// that several deletions share one round. The progress and the start of the wait are persisted, so a restart does not
// delay scrubbing.
//
// Raft's files and the archive are scrubbed in separate rounds, because the archive may have to wait for other nodes.
//
// Scrubbing is tested in whole clusters. test/sim/scrub_test.go covers the schedule, restarts and failed rounds, and
// test/e2e/scrub_test.go searches the files of real nodes for erased text.
package scrub

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/replica"
	"moniker/cluster/store"
	"moniker/fsm/id"
	"moniker/fsm/wire"
)

const (
	maxPollInterval = time.Second
	pauseDivisor    = 16 // a pause within a round lasts at most erase.within/pauseDivisor
	maxRetryDelay   = 10 * time.Minute
)

// Hooks holds the callbacks through which a Scrubber uses the rest of the node.
type Hooks struct {
	TakeSnapshot func(ctx context.Context, minInterval time.Duration) error // see replica.SnapshotPacer.Take
	Renew        func()                                                     // causes a new log entry to be appended soon
	ScrubArchive func(context.Context) error                                // scrubs the text of all applied erasures from the archive
	Write        func(what string, write func() error) error                // store.Store.Write, which halts the node on error
}

// Scrubber schedules and runs the scrub rounds of a node.
type Scrubber struct {
	env     *base.Env
	machine *replica.Machine
	store   store.Store
	hooks   Hooks
	booted  time.Time // wall clock time at boot; the current time is this plus the boot clock, so that setting the wall clock does not shift scrub rounds
	targets [2]scrubTarget
}

// scrubTarget is a group of files that are scrubbed together, either raft's files or the archive.
type scrubTarget struct {
	name     string
	key      string // stable store key of the saved progress
	round    func(ctx context.Context, goal id.Index) error
	progress atomic.Pointer[progress]
}

// progress records how far a target has been scrubbed. Times are Unix milliseconds.
type progress struct {
	done  id.Index // text erased up to this index is gone from the files
	since int64    // when this node first noticed an erasure that has not been scrubbed; zero if there is none
	goal  id.Index // index that the running round scrubs up to; zero if no round is running
	began int64    // start time of the running round
}

func (p *progress) serialize(x *wire.Coder) {
	wire.Uint(x, &p.done)
	wire.Int(x, &p.since)
	wire.Uint(x, &p.goal)
	wire.Int(x, &p.began)
}

// scheduleRound returns p updated for the current time. It starts a scrub round once erased text has been waiting for
// the given delay. It also starts a round if p.since lies in the future, because the clock is then unreliable and the
// real waiting time is unknown.
func (p progress) scheduleRound(erased id.Index, now int64, delay time.Duration) progress {
	switch waited := now - p.since; {
	case erased <= p.done || p.goal != 0:
	case p.since == 0:
		p.since = now
	case waited >= delay.Milliseconds() || waited < 0:
		p.goal, p.began = erased, now
	}
	return p
}

// finishRound returns the progress after the running round completes. Text erased during the round counts as waiting
// since the round started.
func (p progress) finishRound(erased id.Index) progress {
	if erased > p.goal {
		return progress{done: p.goal, since: p.began}
	}
	return progress{done: p.goal}
}

// New returns a Scrubber that resumes from the progress saved in the store.
func New(env *base.Env, m *replica.Machine, disk store.Store, hooks Hooks) (*Scrubber, error) {
	s := &Scrubber{env: env, machine: m, store: disk, hooks: hooks, booted: env.Clock.Now().Add(-env.Clock.Boot())}
	s.targets = [2]scrubTarget{
		{name: "raft.db and the snapshots", key: "moniker.scrubbed.log", round: s.scrubLog},
		{name: "the archive", key: "moniker.scrubbed.archive", round: func(ctx context.Context, _ id.Index) error { return hooks.ScrubArchive(ctx) }},
	}
	for i := range s.targets {
		b, err := disk.Stable.Get([]byte(s.targets[i].key))
		if err != nil && !store.IsMissingKey(err) {
			return nil, fmt.Errorf("read the store: %w", err)
		}
		p, d := new(progress), wire.NewDecoder(b)
		p.serialize(d.Coder())
		if d.Err() != nil { // no saved progress; at worst a round is repeated
			p = new(progress)
		}
		s.targets[i].progress.Store(p)
	}
	return s, nil
}

func (s *Scrubber) now() int64 { return s.booted.Add(s.env.Clock.Boot()).UnixMilli() }

// Report returns the time since which this node's files may have contained erased text, and whether scrubbing is
// overdue. It does not block.
func (s *Scrubber) Report() (r peer.Unscrubbed) {
	sum, now := s.machine.Summary(), s.now()
	for i := range s.targets {
		p := s.targets[i].progress.Load().scheduleRound(sum.LastErasureIndex, now, sum.EraseWithin)
		if p.since != 0 && (r.Since == 0 || p.since < r.Since) {
			r.Since = p.since
		}
	}
	r.Overdue = r.Since != 0 && sum.EraseWithin != 0 && now-r.Since > sum.EraseWithin.Milliseconds()
	return r
}

// Run runs scrub rounds until ctx is done. It first waits until the node has caught up, because an outdated state
// does not include all erasures.
func (s *Scrubber) Run(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-s.env.Ready.Done():
		base.ParallelMap([]*scrubTarget{&s.targets[0], &s.targets[1]}, func(p *scrubTarget) error { return s.runRounds(ctx, p) })
	}
}

// runRounds runs the scrub rounds of target until ctx is done or the store fails.
func (s *Scrubber) runRounds(ctx context.Context, target *scrubTarget) error {
	var warning base.WarningLimiter
	fraction := 0.5 + rand.Float64()/8 // jitter, so that the nodes do not all start at the same time
	for ctx.Err() == nil {
		sum, pause := s.machine.Summary(), maxPollInterval
		if sum.EraseWithin != 0 {
			pause = min(pause, sum.EraseWithin/pauseDivisor)
		}
		p := target.progress.Load().scheduleRound(sum.LastErasureIndex, s.now(), time.Duration(fraction*float64(sum.EraseWithin)))
		if err := s.saveProgress(target, p); err != nil {
			return err
		}
		if p.goal != 0 {
			switch err := target.round(ctx, p.goal); {
			case err == nil:
				if err := s.saveProgress(target, p.finishRound(s.machine.Summary().LastErasureIndex)); err != nil {
					return err
				}
				if warning.ShouldLogRecovery() {
					s.env.Log.Info("erased text was removed from " + target.name)
				}
			case ctx.Err() == nil && !s.env.IsStopping():
				if warning.ShouldWarn(s.env.Clock.Boot(), false) {
					s.env.Log.Warn("erased text could not be removed from "+target.name+", so this node tries again", "why", err)
				}
				pause = min(maxRetryDelay, sum.EraseWithin/pauseDivisor)
			}
		}
		base.Sleep(ctx, pause)
	}
	return ctx.Err()
}

// saveProgress persists the progress of target if it has changed.
func (s *Scrubber) saveProgress(target *scrubTarget, p progress) error {
	if p == *target.progress.Load() {
		return nil
	}
	var e wire.Encoder
	p.serialize(e.Coder())
	err := s.hooks.Write("save the progress of scrubbing", func() error { return s.store.Stable.Set([]byte(target.key), e.Bytes()) })
	if err == nil {
		target.progress.Store(&p)
	}
	return err
}

// scrubLog removes from raft's files the text that was erased up to the log index goal. It takes snapshots until raft
// has deleted all entries up to goal and all older snapshots, and then rewrites raft.db. Two new snapshots are
// needed, because the store keeps the two newest. The entries between those snapshots remain available to followers.
func (s *Scrubber) scrubLog(ctx context.Context, goal id.Index) error {
	if s.machine.Summary().Applied <= goal { // raft never deletes its last entry
		s.hooks.Renew()
		if err := s.machine.AwaitIndex(ctx, goal+1); err != nil {
			return err
		}
	}
	for taken := 0; ; taken++ {
		switch has, err := s.hasDataThroughIndex(goal); {
		case err != nil:
			return err
		case !has:
			return s.store.Rewrite(ctx)
		case taken == 2:
			return errors.New("raft has kept old entries after two snapshots")
		}
		if err := s.hooks.TakeSnapshot(ctx, s.machine.Summary().EraseWithin/pauseDivisor); err != nil {
			return err
		}
	}
}

// hasDataThroughIndex reports whether the store still has a log entry at or before goal, or a snapshot older than
// goal.
func (s *Scrubber) hasDataThroughIndex(goal id.Index) (bool, error) {
	first, err := s.store.Log.FirstIndex()
	kept, e := s.store.Snapshots.List()
	has := first != 0 && first <= uint64(goal)
	for _, snapshot := range kept {
		has = has || snapshot.Index < uint64(goal)
	}
	return has, errors.Join(err, e)
}
