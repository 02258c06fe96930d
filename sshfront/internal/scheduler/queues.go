package scheduler

// queues has the waiting work of one class. The queues take turns, and each keeps its order.
type queues struct {
	byName map[string]*queue
	order  []*queue // the first has the next turn
}

// queue is never empty.
type queue struct {
	name  string
	wakes []func()
}

func (qs *queues) add(name string, wakes []func()) {
	if len(wakes) == 0 {
		return
	}
	if qs.byName == nil {
		qs.byName = map[string]*queue{}
	}
	q := qs.byName[name]
	if q == nil {
		q = &queue{name: name}
		qs.byName[name] = q
		qs.order = append(qs.order, q)
	}
	q.wakes = append(q.wakes, wakes...)
}

func (qs *queues) isEmpty() bool { return len(qs.order) == 0 }

// take appends the next n functions to a round, or as many as wait. The turn of a queue ends with the round.
func (qs *queues) take(round []func(), n int) []func() {
	for n > 0 && !qs.isEmpty() {
		q := qs.order[0]
		share := min(n, len(q.wakes))
		round = append(round, q.wakes[:share]...)
		n -= share

		clear(q.wakes[:share]) // so that the queue does not keep a session that has ended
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
