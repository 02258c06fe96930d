package archiver

import "context"

// Throttle calls hold(true) when new messages must be held back, and hold(false) when they may resume. It runs until
// ctx is done.
//
// Deprecated: Use WatchPressure, which also reports the reason.
func (a *Archiver) Throttle(ctx context.Context, others Others, hold func(bool)) {
	a.WatchPressure(ctx, others, func(reason error) { hold(reason != nil) })
}
