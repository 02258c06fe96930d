package table

import "iter"

// Queue is a priority queue of keys, ordered by an associated value such as a time. Ties are broken by key. First
// takes constant time, and Set and Delete take logarithmic time.
type Queue[K comparable, V any] struct {
	compareValues func(a, b V) int
	compareKeys   func(a, b K) int
	heap          []queueItem[K, V]
	heapIndex     map[K]int // key -> its index in heap
}

// Ordered is the method set of *Queue. The state's tables hold their queues through this interface to reduce compile
// time, as the package comment explains.
type Ordered[K comparable, V any] interface {
	First() (k K, v V, ok bool)
	Len() int
	Has(k K) bool
	All() iter.Seq2[K, V]
	Set(k K, v V)
	Delete(k K)
}

type queueItem[K comparable, V any] struct {
	key   K
	value V
}

// NewQueue returns an empty queue.
func NewQueue[K comparable, V any](values func(a, b V) int, keys func(a, b K) int) Queue[K, V] {
	return Queue[K, V]{compareValues: values, compareKeys: keys, heapIndex: map[K]int{}}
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
	_, has := q.heapIndex[k]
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
	i, has := q.heapIndex[k]
	if !has {
		i = len(q.heap)
		q.heap = append(q.heap, queueItem[K, V]{key: k})
	}
	q.heap[i].value = v
	q.fixHeap(i)
}

// Delete removes a key, if the queue has it.
func (q *Queue[K, V]) Delete(k K) {
	i, has := q.heapIndex[k]
	if !has {
		return
	}
	last := len(q.heap) - 1
	e := q.heap[last]
	q.heap[last] = queueItem[K, V]{}
	q.heap = q.heap[:last]
	delete(q.heapIndex, k)
	if i < last {
		q.heap[i] = e
		q.fixHeap(i)
	}
}

// fixHeap moves the entry at i up or down to its place in the heap.
func (q *Queue[K, V]) fixHeap(i int) {
	e := q.heap[i]
	for i > 0 && q.less(e, q.heap[(i-1)/2]) {
		q.storeItem(i, q.heap[(i-1)/2])
		i = (i - 1) / 2
	}
	for {
		child := 2*i + 1
		if child+1 < len(q.heap) && q.less(q.heap[child+1], q.heap[child]) {
			child++
		}
		if child >= len(q.heap) || !q.less(q.heap[child], e) {
			break
		}
		q.storeItem(i, q.heap[child])
		i = child
	}
	q.storeItem(i, e)
}

func (q *Queue[K, V]) storeItem(i int, e queueItem[K, V]) { q.heap[i], q.heapIndex[e.key] = e, i }

func (q *Queue[K, V]) less(a, b queueItem[K, V]) bool {
	if c := q.compareValues(a.value, b.value); c != 0 {
		return c < 0
	}
	return q.compareKeys(a.key, b.key) < 0
}
