package render

import (
	"hash/maphash"
	"sync/atomic"
	"time"

	"moniker/sshfront/text/markup"
)

const (
	cacheSets      = 64
	slotsPerSet    = 4       // number of entries in each cache set
	maxCachedBytes = 4 << 10 // maximum combined size of a cached message's text and rendered output
)

// Cache holds recently rendered messages, so that a message is rendered once for all users on a node who have the
// same display settings. It does not cache output that is specific to one user: the user's own messages, messages
// that mention the user, and messages with highlighted search words. A Cache is safe for concurrent use and never
// blocks. It holds at most 1 MiB. Create one per node with NewCache.
type Cache struct {
	drawn  cacheTable[cacheKey, []byte]
	stamps cacheTable[timestampCacheKey, cachedTimestamp]
}

// NewCache returns an empty Cache.
func NewCache() *Cache {
	c := &Cache{}
	c.drawn.seed, c.stamps.seed = maphash.MakeSeed(), maphash.MakeSeed()
	return c
}

// Said holds the content of a chat message, which is the same for all users who view it.
type Said struct {
	Clock string
	Nick  string
	By    string // the author's identity, which determines the colour of the name
	Bare  bool   // the name is shown without colour
	Text  string
	Note  string // a server annotation shown after the text

	// For a reply, Quote is the text of the original message and QuoteBy is its author's nickname. If QuoteBy is
	// empty, Quote instead explains why the original is unavailable.
	Quote, QuoteBy string

	Verbatim bool // the text is shown without markup and emoji, regardless of the user's settings
	Private  bool // the name has the look of a private prompt
}

// cacheKey holds every input that affects how a cached message is rendered.
type cacheKey struct {
	line  Said
	style styleKey
}

// styleKey holds the fields of Style that affect how a cached message is rendered. Cached messages never mention the
// viewing user and have no search words.
type styleKey struct {
	width                                       int
	color, few, wide, noMarkdown, noEmoji, crlf bool
	theme                                       Theme
	ground                                      Ground
	stamps                                      Stamps
	reader                                      *markup.Reader
}

func (st *Style) key() styleKey {
	return styleKey{
		width: st.Width, color: st.Color, few: st.Few, wide: st.Wide, noMarkdown: st.NoMarkdown, noEmoji: st.NoEmoji, crlf: st.CRLF,
		theme: st.Theme, ground: st.Ground, stamps: st.Stamps, reader: st.Reader,
	}
}

// Message appends the rendered message to dst, reusing cached output for users with the same style. mark is '>' if
// the message mentions the viewing user, and ' ' otherwise. own is true if the viewing user is the author.
func (c *Cache) Message(dst []byte, st *Style, s Said, mark byte, own bool) []byte {
	if own || mark != ' ' || len(st.Words) > 0 || len(s.Text)+len(s.Note) > maxCachedBytes {
		return s.draw(dst, st, mark, own)
	}
	d := cacheKey{s, st.key()}
	set := c.drawn.setForKey(d)
	if bytes, ok := set.get(d); ok {
		return append(dst, bytes...)
	}
	from := len(dst)
	dst = s.draw(dst, st, mark, own)
	if n := len(dst) - from; n+len(s.Text)+len(s.Note) <= maxCachedBytes {
		set.put(d, append(make([]byte, 0, n), dst[from:]...))
	}
	return dst
}

func (s *Said) draw(dst []byte, st *Style, mark byte, own bool) []byte {
	style := s.textStyle(st)
	return Message(s.appendQuote(dst, style), style, s.Clock, mark, s.Nick, s.color(), s.Text, s.Note, own)
}

func (s *Said) color() int {
	if s.Private {
		return privateColor
	}
	if s.Bare {
		return -1
	}
	return ColorOf(s.By)
}

// textStyle returns the style in which a user with the settings st sees the message.
func (s *Said) textStyle(st *Style) Style {
	style := *st
	if s.Verbatim {
		style.NoMarkdown, style.NoEmoji = true, true
	}
	return style
}

// appendQuote appends the row above the message, if the message is a reply.
func (s *Said) appendQuote(dst []byte, st Style) []byte {
	switch {
	case s.QuoteBy != "":
		return appendQuoteRow(dst, st, s.Clock, s.QuoteBy+": "+s.Quote)
	case s.Quote != "":
		return appendQuoteRow(dst, st, s.Clock, s.Quote)
	}
	return dst
}

// timestampCacheKey holds every input that affects a formatted timestamp. Fractions of a second are never shown.
type timestampCacheKey struct {
	second int64
	zone   *time.Location
	stamps Stamps
}

type cachedTimestamp struct {
	text string
	day  int64
}

// Stamp returns the formatted timestamp and the day number of t. It caches the results of st.Stamp(t, t) and
// st.Day(t).
func (c *Cache) Stamp(st *Style, t time.Time) (text string, day int64) {
	m := timestampCacheKey{t.Unix(), st.Zone, st.Stamps}
	set := c.stamps.setForKey(m)
	s, ok := set.get(m)
	if !ok {
		s = cachedTimestamp{st.Stamp(t, t), st.Day(t)}
		set.put(m, s)
	}
	return s.text, s.day
}

// cacheTable is a fixed-size, set-associative cache in which new values evict old ones. Lookups compare the full key,
// so a hash collision cannot return a wrong value.
type cacheTable[K comparable, V any] struct {
	seed maphash.Seed
	sets [cacheSets]cacheSet[K, V]
}

type cacheSet[K comparable, V any] struct {
	next  atomic.Uint32
	slots [slotsPerSet]atomic.Pointer[cacheEntry[K, V]]
}

type cacheEntry[K comparable, V any] struct {
	key   K
	value V // must not be modified, because all readers of the cache share the value
}

func (t *cacheTable[K, V]) setForKey(k K) *cacheSet[K, V] {
	return &t.sets[maphash.Comparable(t.seed, k)%cacheSets]
}

func (s *cacheSet[K, V]) get(k K) (v V, ok bool) {
	for i := range s.slots {
		if p := s.slots[i].Load(); p != nil && p.key == k {
			return p.value, true
		}
	}
	return v, false
}

func (s *cacheSet[K, V]) put(k K, v V) {
	s.slots[s.next.Add(1)%slotsPerSet].Store(&cacheEntry[K, V]{k, v})
}
