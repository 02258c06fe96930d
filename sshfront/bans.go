package sshfront

import (
	"context"
	"maps"
	"slices"
	"sync"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/turn"
	"moniker/sshfront/chat/fanout"
	"moniker/sshfront/wakeup"
)

// connSet is the set of open, authenticated connections.
type connSet struct {
	mu  sync.Mutex
	all map[*conn]struct{}
}

func (s *connSet) add(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil {
		s.all = map[*conn]struct{}{}
	}
	s.all[c] = struct{}{}
}

func (s *connSet) remove(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.all, c)
}

func (s *connSet) list() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.all))
}

// enforceBans ends the sessions from a network as soon as the network is banned. It also ends a session from a banned
// network when its user stops being an operator. Network bans are checked after authentication, because operators may
// log in from anywhere so that they can undo a ban. enforceBans reads the ban list from the state and not from
// events, because a node that was partitioned may never see the events. It returns when ctx ends.
func (s *Server) enforceBans(ctx context.Context) {
	cluster := s.Cluster
	feedChanged := wakeup.NewSignal()
	defer cluster.Feed().Watch(feedChanged.Raise)()
	var seen *ban.Networks
	cursor := cluster.Feed().Head()
	for {
		operatorRemoved := false
		if seen == nil || len(seen.List) == 0 {
			cursor = cluster.Feed().Head()
		} else {
			cursor, operatorRemoved = scanForOperatorRemoval(cluster.Feed(), cursor)
		}
		if now := s.bannedNetworks(); now != seen || operatorRemoved {
			seen = now
			for _, c := range s.open.list() {
				for _, sess := range c.sessions() { // exec commands are skipped, because they check for bans themselves
					sess.CheckBan()
				}
			}
		}
		select {
		case <-feedChanged:
		case <-ctx.Done():
			return
		}
	}
}

// scanForOperatorRemoval reads all events after the cursor. It returns the new cursor and reports whether an operator
// may have been removed.
func scanForOperatorRemoval(feed fanout.Feed, cursor uint64) (next uint64, operatorRemoved bool) {
	const batch = 256
	for {
		events, next, skipped := feed.Next(cursor, batch)
		operatorRemoved = operatorRemoved || skipped > 0
		for i := range events {
			operatorRemoved = operatorRemoved || events[i].Kind == turn.OperatorRemoved
		}
		if len(events) == 0 {
			return next, operatorRemoved
		}
		cursor = next
	}
}

func (s *Server) bannedNetworks() *ban.Networks {
	return fsm.Query(s.Cluster.View, func(st *fsm.State) *ban.Networks { return st.Bans().Networks() })
}
