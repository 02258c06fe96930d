package chat

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm/id"
	"moniker/sshfront/amount"
	"moniker/sshfront/internal/words"
	"moniker/sshfront/render"
)

func micro(d id.Duration) time.Duration { return time.Duration(d) * time.Microsecond }

func ago(d id.Duration) string { return render.Ago(micro(d)) }

// span formats a span that a user has typed, without rounding.
func span(d id.Duration) string { return amount.FormatSpan(micro(d)) }

func exact(d id.Duration) string { return render.Exact(micro(d)) }

func count(n int) string { return render.Thousands(int64(n)) }

func plural(n int, what string) string { return render.Plural(n, what) }

func utc(w id.Wall) string { return time.UnixMicro(int64(w)).UTC().Format("15:04") }

// flow returns head and items, with sep between the items, in rows of width cells; 0 means
// one row. Rows break only between items, and all but the first are indented by indent cells.
func flow(width, indent int, head string, items []string, sep string) string {
	mark := strings.TrimRight(sep, " ")
	gap := sep[len(mark):]
	var b strings.Builder
	b.WriteString(head)
	col := displaywidth.String(head)
	for i, item := range items {
		if i < len(items)-1 {
			item += mark
		}
		cells := displaywidth.String(item)
		switch {
		case i == 0:
		case width > 0 && col+len(gap)+cells > width:
			b.WriteString("\n" + strings.Repeat(" ", indent))
			col = indent
		default:
			b.WriteString(gap)
			col += len(gap)
		}
		b.WriteString(item)
		col += cells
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

// enumerate returns a list for use in a sentence: "on, mentions or off" if last is "or".
func enumerate(list []string, last string) string {
	n := len(list) - 1
	if n <= 0 {
		return strings.Join(list, "")
	}
	return strings.Join(list[:n], ", ") + " " + last + " " + list[n]
}

// atMost returns the first n items. If there are more, the last one says how many.
func atMost(n int, list []string) []string {
	if len(list) <= n {
		return list
	}
	cut := slices.Clone(list[:n])
	cut[n-1] += " and " + count(len(list)-n) + " more"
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

// tooLong says that a text has more characters than it can have.
func tooLong(what string, has, limit int) string {
	return fmt.Sprintf("%s can have at most %s characters. Yours has %s.", what, count(limit), count(has))
}

// shorten returns as much of a line as its author needs to recognise it.
func shorten(line string) string {
	const limit = 60
	short, rest, more := strings.Cut(line, "\n")
	if displaywidth.String(short) > limit || more && strings.TrimSpace(rest) != "" {
		return strings.TrimRight(displaywidth.TruncateString(short, limit, ""), " ") + " ..."
	}
	return short
}

// oneLine returns text without line breaks and with single blanks.
func oneLine(text string) string { return strings.Join(strings.FieldsFunc(text, words.IsBlank), " ") }
