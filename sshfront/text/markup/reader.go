package markup

import (
	"sync"
	"time"
)

const (
	maxCachedTexts = 512       // maximum number of texts in each of the two cache generations
	maxCachedBytes = 256 << 10 // maximum total size of the texts in each generation
)

// Reader parses message markup and caches recent results, so that a message is parsed only once for all users on a
// node. It is safe for concurrent use. Create one per node with NewReader.
type Reader struct {
	now func() time.Time

	mu              sync.Mutex
	recent          cacheGeneration
	old             cacheGeneration
	highlightBudget highlightBudget
}

// NewReader returns a Reader that measures the time spent on syntax highlighting with the given clock function. If
// the function is nil, code is not highlighted.
func NewReader(now func() time.Time) *Reader {
	return &Reader{now: now}
}

// cacheGeneration is one of the two generations of the parse cache. A generation is evicted all at once.
type cacheGeneration struct {
	texts map[cacheKey]*cachedText
	size  int
}

type cacheKey struct {
	text string
	mode Mode
}

// cachedText holds the lazily computed result of parsing one text.
type cachedText struct {
	once  sync.Once
	lines []Line
}

// Lines parses text and caches the result by text and mode. The returned slice is shared and must not be modified.
func (r *Reader) Lines(text string, m Mode) []Line {
	p := r.getOrCreateEntry(cacheKey{text, m})
	p.once.Do(func() { p.lines = r.Read(text, m) })
	return p.lines
}

// getOrCreateEntry returns the cache entry for k, creating it if necessary.
func (r *Reader) getOrCreateEntry(k cacheKey) *cachedText {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p := r.recent.texts[k]; p != nil {
		return p
	}
	p := r.old.texts[k]
	if p == nil {
		p = &cachedText{}
	}
	if len(r.recent.texts) >= maxCachedTexts || r.recent.size+len(k.text) > maxCachedBytes || r.recent.texts == nil {
		r.old, r.recent = r.recent, cacheGeneration{texts: map[cacheKey]*cachedText{}}
	}
	r.recent.texts[k] = p
	r.recent.size += len(k.text)
	return p
}
