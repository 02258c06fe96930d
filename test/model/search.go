package model

import (
	"hash/maphash"
	"math/rand/v2"
)

// SearchResult is the result of a search.
type SearchResult struct {
	Violation  string // the violated invariant, or empty if there is none
	Moves      []Move // the moves that lead to the violation
	States     int    // distinct states for a search; total states visited for random walks
	Depth      int    // all states up to this many moves away were visited
	Exhaustive bool   // all reachable states were visited
}

// searchNode is a visited state together with the move that reached it.
type searchNode struct {
	state State
	from  int32
	next  int32 // index of the next searchNode with the same hash
	move  Move
}

// Search visits states breadth-first until an invariant is violated, no state is left, or more than maxStates states
// have been visited. The returned moves are a shortest counterexample.
func (c *Config) Search(maxStates int) SearchResult {
	seed := maphash.MakeSeed()                                          // the seed affects only the storage of states, never the result
	all := []*searchNode{{state: c.InitialState(), from: -1, next: -1}} // the slice holds pointers so that growing it does not copy states
	seen := map[uint64]int32{maphash.Comparable(seed, all[0].state): 0}
	found := SearchResult{}
	level := 1 // the index of the first state at the next search depth
	var moves []Move
	for at := 0; at < len(all); at++ {
		if at == level {
			found.Depth++
			level = len(all)
		}
		moves = c.AppendPossibleMoves(&all[at].state, moves[:0])
		for _, m := range moves {
			s := all[at].state
			if violation := c.ApplyMove(&s, m, nil); violation != "" {
				found.Violation, found.States = violation, len(all)
				found.Moves = append(reconstructPath(all, at), m)
				return found
			}
			h := maphash.Comparable(seed, s)
			first, ok := seen[h]
			if !ok {
				first = -1
			} else if isVisited(all, first, &s) {
				continue
			}
			seen[h] = int32(len(all))
			all = append(all, &searchNode{s, int32(at), first, m})
		}
		if len(all) > maxStates {
			found.States = len(all)
			return found
		}
	}
	found.States, found.Exhaustive = len(all), true
	return found
}

func isVisited(all []*searchNode, at int32, s *State) bool {
	for ; at >= 0; at = all[at].next {
		if all[at].state == *s {
			return true
		}
	}
	return false
}

// reconstructPath returns the moves that lead from the initial state to all[at].
func reconstructPath(all []*searchNode, at int) []Move {
	var moves []Move
	for i := int32(at); all[i].from >= 0; i = all[i].from {
		moves = append(moves, all[i].move)
	}
	for i, j := 0, len(moves)-1; i < j; i, j = i+1, j-1 {
		moves[i], moves[j] = moves[j], moves[i]
	}
	return moves
}

// RandomWalk runs random walks of at most depth moves each, and stops at the first invariant violation. The same seed
// produces the same walks.
func (c *Config) RandomWalk(seed uint64, walks, depth int) SearchResult {
	rng := rand.New(rand.NewPCG(seed, 1))
	found := SearchResult{Depth: depth}
	var moves, taken []Move
	for range walks {
		s := c.InitialState()
		taken = taken[:0]
		for range depth {
			moves = c.AppendPossibleMoves(&s, moves[:0])
			if len(moves) == 0 {
				break
			}
			m := randomMove(rng, moves)
			taken = append(taken, m)
			found.States++
			if violation := c.ApplyMove(&s, m, nil); violation != "" {
				found.Violation, found.Moves = violation, taken
				return found
			}
		}
	}
	return found
}

// randomMove returns a random move. It chooses faults and client actions less often than other moves. A walk is
// allowed only a few of them, and would otherwise use them all up in its first moves.
func randomMove(rng *rand.Rand, moves []Move) Move {
	for {
		m := moves[rng.IntN(len(moves))]
		if isUnlimitedByDefault(m.Kind) || rng.IntN(4) == 0 {
			return m
		}
		if len(moves) == 1 {
			return m
		}
	}
}
