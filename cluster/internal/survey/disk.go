package survey

import (
	"context"
	"sync/atomic"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/store"
)

const diskEvery = 250 * time.Millisecond // a flood takes only a small part of the reserve in this time

// Disk measures the space on this node's disk in the background, so that a disk that hangs delays no report.
type Disk struct {
	env     *base.Env
	measure func() store.Space // nil on a node without a disk
	last    atomic.Pointer[store.Space]
}

// NewDisk takes the first measurement. measure may be nil.
func NewDisk(env *base.Env, measure func() store.Space) *Disk {
	d := &Disk{env: env, measure: measure}
	var first store.Space
	if measure != nil {
		first = measure()
	}
	d.last.Store(&first)
	return d
}

// Space returns the last measurement. It does not block.
func (d *Disk) Space() store.Space { return *d.last.Load() }

// Run measures the disk, and logs when it is low or full, until ctx ends.
func (d *Disk) Run(ctx context.Context) {
	var low, full base.Trouble
	for d.measure != nil && ctx.Err() == nil {
		s, now := d.measure(), d.env.Clock.Boot()
		d.last.Store(&s)
		if s.IsLow() && low.Begins(now, false) {
			d.env.Log.Warn("the disk is almost full; make room before only its reserve is left", "free_bytes", s.Free, "reserve_bytes", s.Reserve())
		}
		if s.IsFull() && full.Begins(now, false) {
			d.env.Log.Error("the disk is full except for its reserve; see admin status", "free_bytes", s.Free, "reserve_bytes", s.Reserve())
		}
		if !s.IsFull() && full.Ends() {
			d.env.Log.Info("the disk has more than its reserve again")
		}
		if !s.IsLow() && low.Ends() {
			d.env.Log.Info("the disk has enough room again")
		}
		base.Pause(ctx, diskEvery)
	}
}

// SawFullDisk reports whether any node had a full disk in the last round of measurements.
func (s *Survey) SawFullDisk() bool {
	for _, r := range s.progress.last() {
		if r != nil && r.Disk.IsFull() {
			return true
		}
	}
	return false
}
