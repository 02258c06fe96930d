package archive

import (
	"encoding/binary"
	"slices"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/room"
)

// A posting packs a token and a row's number within its segment into 32 bits.
const (
	rowBits   = 13
	tokenBits = 32 - rowBits
)

// token is a key of the search index. It is the hash of an n-gram or of a name.
type token uint32

// These are the kinds of names that nameToken hashes.
const (
	tokenKindPlace = iota + 1
	tokenKindPartner
	tokenKindAuthor
	tokenKindNick
	tokenKindUser // a user whose erasure would affect the row; see involvedUsers
)

func hashToken(n uint64) token {
	n *= goldenRatio
	return token((n ^ n>>32) * goldenRatio >> (64 - tokenBits))
}

func nameToken[S ~string](kind uint64, name S) token {
	return hashToken(1<<63 | kind<<48 | uint64(hashName(name)))
}

// appendNGrams appends a token for each trigram of text that contains no space. If bigrams is true, it also appends
// two tokens for each bigram that has a CJK character and no space. The second token guards against hash collisions.
// A bigram whose only token collided with a frequent token would be slow to search for.
func appendNGrams(tokens []token, text string, bigrams bool) []token {
	const runeBits = 21
	const noRune = 1<<runeBits - 1 // pads a bigram so that it differs from all trigrams
	var window uint64
	var previous rune
	n := 0
	for _, r := range text {
		window, n = (window<<runeBits|uint64(r))&(1<<63-1), n+1
		if r == ' ' {
			n = 0
		}
		if n >= 3 {
			tokens = append(tokens, hashToken(window))
		}
		if bigrams && n >= 2 && (isCJK(previous) || isCJK(r)) {
			pair := window | noRune<<(2*runeBits)
			tokens = append(tokens, hashToken(pair), hashToken(pair|1<<63))
		}
		previous = r
	}
	return tokens
}

// isCJK reports whether r is a Chinese, Japanese or Korean character. Many words in these languages have only two
// characters.
func isCJK(r rune) bool {
	return r >= '々' && unicode.In(r, unicode.Han, unicode.Hangul, unicode.Hiragana, unicode.Katakana)
}

// indexer holds the search index settings and the Bloom filter of erasure scopes. All connections share it.
type indexer struct {
	fold          func(string) string
	fingerprint   func() uint32 // changes whenever the tokenization rules change
	segmentRows   int64
	stepWork      int
	roundInterval time.Duration // min time between the starts of two indexing rounds
	scopes        scopeFilter
}

func newIndexer(fold func(string) string) *indexer {
	x := &indexer{fold: fold, segmentRows: 1 << rowBits, stepWork: stepWork, roundInterval: 5 * time.Second}
	x.fingerprint = sync.OnceValue(x.computeFingerprint)
	return x
}

// computeFingerprint returns a checksum that changes when the folding or tokenization rules change. It is computed
// from the tokens of some sample rows. The samples do not contain every character, because folding them all would be
// slow. The checksum therefore also includes the versions of the Unicode tables.
func (x *indexer) computeFingerprint() uint32 {
	const alphabetsEnd = 0x3100 // the sample includes every character below this code point
	var characters []rune
	for r := ' '; r < 0x30000; r += 1 + r/alphabetsEnd*50 {
		characters = append(characters, r)
	}
	sample := []byte(unicode.Version + norm.Version)
	for i, text := range []string{
		string(characters), "one\ttwo\nthree", "re**start**ed, *one*, _two_, __three__, ~~four~~, \\*five\\*", ":tada: (:+1:) :1234: :orca:",
		"(`code`)", "```go\ncode\n```", "([link](https://example.org))", "> quote\n- item\n# title",
	} {
		r := archival.Row{Place: room.Conversation("one", "other"), Message: history.Message{From: "one", Nick: "Name", Text: text, Emote: i == 1}}
		for _, t := range x.appendTokens(nil, &r) {
			sample = binary.BigEndian.AppendUint32(sample, uint32(t))
		}
	}
	return checksum(0, sample)
}

// appendTokens appends the tokens of a row.
func (x *indexer) appendTokens(tokens []token, r *archival.Row) []token {
	tokens = append(tokens, nameToken(tokenKindPlace, r.Place), nameToken(tokenKindAuthor, r.From), nameToken(tokenKindNick, x.fold(r.Nick)))
	if one, other, private := room.Partners(r.Place); private {
		tokens = append(tokens, nameToken(tokenKindPartner, one), nameToken(tokenKindPartner, other))
	}
	for _, who := range involvedUsers(r) {
		tokens = append(tokens, nameToken(tokenKindUser, who))
	}
	return appendNGrams(tokens, x.fold(r.Sentence()), true)
}

// indexStateAfterReplace returns whether an up-to-date search index stays exact, becomes stale or becomes incomplete
// when the row old is replaced by its new version r.
func (x *indexer) indexStateAfterReplace(old, r *archival.Row) indexState {
	oldTokens, newTokens := x.appendTokens(nil, old), x.appendTokens(nil, r)
	slices.Sort(oldTokens)
	slices.Sort(newTokens)
	oldTokens, newTokens = slices.Compact(oldTokens), slices.Compact(newTokens)
	if slices.Equal(oldTokens, newTokens) {
		return indexExact
	}
	for _, t := range newTokens {
		if _, found := slices.BinarySearch(oldTokens, t); !found {
			return indexIncomplete
		}
	}
	return indexStale
}

// clause is a set of tokens. A row satisfies the clause if it has at least one of them.
type clause struct {
	tokens []token
	rows   int // number of matching rows in the most recently searched segment
}

// queryClauses returns the search index clauses for q. It returns none if q filters only by place, because SQLite's
// indexes cover places.
func queryClauses(q *archival.Query) (clauses []clause) {
	const maxGrams = 64
	var grams, authors, places []token
	for _, term := range q.Terms {
		if utf8.ValidString(term) { // invalid UTF-8 may match part of a character
			grams = appendNGrams(grams, term, utf8.RuneCountInString(term) == 2) // trigrams make bigrams redundant for longer terms
		}
	}
	slices.Sort(grams)
	grams = slices.Compact(grams)
	for _, t := range grams[:min(len(grams), maxGrams)] {
		clauses = append(clauses, clause{tokens: []token{t}})
	}
	for _, who := range q.Authors {
		authors = append(authors, nameToken(tokenKindAuthor, who))
	}
	for _, name := range q.Nicks {
		authors = append(authors, nameToken(tokenKindNick, name))
	}
	if len(authors) > 0 {
		clauses = append(clauses, clause{tokens: authors})
	}
	if len(clauses) == 0 || q.Everywhere {
		return clauses
	}
	for _, s := range q.Spans {
		places = append(places, nameToken(tokenKindPlace, s.Place))
	}
	if q.Partner != "" {
		places = append(places, nameToken(tokenKindPartner, q.Partner))
	}
	return append(clauses, clause{tokens: places})
}
