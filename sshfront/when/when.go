// Package when reads points in time, in every form that moniker prints and as people write them:
// 2026-03-05T08:00:00Z, Thu 5 Mar 08:00, 3月5日, yesterday, 3 min ago. Every command that takes a time
// uses it.
//
// The caller passes the present time in the zone of texts that name none.
// A text with two sensible meanings is refused. Each error is a whole sentence for people.
package when

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"golang.org/x/text/width"

	"moniker/fsm/id"
	"moniker/sshfront/amount"
	"moniker/sshfront/internal/words"
	"moniker/sshfront/lang"
	"moniker/sshfront/plain"
)

const (
	// MaxWords is the most words that Words counts.
	MaxWords = 8

	maxInput = 1 << 10 // bytes; a longer text is refused unread
)

var (
	agoSuffix  = regexp.MustCompile(`(?i) ago$| ?[以之]?前$`)
	wholeDays  = regexp.MustCompile(`(?i)^(\d{1,4}) ?(?:d|days?|天)$`)
	dateOrSpan = regexp.MustCompile(`^(?:\d+ ?[月日]|\d{4} ?年)`) // 3月 is March to most users, and 5日 the fifth
	backupName = regexp.MustCompile(`^\S*moniker-(\d{8}T\d{6}Z)-\S+$`)
	unixTime   = regexp.MustCompile(`^[12]\d{9}(?:\d{3}){0,2}$`) // seconds, milliseconds or microseconds
)

// Time is a year, a month, a day or an instant. End is not part of it, and equals Start for an instant.
type Time struct {
	Start, End time.Time

	precision time.Duration // of a time of day; 0 for other times
}

func instant(at time.Time, precision time.Duration) Time { return Time{at, at, precision} }

// IsInstant reports whether t is a time of day or a time ago.
func (t Time) IsInstant() bool { return t.Start.Equal(t.End) }

// Bound returns a time as the bound of a query. It is never zero, which stands for an open bound.
func Bound(t time.Time) id.Wall { return id.Wall(max(t.UnixMicro(), 1)) }

// NotTimeError is the error for a text that is no time and does not begin like one.
type NotTimeError struct{ *lang.Phrase }

// Parse reads a time. A text without a zone is in the zone of now.
func Parse(typed string, now time.Time) (Time, error) {
	text := clean(typed)
	if at, ok := parseStamp(text); ok {
		return instant(at, time.Second), nil
	}
	if f, ok := scan(text, now.Location()); ok {
		return f.resolve(now)
	}
	span := agoSuffix.ReplaceAllString(text, "")
	switch d, err := amount.Span(strings.ToLower(span)); {
	case d == amount.Forever, err != nil && strings.IndexAny(text, "0123456789") != 0:
		return Time{}, NotTimeError{lang.New("%.40s is not a date. Write it as in 2026-03-05.", text)}
	case err != nil, span == "0", dateOrSpan.MatchString(span):
		return Time{}, unclear(text)
	case amount.MayMeanMonths(span):
		return Time{}, lang.New("%.40s can mean minutes or months. Write min or mo.", text)
	default:
		return instant(now.Add(-d), 0), nil
	}
}

// During reads a time that has a length. A time of day stands for its minute or its second, and 2d for the
// day before yesterday. Other times ago are refused.
func During(typed string, now time.Time) (Time, error) {
	text := clean(typed)
	if m := wholeDays.FindStringSubmatch(agoSuffix.ReplaceAllString(text, "")); m != nil {
		date := dateOf(now).AddDate(0, 0, -number(m[1]))
		return days(date, date.AddDate(0, 0, 1), now.Location()), nil
	}
	t, err := Parse(text, now)
	t.End = t.End.Add(t.precision)
	if err == nil && t.IsInstant() {
		return Time{}, lang.New("%.40s is not a day. Use before: or after: with it.", text)
	}
	return t, err
}

// Range reads the values of --since and --until. The range includes a day that until names, and ends before
// an instant. An empty text and "forever" give zero, which is an open bound.
func Range(since, until string, now time.Time) (from, to id.Wall, err error) {
	if !isOpen(since) {
		t, err := Parse(since, now)
		if err != nil {
			return 0, 0, err
		}
		from = Bound(t.Start)
	}
	if !isOpen(until) {
		t, err := Parse(until, now)
		if err != nil {
			return 0, 0, err
		}
		to = Bound(t.End)
	}
	return from, to, nil
}

func isOpen(bound string) bool {
	d, _ := amount.Span(clean(bound))
	return bound == "" || d == amount.Forever
}

// Words returns how many of the first words have the form of one time, or 1 if no two of them do. Parse may
// still refuse that time.
func Words(all []string, local *time.Location) int {
	for n := min(len(all), MaxWords); n > 1; n-- {
		text := clean(strings.Join(all[:n], " "))
		_, dated := scan(text, local)
		_, notSpan := amount.Span(agoSuffix.ReplaceAllString(text, ""))
		if dated || notSpan == nil {
			return n
		}
	}
	return 1
}

// IsStamp reports whether a text has a form that only programs print, such as 2026-03-05 08:00:00.
func IsStamp(typed string) bool {
	_, is := parseStamp(clean(typed))
	return is
}

// parseStamp reads the forms of JSON, of the output of commands and of file names, which do not depend on the reader's zone.
func parseStamp(text string) (time.Time, bool) {
	if unixTime.MatchString(text) {
		micros, _ := strconv.ParseInt((text + "000000")[:16], 10, 64)
		return time.UnixMicro(micros), true
	}
	text = backupName.ReplaceAllString(text, "$1")
	for _, layout := range []string{time.RFC3339, time.DateTime, "20060102T150405Z", "20060102-150405.000"} {
		if at, err := time.Parse(layout, text); err == nil {
			return at, true
		}
	}
	return time.Time{}, false
}

// clean returns a text without colours, with signs of the usual width and with single blanks.
func clean(typed string) string {
	if len(typed) > maxInput {
		return "..."
	}
	return words.OneLine(width.Fold.String(plain.Text(typed)))
}

func unclear(text string) error {
	return lang.New("%.40s is not a clear date. Write the year first, as in 2026-03-05 or 2026-03-05T08:00, or today, yesterday or 2d.", text)
}
