package model

// Config is the size of the world, the faults that may happen in it and how often, and the rules
// that are off.
type Config struct {
	Off   Off
	Nodes uint8
	Names uint8
	TTL   [2]uint8 // for each of the two settings
	// for each of the two settings
	Grace   [2]uint8
	Limit   uint8 // sessions per identity
	Horizon uint8 // real time at which a search ends; times are bytes, so at most 100
	Net     bool  // messages may take any time; otherwise they arrive at once or never
	Lag     bool  // followers may apply entries late; otherwise at once
	Slow    bool  // entries may take time to commit; otherwise at once unless raft is stuck
	Seated  bool  // alice has the first name through the second node
	Most    Limits

	Only string // check only this law; empty: all
}

// Limits is how often each move may be made. For moves that are not listed, faults and actions of
// clients are not allowed, and all others are unlimited.
type Limits map[Kind]uint8

const margin = 1 // safety margin of a node; 2 % and 250 ms are less than one unit

// Start returns the first state: all nodes are registered and the first one leads.
func (c *Config) Start() State {
	var s State
	s.Term, s.Incs = 1, c.Nodes
	for k := range numMoves {
		most, limited := c.Most[k]
		s.Left[k] = most
		if unlimited(k) && !limited {
			s.Left[k] = none
		}
	}
	for n := range c.Nodes {
		i := n + 1
		s.Committed.Member[n] = i
		s.IncOf[i] = n
		s.Committed.Inc[i] = Incarnation{Status: live, Deadline: c.TTL[0]}
		s.Promises[i] = Promise{TTL: c.TTL[0], Need: c.TTL[0], Latest: c.TTL[0] + 1}
	}
	s.Leader = Leadership{Phase: open}
	if c.Seated {
		s.Sess, s.SessionOwner[1], s.SessionInc[1] = 1, alice, 2
		s.Committed.On[1], s.Committed.Last = 1, 1
		s.Committed.Name[1] = Name{Owner: alice, Token: 1}
		s.LastOwners[1] = Name{Owner: alice, Token: 1, Until: none}
		s.Seats[0] = Seat{Who: alice, Node: 1, Sess: 1, Wants: 1, Has: 1, Token: 1, Attached: true}
	}
	for n := range c.Nodes {
		s.Nodes[n] = Node{Alive: true, Trying: n + 1, Live: true, SentAt: noneSent(), Sees: s.Committed}
	}
	return s
}

func noneSent() (at [maxUnsure]uint8) {
	for i := range at {
		at[i] = none
	}
	return at
}

// Identities.
const (
	alice uint8 = 1
	bob   uint8 = 2
)
