package table

import "iter"

// Queue keeps keys in the order of a value that each of them has, such as a time. Keys with
// the same value are in their own order. Its first key is found at once, and a change costs
// little however many keys there are.
type Queue[K comparable, V any] struct {
	compareValues func(a, b V) int
	compareKeys   func(a, b K) int
	heap          []queued[K, V]
	at            map[K]int // key -> its index in heap
}

// Ordered has the methods of a *Queue. The tables of the state hold their queues by this interface,
// for the reason in the package comment.
type Ordered[K comparable, V any] interface {
	First() (k K, v V, ok bool)
	Len() int
	Has(k K) bool
	All() iter.Seq2[K, V]
	Set(k K, v V)
	Delete(k K)
}

type queued[K comparable, V any] struct {
	key   K
	value V
}

// NewQueue returns an empty queue.
func NewQueue[K comparable, V any](values func(a, b V) int, keys func(a, b K) int) Queue[K, V] {
	return Queue[K, V]{compareValues: values, compareKeys: keys, at: map[K]int{}}
}

// First returns the first key with its value, or false if the queue is empty.
func (q *Queue[K, V]) First() (k K, v V, ok bool) {
	if len(q.heap) == 0 {
		return k, v, false
	}
	return q.heap[0].key, q.heap[0].value, true
}

// Len returns the number of keys.
func (q *Queue[K, V]) Len() int { return len(q.heap) }

// Has reports whether the queue has a key.
func (q *Queue[K, V]) Has(k K) bool {
	_, has := q.at[k]
	return has
}

// All visits all keys with their values, in no particular order.
func (q *Queue[K, V]) All() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for _, e := range q.heap {
			if !yield(e.key, e.value) {
				return
			}
		}
	}
}

// Set adds a key, or changes its value.
func (q *Queue[K, V]) Set(k K, v V) {
	i, has := q.at[k]
	if !has {
		i = len(q.heap)
		q.heap = append(q.heap, queued[K, V]{key: k})
	}
	q.heap[i].value = v
	q.settle(i)
}

// Delete removes a key, if the queue has it.
func (q *Queue[K, V]) Delete(k K) {
	i, has := q.at[k]
	if !has {
		return
	}
	last := len(q.heap) - 1
	e := q.heap[last]
	q.heap[last] = queued[K, V]{}
	q.heap = q.heap[:last]
	delete(q.at, k)
	if i < last {
		q.heap[i] = e
		q.settle(i)
	}
}

// settle moves the entry at i up or down to its place in the heap.
func (q *Queue[K, V]) settle(i int) {
	e := q.heap[i]
	for i > 0 && q.before(e, q.heap[(i-1)/2]) {
		q.put(i, q.heap[(i-1)/2])
		i = (i - 1) / 2
	}
	for {
		child := 2*i + 1
		if child+1 < len(q.heap) && q.before(q.heap[child+1], q.heap[child]) {
			child++
		}
		if child >= len(q.heap) || !q.before(q.heap[child], e) {
			break
		}
		q.put(i, q.heap[child])
		i = child
	}
	q.put(i, e)
}

func (q *Queue[K, V]) put(i int, e queued[K, V]) { q.heap[i], q.at[e.key] = e, i }

func (q *Queue[K, V]) before(a, b queued[K, V]) bool {
	if c := q.compareValues(a.value, b.value); c != 0 {
		return c < 0
	}
	return q.compareKeys(a.key, b.key) < 0
}
