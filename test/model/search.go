package model

import (
	"hash/maphash"
	"math/rand/v2"
)

// Found is the result of a search.
type Found struct {
	Law    string // the broken law; empty if there is none
	Moves  []Move // the moves that lead to it
	States int    // number of different states, or of visited states for walks
	Depth  int    // all states up to this many moves away were visited
	Whole  bool   // all reachable states were visited
}

// visit is a state and how it was reached.
type visit struct {
	state State
	from  int32
	next  int32 // next visit with the same hash
	move  Move
}

// Search visits states breadth-first until a law breaks, no state is left, or more than most
// states were visited. The moves that it returns are a shortest way.
func (c *Config) Search(most int) Found {
	seed := maphash.MakeSeed()                              // the seed affects only the storage of states, never the result
	all := []*visit{{state: c.Start(), from: -1, next: -1}} // pointers, so that growing copies no states
	seen := map[uint64]int32{maphash.Comparable(seed, all[0].state): 0}
	found := Found{}
	level := 1 // start of the next level
	var moves []Move
	for at := 0; at < len(all); at++ {
		if at == level {
			found.Depth++
			level = len(all)
		}
		moves = c.Moves(&all[at].state, moves[:0])
		for _, m := range moves {
			s := all[at].state
			if law := c.Make(&s, m, nil); law != "" {
				found.Law, found.States = law, len(all)
				found.Moves = append(way(all, at), m)
				return found
			}
			h := maphash.Comparable(seed, s)
			first, ok := seen[h]
			if !ok {
				first = -1
			} else if known(all, first, &s) {
				continue
			}
			seen[h] = int32(len(all))
			all = append(all, &visit{s, int32(at), first, m})
		}
		if len(all) > most {
			found.States = len(all)
			return found
		}
	}
	found.States, found.Whole = len(all), true
	return found
}

func known(all []*visit, at int32, s *State) bool {
	for ; at >= 0; at = all[at].next {
		if all[at].state == *s {
			return true
		}
	}
	return false
}

// way returns the moves that lead to a visit.
func way(all []*visit, at int) []Move {
	var moves []Move
	for i := int32(at); all[i].from >= 0; i = all[i].from {
		moves = append(moves, all[i].move)
	}
	for i, j := 0, len(moves)-1; i < j; i, j = i+1, j-1 {
		moves[i], moves[j] = moves[j], moves[i]
	}
	return moves
}

// Walk makes random walks of at most depth moves and stops at the first broken law. The same seed
// gives the same walks.
func (c *Config) Walk(seed uint64, walks, depth int) Found {
	rng := rand.New(rand.NewPCG(seed, 1))
	found := Found{Depth: depth}
	var moves, taken []Move
	for range walks {
		s := c.Start()
		taken = taken[:0]
		for range depth {
			moves = c.Moves(&s, moves[:0])
			if len(moves) == 0 {
				break
			}
			m := pick(rng, moves)
			taken = append(taken, m)
			found.States++
			if law := c.Make(&s, m, nil); law != "" {
				found.Law, found.Moves = law, taken
				return found
			}
		}
	}
	return found
}

// pick returns a random move. Faults and actions of clients are chosen less often, because their
// number is limited and would otherwise be used up at the start.
func pick(rng *rand.Rand, moves []Move) Move {
	for {
		m := moves[rng.IntN(len(moves))]
		if unlimited(m.Kind) || rng.IntN(4) == 0 {
			return m
		}
		if len(moves) == 1 {
			return m
		}
	}
}
