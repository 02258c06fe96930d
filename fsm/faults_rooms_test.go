package fsm

import (
	"slices"

	"moniker/fsm/ban"
	"moniker/fsm/room"
	"moniker/fsm/turn"
)

// mutateSilently changes the state and discards the resulting events.
func (r *faultyReplica) mutateSilently(f func(tn *turn.Turn)) {
	tn := &turn.Turn{Index: r.index, Now: r.s.meta.now}
	f(tn)
}

// admitBannedUsers is a fault that ignores bans at login.
func admitBannedUsers(r *faultyReplica, e Entry) Outcome {
	for _, p := range e.Proposals {
		if c, ok := p.Command.(Attach); ok {
			if b, found := r.s.ApplicableBan("", ban.Out, c.Identity); found {
				r.mutateSilently(func(tn *turn.Turn) { r.s.bans.End(tn, b, turn.ByOperator, "", "") })
			}
		}
	}
	return r.applyCorrectly(e)
}

// admitUninvitedUsers is a fault that treats private rooms as public.
func admitUninvitedUsers(r *faultyReplica, e Entry) Outcome {
	for _, p := range e.Proposals {
		c, ok := p.Command.(Join)
		if row, _ := r.s.rooms.Room(c.Room); ok && row.Private {
			r.mutateSilently(func(tn *turn.Turn) { r.s.rooms.SetPrivate(tn, c.Room, false, room.Actor{}) })
		}
	}
	return r.applyCorrectly(e)
}

// ignoreSlowMode is a fault that disables a room's slow mode before each post.
func ignoreSlowMode(r *faultyReplica, e Entry) Outcome {
	for _, p := range e.Proposals {
		if c, ok := p.Command.(Post); ok {
			if row, _ := r.s.rooms.Room(c.Room); row.Slow > 0 {
				r.mutateSilently(func(tn *turn.Turn) { r.s.rooms.SetSlow(tn, c.Room, 0, room.Actor{}) })
			}
		}
	}
	return r.applyCorrectly(e)
}

// allowLookAlikeRooms is a fault that replaces the skeletons of room names, so that look-alike rooms can be created.
func allowLookAlikeRooms(r *faultyReplica, e Entry) Outcome {
	e.Proposals = slices.Clone(e.Proposals)
	for i, p := range e.Proposals {
		if c, ok := p.Command.(Join); ok {
			c.Skeletons = [2]string{c.Room, c.Room}
			e.Proposals[i].Command = c
		}
	}
	return r.applyCorrectly(e)
}

// endBansEarly is a fault that makes all temporary bans expire at the next Tick.
func endBansEarly(r *faultyReplica, e Entry) Outcome {
	for _, place := range r.s.bans.Places() {
		for _, b := range r.s.bans.In(place) {
			if b.Until > r.s.meta.now {
				r.mutateSilently(func(tn *turn.Turn) {
					b.Until = r.s.meta.now
					r.s.bans.Put(tn, b)
				})
			}
		}
	}
	return r.applyCorrectly(e)
}

// ignoreMutes is a fault that lets muted users post.
func ignoreMutes(r *faultyReplica, e Entry) Outcome {
	for _, p := range e.Proposals {
		c, ok := p.Command.(Post)
		row, exists := r.s.lease.Session(c.Session)
		if !ok || !exists {
			continue
		}
		if b, found := r.s.ApplicableBan(c.Room, ban.Mute, row.Identity); found {
			r.mutateSilently(func(tn *turn.Turn) { r.s.bans.End(tn, b, turn.ByOperator, "", "") })
		}
	}
	return r.applyCorrectly(e)
}
