package chat

import (
	"slices"
	"strings"
	"time"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm/id"
	"moniker/sshfront/amount"
	"moniker/sshfront/internal/words"
	"moniker/sshfront/lang"
	"moniker/sshfront/render"
)

func micro(d id.Duration) time.Duration { return time.Duration(d) * time.Microsecond }

func ago(d id.Duration) lang.Span { return lang.Span(render.Ago(micro(d))) }

// span formats a span that a user has typed, without rounding.
func span(d id.Duration) lang.Span { return lang.Span(amount.FormatSpan(micro(d))) }

func exact(d id.Duration) lang.Span { return lang.Span(render.Exact(micro(d))) }

func count(n int) string { return render.Thousands(int64(n)) }

func utc(w id.Wall) string { return time.UnixMicro(int64(w)).UTC().Format("15:04") }

// flow returns head and items, with sep between the items, in rows of width cells; 0 means
// one row. All rows but the first are indented by indent cells. Rows break only between items. If sep
// is a blank, the items are prose, which also breaks between Chinese characters.
func flow(width, indent int, head string, items []string, sep string) string {
	mark := strings.TrimRight(sep, " ")
	var b strings.Builder
	b.WriteString(head)
	col, gap := displaywidth.String(head), ""
	for i, item := range items {
		if i < len(items)-1 {
			item += mark
		}
		pieces := []string{item}
		if sep == " " {
			pieces = render.Pieces(item)
		}
		for j, piece := range pieces {
			cells := displaywidth.String(piece)
			if width > 0 && i+j > 0 && col+len(gap)+cells > width {
				b.WriteString("\n" + strings.Repeat(" ", indent))
				col, gap = indent, ""
			}
			b.WriteString(gap + piece)
			col, gap = col+len(gap)+cells, ""
		}
		if !strings.HasSuffix(item, "，") && !strings.HasSuffix(item, "；") { // these have their blank built in
			gap = sep[len(mark):]
		}
	}
	return b.String()
}

// sentence returns text in rows of the user's terminal that break between words.
func (c Call) sentence(text string) string { return flow(c.Width, 0, "", render.Words(text), " ") }

// table returns rows below their titles, laid out for the user's terminal. The first column
// is cut if not even that fits.
func (c Call) table(columns []render.Column, rows [][]string) string {
	columns[0].Cut = true
	return strings.TrimSuffix(render.Table{Columns: columns, Rows: rows}.Text(c.Width, false), "\n")
}

// comma returns what stands between the items of a list.
func (c Call) comma() string { return c.Lang.Text(", ") }

// allOf returns a list for use in a sentence: "alice, bob and carol".
func (c Call) allOf(list []string) string {
	if n := len(list) - 1; n > 0 {
		return c.Lang.Text("%s and %s", strings.Join(list[:n], c.comma()), list[n])
	}
	return strings.Join(list, "")
}

// oneOf returns a list for use in a sentence: "on, mentions or off".
func (c Call) oneOf(list []string) string {
	if n := len(list) - 1; n > 0 {
		return c.Lang.Text("%s or %s", strings.Join(list[:n], c.comma()), list[n])
	}
	return strings.Join(list, "")
}

// padTo fills s with blanks up to a number of cells.
func padTo(cells int, s string) string {
	return s + strings.Repeat(" ", max(cells-displaywidth.String(s), 0))
}

// atMost returns the first n items. If there are more, the last one says how many.
func (c Call) atMost(n int, list []string) []string {
	if len(list) <= n {
		return list
	}
	cut := slices.Clone(list[:n])
	cut[n-1] = c.Lang.Text("%s and %s more", cut[n-1], count(len(list)-n))
	return cut
}

// withPrefix returns the words that begin with prefix, in upper or lower case.
func withPrefix(all []string, prefix string) (found []string) {
	for _, w := range all {
		if strings.HasPrefix(strings.ToLower(w), strings.ToLower(prefix)) {
			found = append(found, w)
		}
	}
	return found
}

// tooLong says that a text has more characters than it can have. what is a phrase or the name
// of a setting.
func tooLong(c Call, what any, has, limit int) string {
	return c.Lang.Text("%s can have at most %s characters. Yours has %s.", what, count(limit), count(has))
}

// shorten returns as much of a line as its author needs to recognise it.
func shorten(line string) string {
	const limit = 60
	short, rest, more := strings.Cut(line, "\n")
	if displaywidth.String(short) > limit || (more && strings.TrimSpace(rest) != "") {
		return strings.TrimRight(displaywidth.TruncateString(short, limit, ""), " ") + " ..."
	}
	return short
}

// OneLine returns text without line breaks and with single blanks.
func OneLine(text string) string { return strings.Join(strings.FieldsFunc(text, words.IsBlank), " ") }
