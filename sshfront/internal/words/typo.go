package words

import "strings"

// TypoOf returns the first of names that is at most one edit from typed, in upper or lower case.
func TypoOf(typed string, names []string) (string, bool) {
	typed = strings.ToLower(typed)
	for _, name := range names {
		if max(len(name)-len(typed), len(typed)-len(name)) <= 1 && Distance(typed, name) <= 1 {
			return name, true
		}
	}
	return "", false
}

// Distance returns how many insertions, deletions, replacements and swaps of neighbours turn
// a into b.
func Distance(a, b string) int {
	rows := make([][]int, len(a)+1)
	for i := range rows {
		rows[i] = make([]int, len(b)+1)
		rows[i][0] = i
	}
	for j := range rows[0] {
		rows[0][j] = j
	}
	for i := 1; i <= len(a); i++ {
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			d := min(rows[i-1][j]+1, rows[i][j-1]+1, rows[i-1][j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				d = min(d, rows[i-2][j-2]+1)
			}
			rows[i][j] = d
		}
	}
	return rows[len(a)][len(b)]
}
