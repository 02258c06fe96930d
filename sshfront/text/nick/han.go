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
	simplifiedForms = sync.OnceValue(func() []hanPair { return parseHanTable(hanTables, "[simplified]") })
	variantForms    = sync.OnceValue(func() []hanPair { return parseHanTable(hanTables, "[variants]") })
)

// hanPair maps a Chinese character to its canonical form. Tables of pairs are sorted by the source character.
type hanPair struct{ from, to rune }

// parseHanTable returns the pairs listed in text under the given section heading.
func parseHanTable(text, heading string) (pairs []hanPair) {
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

// FoldHan maps a Chinese character to the canonical form that is used to detect look-alike nicknames. It returns
// other characters unchanged.
func FoldHan(r rune) rune { return commonVariant(toSimplified(r)) }

// toSimplified returns the simplified form of a Chinese character.
func toSimplified(r rune) rune { return lookupHanForm(simplifiedForms, r) }

// commonVariant returns the most common of the simplified characters that look like r.
func commonVariant(r rune) rune { return lookupHanForm(variantForms, r) }

// lookupHanForm returns the character to which table maps r, or r itself if the table has no entry.
func lookupHanForm(table func() []hanPair, r rune) rune {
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

// Unfolded returns n with its skeletons (the forms used to detect look-alikes) computed by the rules of release
// 0.2.0. That release treats variants such as 靑 and 青 as different characters. The result matches the skeletons
// that 0.2.0 has stored.
func Unfolded(n Nickname) Nickname {
	n.Skeletons = computeSkeletons(n.Display, n.Key, unfoldedSkeleton)
	return n
}

// maxVariants limits the number of variant spellings that are generated for one skeleton.
const maxVariants = 1024

// Variants yields the forms of n that must be checked to find look-alike nicknames stored by release 0.2.0. It yields
// n, then Unfolded(n) if that differs, and then a copy of n for each variant spelling of its skeletons. If n has no
// Chinese characters with variants, it yields only n.
func Variants(n Nickname) iter.Seq[Nickname] {
	return func(yield func(Nickname) bool) {
		if !yield(n) {
			return
		}
		if own := Unfolded(n); own != n && !yield(own) {
			return
		}
		for i, skeleton := range slices.Compact(slices.Clone(n.Skeletons[:])) {
			for _, s := range variantSpellings(skeleton)[1:] {
				other := n
				other.Skeletons[i] = s
				if !yield(other) {
					return
				}
			}
		}
	}
}

// variantSpellings returns skeleton, followed by the strings obtained by replacing any of its Chinese characters with
// their variants. It returns at most maxVariants strings.
func variantSpellings(skeleton string) []string {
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
