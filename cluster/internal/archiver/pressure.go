package archiver

import (
	"context"
	"slices"
	"time"

	"moniker/cluster/internal/base"
)

// The times between two questions to the voters.
const (
	askWhileBusy = 50 * time.Millisecond
	askWhileFull = time.Second
)

// CheckPressure makes Throttle ask the voters soon. It does not block.
func (a *Archiver) CheckPressure() { a.busy.Poke() }

// Throttle calls hold again and again while no majority of the voters can archive new messages, and then hold(nil),
// until ctx ends. The reason is ErrDiskFull, or ErrBusy for queues that are over half full. All nodes queue the same
// changes. So a node asks the others only when a part of its own queue has been filled again, and after CheckPressure.
func (a *Archiver) Throttle(ctx context.Context, others Others, hold func(reason error)) {
	var busy, full base.Trouble
	defer hold(nil) // the stream completes the callers
	for {
		select {
		case <-ctx.Done():
			return
		case <-a.busy:
		}
		began := time.Now()
		for reason := others.pressure(ctx); reason != nil && ctx.Err() == nil; reason = others.pressure(ctx) {
			hold(reason)
			if reason == base.ErrDiskFull {
				if full.Begins(a.env.Clock.Boot(), false) {
					a.env.Log.Error("new messages are refused, because too many disks are full; see admin status")
				}
				base.Pause(ctx, askWhileFull)
				continue
			}
			if time.Since(began) > pageTime && busy.Begins(a.env.Clock.Boot(), false) {
				a.env.Log.Warn("new messages are held back, because the archives of a majority do not keep up; see admin status")
			}
			base.Pause(ctx, askWhileBusy)
		}
		if ctx.Err() != nil {
			return
		}
		hold(nil)
		if busy.Ends() {
			a.env.Log.Info("the archives keep up again")
		}
		if full.Ends() {
			a.env.Log.Info("new messages are accepted again")
		}
	}
}

// pressure asks the voters, and returns why new messages may not pass, or nil.
//
// Voters that do not answer count as full, unless none that answers is. So a full disk or a slow archive stops
// nothing while a majority is well, and does when the rest is down.
func (o Others) pressure(ctx context.Context) error {
	ctx, cancel := o.Timing.Within(ctx, base.AskTimeout)
	defer cancel()
	voters := o.View.Voters()
	var full, behind, well int
	for _, r := range o.Peers.Reports(ctx, slices.DeleteFunc(slices.Clone(voters), o.View.IsRemoved)) {
		switch {
		case r == nil:
		case r.Disk.IsFull():
			full++
		case r.Archive.Queued > 50:
			behind++
		default:
			well++
		}
	}
	switch {
	case full > 0 && well+behind <= len(voters)/2:
		return base.ErrDiskFull
	case behind > 0 && well <= len(voters)/2:
		return base.ErrBusy
	}
	return nil
}
