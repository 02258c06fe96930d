package archiver

import (
	"context"
	"slices"
	"time"

	"moniker/cluster/internal/base"
)

const pressureEvery = 50 * time.Millisecond // between two questions while posts are held

// Throttle calls hold(true) while the queues of a majority of the voters are over half full, and then
// hold(false), until ctx ends. All nodes queue the same changes. So a node asks the others only when a part
// of its own queue has been filled again.
//
// Voters that do not answer count as full, unless none that answers is. So a slow archive holds nothing back
// while a majority keeps up, and does when the rest is down.
func (a *Archiver) Throttle(ctx context.Context, others Others, hold func(bool)) {
	var logged base.Trouble
	for {
		select {
		case <-ctx.Done():
			hold(false) // the stream completes the callers
			return
		case <-a.busy:
		}
		began := time.Now()
		for a.isBehind(ctx, others) && ctx.Err() == nil {
			hold(true)
			if time.Since(began) > pageTime && logged.Begins(a.env.Clock.Boot(), false) {
				a.env.Log.Warn("new messages are held back, because the archives of a majority do not keep up; see admin status")
			}
			base.Pause(ctx, pressureEvery)
		}
		hold(false)
		if logged.Ends() {
			a.env.Log.Info("the archives keep up again")
		}
	}
}

func (a *Archiver) isBehind(ctx context.Context, others Others) bool {
	voters := others.View.Voters()
	full := 0
	free := 0
	for _, r := range append(others.ask(ctx, a.env.Self), report{a.env.Self, a.Report()}) {
		switch {
		case !r.Kept || !slices.Contains(voters, r.node):
		case r.Queued > 50:
			full++
		default:
			free++
		}
	}
	return full > 0 && free <= len(voters)/2
}
