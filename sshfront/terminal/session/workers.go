package session

import (
	"slices"
	"sync"
)

// workerPool runs functions in order of arrival. It has about one goroutine for each core, and one for each function
// that blocks. An idle session therefore keeps no large stack, and a message for a thousand terminals does not wake a
// thousand goroutines.
//
// A function may block indefinitely without stopping the others. While functions are queued, a spare worker is always
// runnable, and Go runs it as soon as a core is free. A worker exits when the queue is empty. The zero value is ready
// to use.
type workerPool struct {
	mu       sync.Mutex
	queue    []func()
	next     int  // index of the first function that no worker has taken
	hasSpare bool // a worker has been started and has not looked at the queue yet
}

// submit queues f. It does not block.
func (p *workerPool) submit(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue = append(p.queue, f)
	p.startSpareLocked()
}

// startSpareLocked starts a spare worker if functions are queued and there is none.
func (p *workerPool) startSpareLocked() {
	if !p.hasSpare && p.next < len(p.queue) {
		p.hasSpare = true
		go p.work()
	}
}

// work runs queued functions until the queue is empty.
func (p *workerPool) work() {
	p.mu.Lock()
	p.hasSpare = false
	p.mu.Unlock()
	for f := p.take(); f != nil; f = p.take() {
		f()
	}
}

// take removes the oldest function from the queue. It returns nil if the queue is empty.
func (p *workerPool) take() func() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.next == len(p.queue) {
		return nil
	}
	f := p.queue[p.next]
	p.next++
	if p.next > len(p.queue)/2 { // Move the rest to the front, so that the queue's memory is reused.
		p.queue = slices.Delete(p.queue, 0, p.next)
		p.next = 0
	}
	p.startSpareLocked()
	return f
}
