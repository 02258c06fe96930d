package nick

import (
	"cmp"
	_ "embed"
	"iter"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"
)

// hanTables is the output of makehan.go. The file names its source and its licence.
//
//go:embed han.txt
var hanTables string

var (
	simplifiedForms = sync.OnceValue(func() []hanPair { return parseHan(hanTables, "[simplified]") })
	variantForms    = sync.OnceValue(func() []hanPair { return parseHan(hanTables, "[variants]") })
)

// hanPair is a character and the form that replaces it. Tables are sorted by from.
type hanPair struct{ from, to rune }

// parseHan returns the pairs of the table that has a heading.
func parseHan(text, heading string) (pairs []hanPair) {
	inside := false
	for line := range strings.Lines(text) {
		switch {
		case line[0] == '[':
			inside = strings.TrimSpace(line) == heading
		case inside && line[0] != '#':
			for field := range strings.FieldsSeq(line) {
				pair := []rune(field)
				pairs = append(pairs, hanPair{pair[0], pair[1]})
			}
		}
	}
	return pairs
}

// FoldHan returns the form that a Chinese character has in skeletons. Other characters stay as they are.
func FoldHan(r rune) rune { return commonVariant(simplify(r)) }

// simplify returns the simplified form of a Chinese character.
func simplify(r rune) rune { return lookUp(simplifiedForms, r) }

// commonVariant returns the most common of the simplified characters that look like r.
func commonVariant(r rune) rune { return lookUp(variantForms, r) }

// lookUp returns the character that a table pairs with r, or else r.
func lookUp(table func() []hanPair, r rune) rune {
	const firstHan = '\u3400'
	if r < firstHan {
		return r
	}
	pairs := table()
	at, found := slices.BinarySearchFunc(pairs, r, func(p hanPair, r rune) int { return cmp.Compare(p.from, r) })
	if !found {
		return r
	}
	return pairs[at].to
}

// Unfolded returns n with the skeletons of release 0.2.0, in which variants such as 靑 and 青 differ.
// States and nodes of that release have such skeletons.
func Unfolded(n Name) Name {
	n.Skeletons = skeletonsOf(n.Display, n.Key, unfoldedSkeleton)
	return n
}

// maxVariants bounds the work for a name that has many characters with variants.
const maxVariants = 1024

// Variants yields n, and then n with each skeleton that release 0.2.0 gives to a name that looks like
// it, that of n itself first. A name without Chinese variants yields only itself.
func Variants(n Name) iter.Seq[Name] {
	return func(yield func(Name) bool) {
		if !yield(n) {
			return
		}
		if own := Unfolded(n); own != n && !yield(own) {
			return
		}
		for i, skeleton := range slices.Compact(slices.Clone(n.Skeletons[:])) {
			for _, s := range spellings(skeleton)[1:] {
				other := n
				other.Skeletons[i] = s
				if !yield(other) {
					return
				}
			}
		}
	}
}

// spellings returns a skeleton, followed by what it becomes if characters are replaced by their variants.
func spellings(skeleton string) []string {
	all := [][]rune{[]rune(skeleton)}
	for i, r := range all[0] {
		if r < utf8.RuneSelf {
			continue
		}
		before := all
		for _, p := range variantForms() {
			if p.to == r {
				for _, s := range before[:min(len(before), maxVariants-len(all))] {
					all = append(all, slices.Replace(slices.Clone(s), i, i+1, p.from))
				}
			}
		}
	}
	texts := make([]string, len(all))
	for i, s := range all {
		texts[i] = string(s)
	}
	return texts
}
