package screen

import (
	"sync"
	"time"

	"moniker/sshfront/markup"
	"moniker/sshfront/render"
)

// Shared is what all screens of a node share. It is safe for concurrent use.
type Shared struct {
	now     func() time.Time // the wall clock
	stall   time.Duration    // after which a write counts as stuck
	gather  time.Duration    // in which joins and leaves share a line
	buffers buffers
	zones   zones
	reader  *markup.Reader
	drawn   *render.Cache
}

// NewShared returns what the screens of a node share. now is the wall clock, stall is after what
// time a write counts as stuck, and gather for how long joins and leaves share a line.
func NewShared(now func() time.Time, stall, gather time.Duration) *Shared {
	return &Shared{now: now, stall: stall, gather: gather, reader: markup.NewReader(time.Now), drawn: render.NewCache()}
}

const keepBuffer = 64 << 10 // larger ones are left to the garbage collector

// buffers are what screens are put together in, so that an idle session keeps none. A pool
// keeps pointers. Pointers to nothing are kept as well, so that neither taking nor giving
// allocates.
type buffers struct{ full, bare sync.Pool } // of *[]byte

func (p *buffers) take() []byte {
	box, ok := p.full.Get().(*[]byte)
	if !ok {
		return make([]byte, 0, 1<<10)
	}
	b := (*box)[:0]
	*box = nil
	p.bare.Put(box)
	return b
}

func (p *buffers) give(b []byte) {
	if cap(b) == 0 || cap(b) > keepBuffer {
		return
	}
	box, ok := p.bare.Get().(*[]byte)
	if !ok {
		box = new([]byte)
	}
	*box = b
	p.full.Put(box)
}
