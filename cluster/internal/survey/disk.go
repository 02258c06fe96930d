package survey

import (
	"context"
	"sync/atomic"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/store"
)

const (
	diskCheckInterval     = 250 * time.Millisecond // short enough that a message flood uses only a small part of the reserve between checks
	idleDiskCheckInterval = time.Second            // applies while the log does not grow
)

// DiskMonitor measures this node's free disk space in the background, so that a hung disk does not delay reports.
type DiskMonitor struct {
	env     *base.Env
	measure func() store.Space // nil on a node without a disk
	last    atomic.Pointer[store.Space]
}

// NewDiskMonitor returns a DiskMonitor that has taken its first measurement. measure may be nil.
func NewDiskMonitor(env *base.Env, measure func() store.Space) *DiskMonitor {
	d := &DiskMonitor{env: env, measure: measure}
	var first store.Space
	if measure != nil {
		first = measure()
	}
	d.last.Store(&first)
	return d
}

// Space returns the last measurement. It does not block.
func (d *DiskMonitor) Space() store.Space { return *d.last.Load() }

// Run measures the disk, and logs when it is low or full, until ctx ends. applied returns a channel that is closed
// when the next log entry is applied.
func (d *DiskMonitor) Run(ctx context.Context, applied func() <-chan struct{}) {
	idle := time.NewTicker(idleDiskCheckInterval)
	defer idle.Stop()
	var low, full base.WarningLimiter
	for d.measure != nil && ctx.Err() == nil {
		nextEntry := applied()
		s, now := d.measure(), d.env.Clock.Boot()
		d.last.Store(&s)
		if s.IsLow() && low.ShouldWarn(now, false) {
			d.env.Log.Warn("the disk is almost full; free some space before only its reserve is left", "free_bytes", s.Free, "reserve_bytes", s.Reserve())
		}
		if s.IsFull() && full.ShouldWarn(now, false) {
			d.env.Log.Error("the disk is full except for its reserve; see admin status", "free_bytes", s.Free, "reserve_bytes", s.Reserve())
		}
		if !s.IsFull() && full.ShouldLogRecovery() {
			d.env.Log.Info("the disk has more than its reserve again")
		}
		if !s.IsLow() && low.ShouldLogRecovery() {
			d.env.Log.Info("the disk has enough room again")
		}
		measured := time.Now()
		select {
		case <-ctx.Done():
		case <-idle.C:
		case <-nextEntry:
		}
		base.Sleep(ctx, diskCheckInterval-time.Since(measured))
	}
}

// SawFullDisk reports whether any node had a full disk in the last round of measurements.
func (s *Survey) SawFullDisk() bool {
	for _, r := range s.progress.lastReports() {
		if r != nil && r.Disk.IsFull() {
			return true
		}
	}
	return false
}
