package scheduler

import "slices"

// queueSet holds the pending work of one class in named FIFO queues, which are served round-robin.
type queueSet struct {
	byName map[string]*queue
	order  []*queue // the first queue is served next
}

// queue is a named FIFO queue of wake functions. It is removed from its queueSet when it becomes empty.
type queue struct {
	name  string
	wakes []func()
}

func (qs *queueSet) add(name string, wakes []func()) {
	if len(wakes) == 0 {
		return
	}
	if qs.byName == nil {
		qs.byName = map[string]*queue{}
	}
	if q := qs.byName[name]; q != nil {
		q.wakes = append(q.wakes, wakes...)
		return
	}
	q := &queue{name: name, wakes: slices.Clip(wakes)} // the slice is the caller's, so an append must copy it
	qs.byName[name] = q
	qs.order = append(qs.order, q)
}

func (qs *queueSet) isEmpty() bool { return len(qs.order) == 0 }

// dequeue removes up to n pending functions, and appends each queue's share of them to the round. A queue that still
// has work moves to the back of the order.
func (qs *queueSet) dequeue(round [][]func(), n int) [][]func() {
	for n > 0 && !qs.isEmpty() {
		q := qs.order[0]
		share := min(n, len(q.wakes))
		round = append(round, q.wakes[:share])
		n -= share

		q.wakes = q.wakes[share:]
		qs.order = qs.order[1:]
		if len(q.wakes) > 0 {
			qs.order = append(qs.order, q)
		} else {
			delete(qs.byName, q.name)
		}
	}
	return round
}
