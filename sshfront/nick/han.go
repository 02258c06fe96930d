package nick

import (
	"iter"
	"slices"
	"strings"
	"unicode/utf8"
)

// FoldHan returns the form that a Chinese character has in skeletons. Other characters stay as they are.
func FoldHan(r rune) rune { return commonVariant(simplify(r)) }

// simplify returns the simplified form of a Chinese character.
func simplify(r rune) rune { return lookUp(simplifiedForms, r) }

// commonVariant returns the most common of the simplified characters that look like r.
func commonVariant(r rune) rune { return lookUp(variantForms, r) }

// lookUp returns the character that a table pairs with r, or else r.
func lookUp(table string, r rune) rune {
	const firstHan = '\u3400'
	if r < firstHan {
		return r
	}
	// The pairs in low are before r, those from high on are not.
	for low, high := 0, len(table); low < high; {
		at := (low + high) / 2
		for at > low && table[at-1] > ' ' {
			at--
		}
		from, size := utf8.DecodeRuneInString(table[at:])
		switch {
		case from == r:
			to, _ := utf8.DecodeRuneInString(table[at+size:])
			return to
		case from > r:
			high = at
		default:
			for low = at + 1; table[low-1] > ' '; {
				low++
			}
		}
	}
	return r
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
		for pair := range strings.FieldsSeq(variantForms) {
			if p := []rune(pair); p[1] == r {
				for _, s := range before[:min(len(before), maxVariants-len(all))] {
					all = append(all, slices.Replace(slices.Clone(s), i, i+1, p[0]))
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
