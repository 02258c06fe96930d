package words

import "strings"

// CorrectTypo returns the first name that is within one edit of input. The case of input is ignored.
func CorrectTypo(input string, names []string) (string, bool) {
	input = strings.ToLower(input)
	for _, name := range names {
		if max(len(name)-len(input), len(input)-len(name)) <= 1 && EditDistance(input, name) <= 1 {
			return name, true
		}
	}
	return "", false
}

// EditDistance returns the number of insertions, deletions, substitutions and transpositions of adjacent bytes that
// are needed to turn a into b.
func EditDistance(a, b string) int {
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
