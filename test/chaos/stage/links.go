package stage

import (
	"math/rand/v2"
	"sync"
	"time"
)

// directedLink identifies the one-way link from one machine to another.
type directedLink struct{ from, to string }

// linkState describes the faults on one direction of a network link. The zero value is a healthy link.
type linkState struct {
	cut           bool
	delay, jitter time.Duration
	tailLatency   time.Duration // extra delay that is added to one in every tailPackets packets
	loss          int           // percentage of lost packets; ignored by the loopback proxies
	rate          int           // bytes per second; 0 means unlimited
}

func (l linkState) combine(m linkState) linkState {
	l.cut = l.cut || m.cut
	l.delay += m.delay
	l.jitter += m.jitter
	l.tailLatency += m.tailLatency
	l.loss = max(l.loss, m.loss)
	if l.rate == 0 || (m.rate > 0 && m.rate < l.rate) {
		l.rate = m.rate
	}
	return l
}

// linkTable holds the state of all network links. Each active fault contributes a layer of link states, and a link's
// effective state combines all layers.
type linkTable struct {
	mu     sync.RWMutex
	layers map[int]map[directedLink]linkState
	next   int
}

func newLinkTable() *linkTable { return &linkTable{layers: map[int]map[directedLink]linkState{}} }

// add adds a layer of link faults and returns a function that removes it.
func (w *linkTable) add(layer map[directedLink]linkState) (undo func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := w.next
	w.next++
	w.layers[n] = layer
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.layers, n)
	}
}

// state returns the combined state of a link.
func (w *linkTable) state(from, to string) (l linkState) {
	w.mu.RLock()
	defer w.mu.RUnlock()
	for _, layer := range w.layers {
		l = l.combine(layer[directedLink{from, to}])
	}
	return l
}

// deliverySchedule computes when delayed data is delivered. It keeps the order of the data.
type deliverySchedule struct{ lineFree, last time.Time }

func (s *deliverySchedule) deliveryTime(now time.Time, l linkState, size int) time.Time {
	at := now
	if l.rate > 0 {
		if s.lineFree.Before(now) {
			s.lineFree = now
		}
		s.lineFree = s.lineFree.Add(time.Duration(size) * time.Second / time.Duration(l.rate))
		at = s.lineFree
	}
	at = at.Add(l.delay)
	if l.jitter > 0 {
		at = at.Add(rand.N(l.jitter))
	}
	if l.tailLatency > 0 && rand.IntN(tailPackets) == 0 {
		at = at.Add(l.tailLatency)
	}
	if at.Before(s.last) {
		at = s.last
	}
	s.last = at
	return at
}

// delayedData is data that is in transit on a slow link, together with its delivery time.
type delayedData struct {
	data []byte
	due  time.Time
}

// setBothDirections sets the state of both directions between two machines.
func setBothDirections(layer map[directedLink]linkState, a, b string, l linkState) {
	layer[directedLink{a, b}], layer[directedLink{b, a}] = l, l
}
