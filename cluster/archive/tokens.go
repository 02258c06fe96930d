package archive

import (
	"slices"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"moniker/fsm/archival"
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

// appendTrigrams appends a token for each three characters in a row that have no space.
func appendTrigrams(tokens []token, text string) []token {
	var window uint64
	n := 0
	for _, r := range text {
		window, n = (window<<21|uint64(r))&(1<<63-1), n+1
		if r == ' ' {
			n = 0
		} else if n >= 3 {
			tokens = append(tokens, tokenOf(window))
		}
	}
	return tokens
}

// indexer has the settings of the search index, and the filter of erasures. All connections share it.
type indexer struct {
	fold        func(string) string
	fingerprint func() uint32 // changes with fold
	segmentRows int64
	stepWork    int
	pause       time.Duration // between the beginnings of two rounds of indexing
	scopes      scopeFilter
}

func newIndexer(fold func(string) string) *indexer {
	return &indexer{fold: fold, segmentRows: 1 << rowBits, stepWork: stepWork, pause: 5 * time.Second, fingerprint: sync.OnceValue(func() uint32 {
		// Folding all characters would take long. The versions stand for the tables, and a sample for the rules.
		const markup = "**a** _b_ [c](https://d) :tada:\n```\ne\n```"
		var sample []rune
		for r := rune(' '); r < 0x20000; r += 1 + r/0x600*5 {
			sample = append(sample, r)
		}
		return checksum(0, []byte(unicode.Version+norm.Version+fold(string(sample))+fold(markup)))
	})}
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
	return appendTrigrams(tokens, x.fold(r.Sentence()))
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
	const maxTrigrams = 64
	var trigrams, authors, places []token
	for _, term := range q.Terms {
		if utf8.ValidString(term) { // other bytes may match parts of characters
			trigrams = appendTrigrams(trigrams, term)
		}
	}
	slices.Sort(trigrams)
	trigrams = slices.Compact(trigrams)
	for _, t := range trigrams[:min(len(trigrams), maxTrigrams)] {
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
