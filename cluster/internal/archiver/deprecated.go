package archiver

import "context"

// Throttle calls hold(true) when new messages must be held back, and hold(false) when they may resume. It runs until
// ctx is done.
//
// Deprecated: Use MonitorBackpressure, which also reports the reason.
func (a *Archiver) Throttle(ctx context.Context, others Others, hold func(bool)) {
	a.MonitorBackpressure(ctx, others, func(reason error) { hold(reason != nil) })
}
