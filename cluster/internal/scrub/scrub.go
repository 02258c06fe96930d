// Package scrub removes erased text from the files of this node within the setting erase.within.
//
// The state says which entry has last erased text. A round removes the text of all entries up to that
// one. It begins when the oldest such text has waited for a little over half of erase.within, so deletions
// share a round. The store has how far the rounds have come and since when text waits, so a restart delays
// nothing.
//
// Raft's files and the archive have rounds of their own, because the archive may have to wait for other nodes.
package scrub

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/replica"
	"moniker/cluster/store"
	"moniker/fsm/id"
	"moniker/fsm/wire"
)

const (
	lookEvery = time.Second // at most
	steps     = 16          // a pause within a round takes this part of erase.within at most
	maxRetry  = 10 * time.Minute
)

// Hooks are what a Scrubber needs of other parts.
type Hooks struct {
	Snapshot func(ctx context.Context, apart time.Duration) error // see replica.Pacer.Take
	Renew    func()                                               // makes the log grow by an entry soon
	Archive  func(context.Context) error                          // scrubs the archive of all that is applied
	Write    func(what string, write func() error) error          // store.Store.Write, whose error ends the node
}

// Scrubber runs the rounds of a node.
type Scrubber struct {
	env     *base.Env
	machine *replica.Machine
	store   store.Store
	hooks   Hooks
	booted  time.Time // the wall clock at zero of the boot clock, so that a clock that is set moves no round
	parts   [2]part
}

// part is files that have their own rounds.
type part struct {
	name     string
	key      string // where the store has progress
	round    func(ctx context.Context, goal id.Index) error
	progress atomic.Pointer[progress]
}

// progress says how far a part is scrubbed. Times are milliseconds of Unix time.
type progress struct {
	done  id.Index // the files have no text that was erased up to this entry
	since int64    // when this node first had text that was erased later; zero if it has none
	goal  id.Index // of the round that has begun; zero if there is none
	began int64    // that round
}

func (p *progress) code(x *wire.Coder) {
	wire.Uint(x, &p.done)
	wire.Int(x, &p.since)
	wire.Uint(x, &p.goal)
	wire.Int(x, &p.began)
}

// planned returns the progress at a time. A round begins when text has waited for delay, or since a time in
// the future, because the clock is of no use then.
func (p progress) planned(erased id.Index, now int64, delay time.Duration) progress {
	switch waited := now - p.since; {
	case erased <= p.done || p.goal != 0:
	case p.since == 0:
		p.since = now
	case waited >= delay.Milliseconds() || waited < 0:
		p.goal, p.began = erased, now
	}
	return p
}

// finished returns the progress after its round. Text that was erased meanwhile waits since the round began.
func (p progress) finished(erased id.Index) progress {
	if erased > p.goal {
		return progress{done: p.goal, since: p.began}
	}
	return progress{done: p.goal}
}

// New reads what the store has from earlier processes.
func New(env *base.Env, m *replica.Machine, disk store.Store, hooks Hooks) (*Scrubber, error) {
	s := &Scrubber{env: env, machine: m, store: disk, hooks: hooks, booted: env.Clock.Now().Add(-env.Clock.Boot())}
	s.parts = [2]part{
		{name: "raft.db and the snapshots", key: "moniker.scrubbed.log", round: s.scrubLog},
		{name: "the archive", key: "moniker.scrubbed.archive", round: func(ctx context.Context, _ id.Index) error { return hooks.Archive(ctx) }},
	}
	for i := range s.parts {
		b, err := disk.Stable.Get([]byte(s.parts[i].key))
		if err != nil && err.Error() != raftboltdb.ErrKeyNotFound.Error() { // raft's in-memory store has no sentinel for it
			return nil, fmt.Errorf("read the store: %w", err)
		}
		p, d := new(progress), wire.NewDecoder(b)
		p.code(d.Coder())
		if d.Err() != nil { // there is none; at worst a round is repeated
			p = new(progress)
		}
		s.parts[i].progress.Store(p)
	}
	return s, nil
}

func (s *Scrubber) now() int64 { return s.booted.Add(s.env.Clock.Boot()).UnixMilli() }

// Report returns whether this node's files may have erased text. It does not block.
func (s *Scrubber) Report() (r peer.Unscrubbed) {
	sum, now := s.machine.Summary(), s.now()
	for i := range s.parts {
		p := s.parts[i].progress.Load().planned(sum.Erased, now, sum.EraseWithin)
		if p.since != 0 && (r.Since == 0 || p.since < r.Since) {
			r.Since = p.since
		}
	}
	r.Overdue = r.Since != 0 && sum.EraseWithin != 0 && now-r.Since > sum.EraseWithin.Milliseconds()
	return r
}

// Run runs rounds until ctx ends. It waits until the node has caught up, because an older state does not
// know of all that was erased.
func (s *Scrubber) Run(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-s.env.Ready.Done():
		base.Each([]*part{&s.parts[0], &s.parts[1]}, func(p *part) error { return s.keep(ctx, p) })
	}
}

// keep runs the rounds of a part until ctx ends or the store fails.
func (s *Scrubber) keep(ctx context.Context, of *part) error {
	var trouble base.Trouble
	share := 0.5 + rand.Float64()/8 // so that the nodes do not all begin at the same time
	for ctx.Err() == nil {
		sum, pause := s.machine.Summary(), lookEvery
		if sum.EraseWithin != 0 {
			pause = min(pause, sum.EraseWithin/steps)
		}
		p := of.progress.Load().planned(sum.Erased, s.now(), time.Duration(share*float64(sum.EraseWithin)))
		if err := s.save(of, p); err != nil {
			return err
		}
		if p.goal != 0 {
			switch err := of.round(ctx, p.goal); {
			case err == nil:
				if err := s.save(of, p.finished(s.machine.Summary().Erased)); err != nil {
					return err
				}
				if trouble.Ends() {
					s.env.Log.Info("erased text has left " + of.name)
				}
			case ctx.Err() == nil && !s.env.IsEnding():
				if trouble.Begins(s.env.Clock.Boot(), false) {
					s.env.Log.Warn("erased text could not be removed from "+of.name+", so this node tries again", "why", err)
				}
				pause = min(maxRetry, sum.EraseWithin/steps)
			}
		}
		base.Pause(ctx, pause)
	}
	return ctx.Err()
}

// save writes the progress of a part, if it has changed.
func (s *Scrubber) save(of *part, p progress) error {
	if p == *of.progress.Load() {
		return nil
	}
	var e wire.Encoder
	p.code(e.Coder())
	err := s.hooks.Write("save how far it has scrubbed", func() error { return s.store.Stable.Set([]byte(of.key), e.Bytes()) })
	if err == nil {
		of.progress.Store(&p)
	}
	return err
}

// scrubLog takes snapshots until raft has deleted the entries up to goal and the snapshots before it, and
// then rewrites the log's file. That takes two snapshots, and the entries between them stay for followers.
func (s *Scrubber) scrubLog(ctx context.Context, goal id.Index) error {
	if s.machine.Summary().Applied <= goal { // raft never deletes its last entry
		s.hooks.Renew()
		if err := s.machine.AwaitIndex(ctx, goal+1); err != nil {
			return err
		}
	}
	for taken := 0; ; taken++ {
		switch has, err := s.hasUpTo(goal); {
		case err != nil:
			return err
		case !has:
			return s.store.Rewrite(ctx)
		case taken == 2:
			return errors.New("raft has kept old entries after two snapshots")
		}
		if err := s.hooks.Snapshot(ctx, s.machine.Summary().EraseWithin/steps); err != nil {
			return err
		}
	}
}

// hasUpTo reports whether the store has an entry up to goal, or a snapshot before it.
func (s *Scrubber) hasUpTo(goal id.Index) (bool, error) {
	first, err := s.store.Log.FirstIndex()
	kept, e := s.store.Snapshots.List()
	has := first != 0 && first <= uint64(goal)
	for _, snapshot := range kept {
		has = has || snapshot.Index < uint64(goal)
	}
	return has, errors.Join(err, e)
}
