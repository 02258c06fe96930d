// Package when parses dates and times, in every format that moniker prints and in the forms that users write:
// 2026-03-05T08:00:00Z, Thu 5 Mar 08:00, 3月5日, yesterday, 3 min ago. Every command that takes a time uses it.
// It also parses the names of time zones.
//
// The caller passes the current time, whose zone is the default for input without a zone. Ambiguous input is
// rejected. Each error is a complete user-facing sentence.
package when

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"golang.org/x/text/width"

	"moniker/fsm/id"
	"moniker/sshfront/text/amount"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/plain"
	"moniker/sshfront/text/words"
)

const (
	// MaxWords is the maximum number of words in a time expression that the Words function recognizes.
	MaxWords = 8

	maxInput = 1 << 10 // in bytes; longer input is rejected without being parsed
)

var (
	agoSuffix      = regexp.MustCompile(`(?i) ago$| ?[以之]?前$`)
	wholeDays      = regexp.MustCompile(`(?i)^(\d{1,4}) ?(?:d|days?|天)$`)
	dateOrDuration = regexp.MustCompile(`^(?:\d+ ?[月日]|\d{4} ?年)`) // ambiguous: 3月 can mean March or three months, and 5日 the fifth or five days
	backupName     = regexp.MustCompile(`^\S*moniker-(\d{8}T\d{6}Z)-\S+$`)
	unixTime       = regexp.MustCompile(`^[12]\d{9}(?:\d{3}){0,2}$`) // matches a Unix time in seconds, milliseconds or microseconds
)

// Time represents either a calendar period (a year, a month or a day) or a single instant. A period is the half-open
// interval [Start, End). For an instant, End equals Start.
type Time struct {
	Start, End time.Time

	precision time.Duration // a minute or a second if the input had a time of day, else 0
}

func newInstant(at time.Time, precision time.Duration) Time { return Time{at, at, precision} }

// IsInstant reports whether t is a single point in time, such as "08:00" or "3 min ago".
func (t Time) IsInstant() bool { return t.Start.Equal(t.End) }

// Bound converts t to a timestamp for the start or end of a query's time range. The result is never zero, because
// queries treat zero as no limit.
func Bound(t time.Time) id.Wall { return max(fsmtime.FromTime(t), 1) }

// NotTimeError is returned for input that does not resemble a date or time at all.
type NotTimeError struct{ *lang.Phrase }

// Parse parses a date, a time or a relative time. Input without a zone is interpreted in now.Location().
func Parse(input string, now time.Time) (Time, error) {
	text := normalizeInput(input)
	if at, ok := parseMachineTimestamp(text); ok {
		return newInstant(at, time.Second), nil
	}
	if f, ok := scanDateTime(text, now.Location()); ok {
		return f.resolve(now)
	}
	duration := agoSuffix.ReplaceAllString(text, "")
	switch d, err := amount.Span(strings.ToLower(duration)); {
	case d == amount.Forever, err != nil && strings.IndexAny(text, "0123456789") != 0:
		return Time{}, NotTimeError{lang.New("%.40s is not a date. Write it as in 2026-03-05.", text)}
	case err != nil, duration == "0", dateOrDuration.MatchString(duration):
		return Time{}, unclearDateError(text)
	case amount.MayMeanMonths(duration):
		return Time{}, lang.New("%.40s can mean minutes or months. Write min or mo.", text)
	default:
		return newInstant(now.Add(-d), 0), nil
	}
}

// During parses input as a non-empty time interval. A time of day such as 08:00 covers that whole minute, or that
// second if seconds are given. A count of days covers one calendar day in the past, so "2d" means the day before
// yesterday. Other relative times are rejected.
func During(input string, now time.Time) (Time, error) {
	text := normalizeInput(input)
	if m := wholeDays.FindStringSubmatch(agoSuffix.ReplaceAllString(text, "")); m != nil {
		date := dateOf(now).AddDate(0, 0, -parseOptionalInt(m[1]))
		return dayInterval(date, date.AddDate(0, 0, 1), now.Location()), nil
	}
	t, err := Parse(text, now)
	t.End = t.End.Add(t.precision)
	if err == nil && t.IsInstant() {
		return Time{}, lang.New("%.40s is not a day. Use before: or after: with it.", text)
	}
	return t, err
}

// Range parses the values of the --since and --until flags. If --until names a day, the range includes that day. If
// --until names an instant, the range excludes that instant. For an empty value or "forever", the returned bound is
// zero, which means no limit.
func Range(since, until string, now time.Time) (from, to id.Wall, err error) {
	if !isOpenBound(since) {
		t, err := Parse(since, now)
		if err != nil {
			return 0, 0, err
		}
		from = Bound(t.Start)
	}
	if !isOpenBound(until) {
		t, err := Parse(until, now)
		if err != nil {
			return 0, 0, err
		}
		to = Bound(t.End)
	}
	return from, to, nil
}

func isOpenBound(bound string) bool {
	d, _ := amount.Span(normalizeInput(bound))
	return bound == "" || d == amount.Forever
}

// Words returns how many leading words form a single time expression. It returns 1 if there is no multi-word
// expression. It checks only the syntax, so Parse may still reject the expression.
func Words(all []string, local *time.Location) int {
	for n := min(len(all), MaxWords); n > 1; n-- {
		text := normalizeInput(strings.Join(all[:n], " "))
		_, dated := scanDateTime(text, local)
		_, durationErr := amount.Span(agoSuffix.ReplaceAllString(text, ""))
		if dated || durationErr == nil {
			return n
		}
	}
	return 1
}

// IsStamp reports whether input is a machine-formatted timestamp, such as 2026-03-05 08:00:00.
func IsStamp(input string) bool {
	_, is := parseMachineTimestamp(normalizeInput(input))
	return is
}

// parseMachineTimestamp parses the timestamp formats used in JSON, command output and file names. These formats do
// not depend on the user's time zone.
func parseMachineTimestamp(text string) (time.Time, bool) {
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

// normalizeInput strips colour codes, converts full-width characters to their normal width and collapses whitespace.
func normalizeInput(input string) string {
	if len(input) > maxInput {
		return "..."
	}
	return words.CollapseWhitespace(width.Fold.String(plain.Text(input)))
}

func unclearDateError(text string) error {
	return lang.New("%.40s is not a clear date. Write the year first, as in 2026-03-05 or 2026-03-05T08:00, or today, yesterday or 2d.", text)
}
