package sshfront

import (
	"context"
	"maps"
	"slices"
	"sync"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/turn"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/session"
)

// connections are those that are authenticated and open.
type connections struct {
	mu  sync.Mutex
	all map[*conn]struct{}
}

func (o *connections) add(c *conn) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.all == nil {
		o.all = map[*conn]struct{}{}
	}
	o.all[c] = struct{}{}
}

func (o *connections) remove(c *conn) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.all, c)
}

func (o *connections) list() []*conn {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Collect(maps.Keys(o.all))
}

// enforceBans ends the sessions from a network as soon as it is banned, and that of an
// operator from there who is one no more. A network is judged after authentication, because
// operators may log in from everywhere, so that the ban can be undone. It looks at the list
// in the state and not at events, because a node that was cut off may never see those.
// It returns when ctx ends.
func (s *Server) enforceBans(ctx context.Context) {
	cluster := s.Cluster
	news := host.NewSignal()
	defer cluster.Feed().Watch(news.Raise)()
	var seen *ban.Networks
	at := cluster.Feed().Head()
	for {
		fewer := false
		if seen == nil || len(seen.List) == 0 {
			at = cluster.Feed().Head()
		} else {
			at, fewer = fewerOperators(cluster.Feed(), at)
		}
		if now := s.bannedNetworks(); now != seen || fewer {
			seen = now
			for _, c := range s.open.list() {
				for _, sess := range c.sessions() { // a command checks for bans itself
					sess.CheckBan()
				}
			}
		}
		select {
		case <-news:
		case <-ctx.Done():
			return
		}
	}
}

// fewerOperators reads events after a cursor, and reports whether a user may have ceased to
// be an operator.
func fewerOperators(feed session.Feed, at uint64) (next uint64, fewer bool) {
	const batch = 256
	for {
		events, next, skipped := feed.Next(at, batch)
		fewer = fewer || skipped > 0
		for i := range events {
			fewer = fewer || events[i].Kind == turn.OperatorRemoved
		}
		if len(events) == 0 {
			return next, fewer
		}
		at = next
	}
}

func (s *Server) bannedNetworks() *ban.Networks {
	return fsm.Query(s.Cluster.View, func(st *fsm.State) *ban.Networks { return st.Bans().Networks() })
}
