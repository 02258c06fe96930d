package archiver

import "context"

// Throttle calls hold(true) while new messages must not pass, and then hold(false), until ctx ends.
//
// Deprecated: WatchPressure also gives the reason.
func (a *Archiver) Throttle(ctx context.Context, others Others, hold func(bool)) {
	a.WatchPressure(ctx, others, func(reason error) { hold(reason != nil) })
}
