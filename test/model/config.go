package model

// Config specifies the size of the model, which faults may occur and how often, and which rules are disabled.
type Config struct {
	Disabled RuleSet
	Nodes    uint8
	Names    uint8
	TTL      [2]uint8 // lease TTL before and after a settings change
	// Grace is the grace period before and after a settings change.
	Grace            [2]uint8
	SessionLimit     uint8 // sessions per identity
	Horizon          uint8 // real time at which a search ends; at most 100, because times are stored in bytes
	DelayMessages    bool  // whether messages can be delayed; if false, they arrive at once or are lost
	DelayFollowers   bool  // whether followers can apply entries late
	DelayCommits     bool  // whether commits can be delayed; if false, entries commit at once unless Raft is stalled
	StartWithSession bool  // alice initially holds the first nickname with a session on the second node
	MoveLimits       MoveLimits

	OnlyInvariant string // if not empty, only this invariant is checked
}

// MoveLimits specifies how many times each kind of move may occur. If a kind is not in the map, the default applies:
// faults and client actions never occur, and all other moves are unlimited.
type MoveLimits map[MoveKind]uint8

const margin = 1 // a node's lease safety margin; the real 2% plus 250 ms is rounded up to one time unit

// InitialState returns the state in which all nodes are registered and the first node is the leader.
func (c *Config) InitialState() State {
	var s State
	s.Term, s.Incs = 1, c.Nodes
	for k := range numMoves {
		limit, limited := c.MoveLimits[k]
		s.MovesLeft[k] = limit
		if isUnlimitedByDefault(k) && !limited {
			s.MovesLeft[k] = none
		}
	}
	for n := range c.Nodes {
		i := n + 1
		s.Committed.NodeIncarnation[n] = i
		s.NodeOfInc[i] = n
		s.Committed.Inc[i] = Incarnation{Status: live, Deadline: c.TTL[0]}
		s.Guarantees[i] = LeaseGuarantee{TTL: c.TTL[0], RenewWindowLength: c.TTL[0], LatestExpiry: c.TTL[0] + 1}
	}
	s.Leader = Leadership{Phase: open}
	if c.StartWithSession {
		s.SessionCount, s.SessionOwner[1], s.SessionInc[1] = 1, alice, 2
		s.Committed.SessionNick[1], s.Committed.LastToken = 1, 1
		s.Committed.Name[1] = NickLease{Owner: alice, Token: 1}
		s.LastOwners[1] = NickLease{Owner: alice, Token: 1, Until: none}
		s.Seats[0] = Seat{Who: alice, Node: 1, Sess: 1, WantedNick: 1, HeldNick: 1, Token: 1, Attached: true}
	}
	for n := range c.Nodes {
		s.Nodes[n] = Node{Alive: true, Incarnation: n + 1, Live: true, SentAt: emptySendTimes(), Replica: s.Committed}
	}
	return s
}

func emptySendTimes() (at [maxUnconfirmed]uint8) {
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
