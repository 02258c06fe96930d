package memnet

import "slices"

// Stall holds back one direction of one connection, while the others of its link flow. The
// connection stays open, as it does behind a relay or when its sender is suspended.
type Stall struct {
	net     *Net
	to      string
	burst   int
	halfway bool
	caught  chan string
	stream  *stream // nil until a connection is caught
}

// Stall catches the next connection that has at least burst bytes in flight to a host. So a
// large burst selects a large message, on a link with latency. All data in flight and all later
// data is held back until Release or HealAll. If halfway is set, the writes before the one that
// completed the burst still arrive.
func (n *Net) Stall(to string, burst int, halfway bool) *Stall {
	s := &Stall{net: n, to: to, burst: burst, halfway: halfway, caught: make(chan string, 1)}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stalls = append(n.stalls, s)
	return s
}

// Caught returns a channel that receives the sending host once a connection is caught.
func (s *Stall) Caught() <-chan string { return s.caught }

// Release ends the stall and delivers what was held back. Further calls do nothing.
func (s *Stall) Release() {
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	s.net.stalls = slices.DeleteFunc(s.net.stalls, func(o *Stall) bool { return o == s })
	s.releaseLocked()
}

func (s *Stall) releaseLocked() {
	if h := s.stream; h != nil && h.stall == s {
		h.stall = nil
		h.deliverLocked()
	}
}

// catchLocked stalls the stream if a stall waits for what it has in flight.
func (h *stream) catchLocked() {
	for _, s := range h.net.stalls {
		if h.stall != nil || s.stream != nil || s.to != h.to {
			continue
		}
		size := 0
		for _, p := range h.inFlight {
			size += len(p.data)
		}
		if size < s.burst {
			continue
		}
		s.stream = h
		h.stall = s
		h.passing = 0
		if s.halfway {
			h.passing = len(h.inFlight) - 1
		}
		s.caught <- h.from
	}
}
