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

// A posting is a token and the number of a row in its segment, in 32 bits.
const (
	rowBits   = 13
	tokenBits = 32 - rowBits
)

// token is the hash of something by which the index finds a row.
type token uint32

// The kinds of names that are tokens.
const (
	ofPlace = iota + 1
	ofPartner
	ofAuthor
	ofNick
	ofPerson // see people
)

func tokenOf(n uint64) token {
	n *= golden
	return token((n ^ n>>32) * golden >> (64 - tokenBits))
}

func nameToken[S ~string](kind uint64, name S) token {
	return tokenOf(1<<63 | kind<<48 | uint64(hash(name)))
}

// appendGrams appends a token for each three characters in a row that have no space. With pairs, it also appends two for
// each two such characters of which one is a syllable. A single one would equal a frequent token for some pairs, and a
// search for them would be slow.
func appendGrams(tokens []token, text string, pairs bool) []token {
	const runeBits = 21
	const noRune = 1<<runeBits - 1 // precedes a pair, so that it differs from all trigrams
	var window uint64
	var previous rune
	n := 0
	for _, r := range text {
		window, n = (window<<runeBits|uint64(r))&(1<<63-1), n+1
		if r == ' ' {
			n = 0
		}
		if n >= 3 {
			tokens = append(tokens, tokenOf(window))
		}
		if pairs && n >= 2 && (isSyllable(previous) || isSyllable(r)) {
			pair := window | noRune<<(2*runeBits)
			tokens = append(tokens, tokenOf(pair), tokenOf(pair|1<<63))
		}
		previous = r
	}
	return tokens
}

// isSyllable reports whether a character is of Chinese, Japanese or Korean, in which many words have only two.
func isSyllable(r rune) bool {
	return r >= '々' && unicode.In(r, unicode.Han, unicode.Hangul, unicode.Hiragana, unicode.Katakana)
}

// indexer has the settings of the search index, and the filter of erasures. All connections share it.
type indexer struct {
	fold        func(string) string
	fingerprint func() uint32 // changes with the tokens that rows get
	segmentRows int64
	stepWork    int
	pause       time.Duration // between the beginnings of two rounds of indexing
	scopes      scopeFilter
}

func newIndexer(fold func(string) string) *indexer {
	x := &indexer{fold: fold, segmentRows: 1 << rowBits, stepWork: stepWork, pause: 5 * time.Second}
	x.fingerprint = sync.OnceValue(x.sampleChecksum)
	return x
}

// sampleChecksum returns a checksum of the tokens of some rows, which stand for the rules of folding and of the index.
// Folding all characters would take long, so the versions of Unicode stand for its tables.
func (x *indexer) sampleChecksum() uint32 {
	const alphabetsEnd = 0x3100 // the sample has each character before it
	var characters []rune
	for r := ' '; r < 0x30000; r += 1 + r/alphabetsEnd*50 {
		characters = append(characters, r)
	}
	sample := []byte(unicode.Version + norm.Version)
	for i, text := range []string{
		string(characters), "one\ttwo\nthree", "re**start**ed, *one*, _two_, __three__, ~~four~~, \\*five\\*", "(:tada:) (:+1:)",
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
	tokens = append(tokens, nameToken(ofPlace, r.Place), nameToken(ofAuthor, r.From), nameToken(ofNick, x.fold(r.Nick)))
	if one, other, private := room.Partners(r.Place); private {
		tokens = append(tokens, nameToken(ofPartner, one), nameToken(ofPartner, other))
	}
	for _, who := range people(r) {
		tokens = append(tokens, nameToken(ofPerson, who))
	}
	return appendGrams(tokens, x.fold(r.Sentence()), true)
}

// effect returns what becomes of an index when one of its rows is replaced.
func (x *indexer) effect(old, r *archival.Row) state {
	had, has := x.appendTokens(nil, old), x.appendTokens(nil, r)
	slices.Sort(had)
	slices.Sort(has)
	had, has = slices.Compact(had), slices.Compact(has)
	if slices.Equal(had, has) {
		return exact
	}
	for _, t := range has {
		if _, found := slices.BinarySearch(had, t); !found {
			return incomplete
		}
	}
	return stale
}

// clause is tokens of which a row must have one.
type clause struct {
	tokens []token
	rows   int // how many had one in the segment that was searched last
}

// clausesOf returns the clauses of a query, or none if it has only places, which have their own indexes.
func clausesOf(q *archival.Query) (clauses []clause) {
	const maxGrams = 64
	var grams, authors, places []token
	for _, term := range q.Terms {
		if utf8.ValidString(term) { // other bytes may match parts of characters
			grams = appendGrams(grams, term, utf8.RuneCountInString(term) == 2) // a trigram implies its pairs
		}
	}
	slices.Sort(grams)
	grams = slices.Compact(grams)
	for _, t := range grams[:min(len(grams), maxGrams)] {
		clauses = append(clauses, clause{tokens: []token{t}})
	}
	for _, who := range q.Authors {
		authors = append(authors, nameToken(ofAuthor, who))
	}
	for _, name := range q.Names {
		authors = append(authors, nameToken(ofNick, name))
	}
	if len(authors) > 0 {
		clauses = append(clauses, clause{tokens: authors})
	}
	if len(clauses) == 0 || q.Everywhere {
		return clauses
	}
	for _, s := range q.Spans {
		places = append(places, nameToken(ofPlace, s.Place))
	}
	if q.Partner != "" {
		places = append(places, nameToken(ofPartner, q.Partner))
	}
	return append(clauses, clause{tokens: places})
}
