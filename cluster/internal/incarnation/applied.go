package incarnation

import (
	"moniker/cluster/internal/base"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/stream"
	"moniker/fsm/turn"
)

// Applied completes the callers and updates the seats after an entry. The goroutine that applies
// entries calls it. It does not block.
func (k *Keeper) Applied(out fsm.Outcome) {
	inc := k.stream.Incarnation()
	for _, a := range out.Answers {
		if inc != 0 && a.From == inc && a.Number != 0 {
			if first, ok := k.stream.Applied(a); ok {
				k.confirm(first)
				if k.hooks.Committed != nil {
					k.hooks.Committed(k.env.Clock.Boot() - first)
				}
			}
		}
	}
	for _, e := range out.Events {
		switch e.Kind {
		case turn.LeaderStarted:
			k.stream.Rewind()
			k.wake.Poke()
		case turn.NodeUp, turn.NodeDown:
			k.wake.Poke()
			if e.Kind == turn.NodeDown && e.Session.Incarnation == inc && inc != 0 {
				if e.Why != turn.NodeExited {
					k.lost.Add(1)
				}
				k.ended(inc, base.ErrUnsent)
			}
		case turn.Detached:
			if e.Session.Incarnation == inc {
				k.seats.sessionEnded(e.Session, e.Why)
			}
		case turn.Renamed:
			if e.Why == turn.Moved && e.Session.Incarnation == inc {
				k.seats.sessionMoved(e.Session)
			}
		}
	}
	for _, session := range out.Overtaken {
		if session.Incarnation == inc {
			k.seats.overtaken(session)
		}
	}
	k.recordRenewals()
}

// Restored is Applied for a snapshot that has replaced the state.
func (k *Keeper) Restored() {
	inc := k.stream.Incarnation()
	if inc == 0 {
		return
	}
	var last uint64
	var live bool
	k.machine.View(func(s *fsm.State) { last, live = s.Streams().Last(inc) })
	k.stream.Restored(last, func(number uint64) (a stream.Answer, ok bool) {
		k.machine.View(func(s *fsm.State) { a, ok = s.Streams().Answer(inc, number) })
		return a, ok
	})
	if live {
		k.seats.syncAll(inc)
	} else {
		k.lost.Add(1)
		k.env.Log.Warn("this node's incarnation has ended, as the restored snapshot shows")
		k.ended(inc, base.ErrUnknown) // the state forgets a stream's answers when the stream ends
	}
	k.wake.Poke()
}

// began opens the stream of this node's new incarnation and attaches its sessions again.
//
// The stream opens inside the View that shows the incarnation live, so the end of the
// incarnation is applied later. Only the goroutine that applies the end closes the stream,
// after it has completed all callers whose commands were applied before.
func (k *Keeper) began(inc id.Incarnation) {
	live, ready := false, false
	k.machine.View(func(s *fsm.State) {
		live = s.Lease().Live(inc)
		if live {
			ready = k.openStream(s, inc)
		}
	})
	if !live {
		return
	}
	k.machine.WakeWaiters() // wakes callers that wait for an incarnation
	k.changed.Poke()
	k.env.Log.Info("serving", "incarnation", inc)
	k.hooks.Began()
	k.seats.reattachAll(inc)
	if ready {
		k.env.Ready.Set()
	}
}

// ended is called when the state has ended this node's incarnation. sent is the error for commands
// that a leader may have received.
func (k *Keeper) ended(inc id.Incarnation, sent error) {
	k.stream.Close(inc, sent)
	k.seats.incarnationEnded(inc)
	k.wake.Poke()
	k.changed.Poke()
}
