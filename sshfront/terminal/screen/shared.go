package screen

import (
	"sync"
	"time"

	"moniker/sshfront/text/markup"
	"moniker/sshfront/text/render"
)

// Shared holds the settings and caches that all screens of a node share. It is safe for concurrent use.
type Shared struct {
	now            func() time.Time // the wall clock
	stallTimeout   time.Duration    // how long a write may block before it counts as stuck
	coalescePeriod time.Duration    // how long joins and leaves are collected in one line
	buffers        bufferPool
	zones          zoneCache
	reader         *markup.Reader
	renderCache    *render.Cache
}

// NewShared returns the shared state for the screens of a node. now is the wall clock. A write counts as stuck after
// stallTimeout. Joins and leaves within coalescePeriod share a line.
func NewShared(now func() time.Time, stallTimeout, coalescePeriod time.Duration) *Shared {
	return &Shared{now: now, stallTimeout: stallTimeout, coalescePeriod: coalescePeriod, reader: markup.NewReader(time.Now), renderCache: render.NewCache()}
}

const maxPooledBuffer = 64 << 10 // larger buffers are left to the garbage collector

// bufferPool pools output buffers, so that an idle session holds none. A sync.Pool stores each buffer behind a
// pointer. bufferPool also pools the unused pointers, so that neither its get nor its put method allocates.
type bufferPool struct{ full, empty sync.Pool } // both pools hold *[]byte

func (p *bufferPool) get() []byte {
	box, ok := p.full.Get().(*[]byte)
	if !ok {
		return make([]byte, 0, 1<<10)
	}
	b := (*box)[:0]
	*box = nil
	p.empty.Put(box)
	return b
}

func (p *bufferPool) put(b []byte) {
	if cap(b) == 0 || cap(b) > maxPooledBuffer {
		return
	}
	box, ok := p.empty.Get().(*[]byte)
	if !ok {
		box = new([]byte)
	}
	*box = b
	p.full.Put(box)
}
