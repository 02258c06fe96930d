package fsm

import (
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/turn"
)

// mapTaps returns a copy of the entry with f applied to each Tap.
func mapTaps(e Entry, f func(Tap) Tap) Entry {
	return mapProposals(e, func(p Proposal) Proposal {
		if c, ok := p.Command.(Tap); ok {
			p.Command = f(c)
		}
		return p
	})
}

// mapTapEvents applies an entry, and lets f change the messages that its taps have posted.
func mapTapEvents(r *faultyReplica, e Entry, f func(*turn.Event)) Outcome {
	out := r.applyCorrectly(e)
	out.Events = slices.Clone(out.Events)
	for i, event := range out.Events {
		if event.Kind == turn.Said && event.Session == (id.Session{}) {
			f(&out.Events[i])
		}
	}
	return out
}

func acceptTapsWithAnyTopic(r *faultyReplica, e Entry) Outcome {
	return r.applyCorrectly(mapTaps(e, func(c Tap) Tap {
		c.Topic = r.s.profiles.OfUser(c.Who).PushTopic
		return c
	}))
}

func acceptTapsWithExposedTopics(r *faultyReplica, e Entry) Outcome {
	return r.applyCorrectly(mapTaps(e, func(c Tap) Tap {
		if r.s.profiles.OfUser(c.Who).PushTopicExposed {
			r.mutateSilently(func(tn *turn.Turn) { r.s.profiles.SetPushTopicExposed(tn, c.Who, false) })
		}
		return c
	}))
}

func tapUnderForeignNicks(r *faultyReplica, e Entry) Outcome {
	return mapTapEvents(r, e, func(event *turn.Event) {
		for _, n := range r.s.lease.Nicks() {
			if n.Owner != event.Identity {
				event.Key, event.Token = n.Key, n.Token
			}
		}
	})
}

// postOtherTextsWithoutSession is a fault that lets a tap post what only a session may post.
func postOtherTextsWithoutSession(r *faultyReplica, e Entry) Outcome {
	return mapTapEvents(r, e, func(event *turn.Event) { event.Text = "text" })
}

// repeatTaps is a fault that takes each tap for the answer to a new call.
func repeatTaps(r *faultyReplica, e Entry) Outcome {
	return r.applyCorrectly(mapTaps(e, func(c Tap) Tap {
		c.Call = id.Event{Index: r.index}
		return c
	}))
}
