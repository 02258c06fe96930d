package memnet

import "slices"

// Stall holds back one direction of a single connection, without affecting other connections between the same hosts.
// The connection stays open, as it would behind a proxy or with a suspended sender.
type Stall struct {
	net     *Net
	to      string
	burst   int
	halfway bool
	caught  chan string
	stream  *stream // nil until a connection triggers the stall
}

// Stall stalls the next connection that has at least burst bytes in flight to the given host. Data stays in flight on
// a link with latency, so a large burst value selects a connection that is sending a large message. The data in
// flight and all later data are held back until Release or HealAll. If halfway is true, the writes before the one
// that triggered the stall are still delivered.
func (n *Net) Stall(to string, burst int, halfway bool) *Stall {
	s := &Stall{net: n, to: to, burst: burst, halfway: halfway, caught: make(chan string, 1)}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stalls = append(n.stalls, s)
	return s
}

// Caught returns a channel that receives the name of the sending host when a connection triggers the stall.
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

// maybeStallLocked stalls the stream if its data in flight reaches the threshold of a pending Stall.
func (h *stream) maybeStallLocked() {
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
		h.packetsBeforeStall = 0
		if s.halfway {
			h.packetsBeforeStall = len(h.inFlight) - 1
		}
		s.caught <- h.from
	}
}
