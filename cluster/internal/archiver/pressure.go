package archiver

import (
	"context"
	"slices"
	"time"

	"moniker/cluster/internal/base"
)

// These are the intervals at which the voters are polled while backpressure is active.
const (
	busyPollInterval     = 50 * time.Millisecond
	diskFullPollInterval = time.Second
)

// TriggerBackpressureCheck makes MonitorBackpressure poll the voters soon. It does not block.
func (a *Archiver) TriggerBackpressureCheck() { a.highTraffic.Notify() }

// MonitorBackpressure applies backpressure until ctx is done. While fewer than a majority of the voters can archive new
// messages, it repeatedly calls hold(reason), and afterwards it calls hold(nil). The reason is ErrDiskFull, or
// ErrBusy if queues are more than half full. Because all nodes queue the same changes, a node polls the others only
// after it has queued a certain amount itself, or after a call of TriggerBackpressureCheck.
func (a *Archiver) MonitorBackpressure(ctx context.Context, others Others, hold func(reason error)) {
	var busy, full base.WarningLimiter
	defer hold(nil) // release held proposals, so that the stream can complete them
	for {
		select {
		case <-ctx.Done():
			return
		case <-a.highTraffic:
		}
		began := time.Now()
		for reason := others.backpressureReason(ctx); reason != nil && ctx.Err() == nil; reason = others.backpressureReason(ctx) {
			hold(reason)
			if reason == base.ErrDiskFull {
				if full.ShouldWarn(a.env.Clock.Boot(), false) {
					a.env.Log.Error("new messages are refused, because too many disks are full; see admin status")
				}
				base.Sleep(ctx, diskFullPollInterval)
				continue
			}
			if time.Since(began) > pageTimeout && busy.ShouldWarn(a.env.Clock.Boot(), false) {
				a.env.Log.Warn("new messages are held back, because the archives of a majority do not keep up; see admin status")
			}
			base.Sleep(ctx, busyPollInterval)
		}
		if ctx.Err() != nil {
			return
		}
		hold(nil)
		if busy.ShouldLogRecovery() {
			a.env.Log.Info("the archives keep up again")
		}
		if full.ShouldLogRecovery() {
			a.env.Log.Info("new messages are accepted again")
		}
	}
}

// backpressureReason polls the voters, and returns the reason to hold back new messages, or nil.
//
// If no responding voter has a full disk or a lagging archive, there is no backpressure. Otherwise messages are held
// back unless a majority of all voters responds and is healthy.
func (o Others) backpressureReason(ctx context.Context) error {
	ctx, cancel := o.Timing.WithTimeout(ctx, base.RPCTimeout)
	defer cancel()
	voters := o.View.Voters()
	var full, lagging, healthy int
	for _, r := range o.Peers.Reports(ctx, slices.DeleteFunc(slices.Clone(voters), o.View.IsRemoved)) {
		switch {
		case r == nil:
		case r.Disk.IsFull():
			full++
		case r.Archive.Queued > 50:
			lagging++
		default:
			healthy++
		}
	}
	switch {
	case full > 0 && healthy+lagging <= len(voters)/2:
		return base.ErrDiskFull
	case lagging > 0 && healthy <= len(voters)/2:
		return base.ErrBusy
	}
	return nil
}
