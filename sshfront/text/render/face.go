package render

import (
	"slices"

	"moniker/sshfront/text/markup"
	"moniker/sshfront/text/match"
)

// appendFace appends the SGR sequences that enable face f. Syntax highlighting reuses the nickname colours, because
// they are readable on the background. The Mono theme uses only bold, dim and underline.
func (st Style) appendFace(dst []byte, f markup.Face) []byte {
	if !st.Color || f == 0 {
		return dst
	}
	mono := st.Theme == Mono
	if f&markup.Bold != 0 || (mono && f&(markup.Keyword|markup.Name) != 0) {
		dst = st.appendSGR(dst, 1)
	}
	if f&markup.Faint != 0 {
		dst = st.appendSGR(dst, 2)
	}
	if f&markup.Italic != 0 {
		if mono || st.Few { // use underline, because old terminals ignore italics or show them as inverse video
			dst = st.appendSGR(dst, 4)
		} else {
			dst = st.appendSGR(dst, 3)
		}
	}
	switch f &^ (markup.Bold | markup.Faint | markup.Italic) {
	case markup.Code:
		return st.appendColor(dst, 1)
	case markup.Keyword:
		return st.appendColor(dst, 6)
	case markup.Literal:
		return st.appendColor(dst, 0)
	case markup.Number:
		return st.appendColor(dst, 10)
	case markup.Name:
		return st.appendColor(dst, 2)
	}
	return dst
}

// highlightMatches returns a copy of lines with the user's mentions and the given search words in bold. It does not
// modify its input, which is shared between users. The cost depends on the length of the lines, not on the number of
// matches.
func highlightMatches(lines []markup.Line, search match.MentionSearch, words []string) []markup.Line {
	lines = slices.Clone(lines)
	text := joinLines(lines)
	matched := make([]bool, len(text))
	for ofTerm := range match.TermMatches(text, words) {
		for i := range matched {
			matched[i] = matched[i] || ofTerm[i]
		}
	}
	for from, to := range search.All(text, false, nil) {
		for at := from; at < to; at++ {
			matched[at] = true
		}
	}
	for i := range lines {
		l := &lines[i]
		bold := matched[:len(l.Text)]
		matched = matched[len(l.Text)+1:]
		if slices.Contains(bold, true) {
			l.Runs = applyBoldToRuns(l.Runs, bold)
		}
	}
	return lines
}

// applyBoldToRuns returns a copy of runs, split as needed so that byte i is bold wherever bold[i] is true.
func applyBoldToRuns(runs []markup.Run, bold []bool) []markup.Run {
	if len(runs) == 0 {
		runs = []markup.Run{{End: len(bold)}}
	}
	out := make([]markup.Run, 0, len(runs)+2)
	start := 0
	for _, r := range runs {
		for start < r.End {
			end := start + 1
			for end < r.End && bold[end] == bold[start] {
				end++
			}
			face := r.Face
			if bold[start] {
				face |= markup.Bold
			}
			out = append(out, markup.Run{End: end, Face: face})
			start = end
		}
	}
	return out
}
