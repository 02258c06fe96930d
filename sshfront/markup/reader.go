package markup

import (
	"sync"
	"time"

	"github.com/yuin/goldmark/parser"
)

const (
	maxKeptTexts = 512       // maximum number of texts in each of two generations
	maxKeptBytes = 256 << 10 // maximum bytes of their texts
)

// Reader reads the markup of messages and keeps recent results, so that a message is read once
// for all readers on a node. It is safe for concurrent use. Create one for each node with
// NewReader.
type Reader struct {
	parser parser.Parser
	now    func() time.Time

	mu              sync.Mutex
	recent          generation
	old             generation
	highlightBudget highlightBudget
}

// NewReader returns a Reader. It uses now to measure the time spent on highlighting. If now is nil, code is
// not highlighted.
func NewReader(now func() time.Time) *Reader {
	return &Reader{parser: newParser(), now: now}
}

// generation is a part of the kept texts. It is dropped as a whole.
type generation struct {
	texts map[cacheKey]*cachedText
	size  int
}

type cacheKey struct {
	text string
	mode Mode
}

// cachedText is a text that is read at most once.
type cachedText struct {
	once  sync.Once
	lines []Line
}

// Lines is like Read, but reads each text only once for all readers with the same mode. The
// result is shared and must not be changed.
func (r *Reader) Lines(text string, m Mode) []Line {
	p := r.cached(cacheKey{text, m})
	p.once.Do(func() { p.lines = r.Read(text, m) })
	return p.lines
}

// cached returns the entry of a text, and creates it if necessary.
func (r *Reader) cached(k cacheKey) *cachedText {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p := r.recent.texts[k]; p != nil {
		return p
	}
	p := r.old.texts[k]
	if p == nil {
		p = &cachedText{}
	}
	if len(r.recent.texts) >= maxKeptTexts || r.recent.size+len(k.text) > maxKeptBytes || r.recent.texts == nil {
		r.old, r.recent = r.recent, generation{texts: map[cacheKey]*cachedText{}}
	}
	r.recent.texts[k] = p
	r.recent.size += len(k.text)
	return p
}
