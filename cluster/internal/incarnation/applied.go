package incarnation

import (
	"moniker/cluster/internal/base"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/stream"
	"moniker/fsm/turn"
)

// OnApplied delivers an applied entry's answers to the waiting callers and updates the seats. It runs on the
// goroutine that applies entries and does not block.
func (r *Renewer) OnApplied(out fsm.Outcome) {
	inc := r.stream.Incarnation()
	for _, a := range out.Answers {
		if inc != 0 && a.From == inc && a.Number != 0 {
			if firstSent, ok := r.stream.OnApplied(a); ok {
				r.confirmLease(firstSent)
				if r.hooks.Committed != nil {
					r.hooks.Committed(r.env.Clock.Boot() - firstSent)
				}
			}
		}
	}
	for _, e := range out.Events {
		switch e.Kind {
		case turn.LeaderStarted:
			r.stream.Rewind()
			r.resendUnappliedRenewal()
			r.wake.Notify()
		case turn.NodeUp, turn.NodeDown:
			r.wake.Notify()
			if e.Kind == turn.NodeDown && e.Session.Incarnation == inc && inc != 0 {
				if e.Cause != turn.NodeExited {
					r.incarnationsLost.Add(1)
				}
				r.onIncarnationEnded(inc, base.ErrUnsent)
			}
		case turn.SettingSet: // the TTL may have changed
			r.wake.Notify()
			r.changed.Notify()
		case turn.Detached:
			if e.Session.Incarnation == inc {
				r.seats.onSessionEnded(e.Session, e.Cause)
			}
		case turn.Renamed:
			if e.Cause == turn.Moved && e.Session.Incarnation == inc {
				r.seats.onForcedRename(e.Session)
			}
		}
	}
	for _, session := range out.Overtaken {
		if session.Incarnation == inc {
			r.seats.onReadInOtherSession(session)
		}
	}
	r.recordAppliedRenewals()
}

// OnRestored completes pending commands and updates the seats after a snapshot has replaced the state.
func (r *Renewer) OnRestored() {
	inc := r.stream.Incarnation()
	if inc == 0 {
		return
	}
	var last uint64
	var live bool
	r.machine.View(func(s *fsm.State) { last, live = s.Streams().Last(inc) })
	r.stream.OnRestored(last, func(number uint64) (a stream.Answer, ok bool) {
		r.machine.View(func(s *fsm.State) { a, ok = s.Streams().Answer(inc, number) })
		return a, ok
	})
	if live {
		r.seats.syncAllFromState(inc)
	} else {
		r.incarnationsLost.Add(1)
		r.env.Log.Warn("this node's incarnation has ended, as the restored snapshot shows")
		r.onIncarnationEnded(inc, base.ErrUnknown) // the state forgets a stream's answers when the stream ends
	}
	r.wake.Notify()
	r.changed.Notify()
}

// onIncarnationLive opens the stream of this node's new incarnation and reattaches the seats.
//
// The stream is opened while holding the state's read lock and seeing the incarnation as live, so the entry that ends
// the incarnation cannot be applied first. Only the goroutine that applies that entry closes the stream. By then,
// that goroutine has delivered the answers to all earlier commands.
func (r *Renewer) onIncarnationLive(inc id.Incarnation) {
	live := false
	r.machine.View(func(s *fsm.State) {
		live = s.Lease().Live(inc)
		if live {
			r.stream.Open(inc)
		}
	})
	if !live {
		return
	}
	r.machine.WakeWaiters() // wakes callers that wait for an incarnation
	r.changed.Notify()
	r.env.Log.Info("serving", "incarnation", inc)
	r.hooks.IncarnationLive()
	r.seats.reattachAll(inc)
	r.env.Ready.Set()
}

// onIncarnationEnded closes the stream and detaches the seats after the state machine has ended this node's
// incarnation. Commands that a leader may have received fail with sentErr.
func (r *Renewer) onIncarnationEnded(inc id.Incarnation, sentErr error) {
	r.stream.Close(inc, sentErr)
	r.seats.onIncarnationEnded(inc)
	r.wake.Notify()
	r.changed.Notify()
}
