package fsm

import (
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
)

// freeNick frees a nickname after an entry has been applied, and adds the resulting events to the entry's outcome.
func (r *faultyReplica) freeNick(out Outcome, key string, reason turn.Cause) Outcome {
	before := len(r.s.turn.Events)
	r.s.lease.Expel(&r.s.turn, key, reason, "")
	t := &tx{State: r.s, Turn: &r.s.turn}
	t.propagateEvents(before)
	out.Events = r.s.turn.Events
	return out
}

// freeNickAfterRename is a fault that frees the old nickname of a rename at once, as level 1 does.
func freeNickAfterRename(r *faultyReplica, e Entry) Outcome {
	out := r.applyCorrectly(e)
	for _, ev := range out.Events {
		if n := r.s.lease.Nick(ev.Key); ev.Kind == turn.Graced && ev.Cause == turn.Nick && n.State == lease.Grace && !n.Registered {
			out = r.freeNick(out, ev.Key, turn.Nick)
		}
	}
	return out
}

// endGracePeriodsAtClaim is a fault that ends a user's oldest grace period at every rename, regardless of the limit.
func endGracePeriodsAtClaim(r *faultyReplica, e Entry) Outcome {
	out := r.applyCorrectly(e)
	t := &tx{State: r.s}
	for _, ev := range out.Events {
		if all := t.nicksInGracePeriod(ev.Identity); ev.Kind == turn.Renamed && ev.Cause == turn.Nick && len(all) > 0 {
			out = r.freeNick(out, all[0].Key, turn.GraceOver)
		}
	}
	return out
}

// expireTeamNicks is a fault that lets the reservation of a team nickname expire in a Tick.
func expireTeamNicks(r *faultyReplica, e Entry) Outcome {
	out := r.applyCorrectly(e)
	ticks := slices.ContainsFunc(e.Proposals, func(p Proposal) bool { return p.Command == Tick{} })
	for _, n := range r.s.lease.Team() {
		if ticks && n.ReservedUntil > 0 && n.ReservedUntil <= r.s.meta.now {
			out = r.freeNick(out, n.Key, turn.Unused)
		}
	}
	return out
}

// treatTerminalsAsPipes is a fault that refuses a terminal's login at limit.sessions.
func treatTerminalsAsPipes(r *faultyReplica, e Entry) Outcome {
	return r.applyCorrectly(mapProposals(e, func(p Proposal) Proposal {
		if c, ok := p.Command.(Attach); ok && c.For == ForUser {
			c.For = ForPipe
			p.Command = c
		}
		return p
	}))
}

// eraseAnotherUser is a fault that reports the erasure of alice, but erases an unknown user instead.
func eraseAnotherUser(r *faultyReplica, e Entry) Outcome {
	const unknown = id.Identity("SHA256:unknown")
	out := r.applyCorrectly(mapProposals(e, func(p Proposal) Proposal {
		if c, ok := p.Command.(ForgetUser); ok && c.Who == alice {
			p.Command = ForgetUser{Who: unknown}
		}
		return p
	}))
	for i, ev := range out.Events {
		if ev.Identity == unknown {
			out.Events[i].Identity = alice
		}
	}
	return out
}
