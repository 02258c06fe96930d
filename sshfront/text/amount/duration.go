package amount

import (
	"cmp"
	"math"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/render"
)

const (
	// Forever is the duration that Span returns for "forever" and its synonyms. It exceeds every limit.
	Forever time.Duration = math.MaxInt64

	day               = 24 * time.Hour
	maxFiniteDuration = Forever - 1 // the duration that the Span function returns for input too large for a time.Duration
)

var durationUnits = map[time.Duration][]string{
	time.Microsecond: {"us", "µs", "μs"},
	time.Millisecond: {"ms", "msec", "millisecond", "milliseconds", "毫秒"},
	time.Second:      {"s", "sec", "secs", "second", "seconds", "秒", "秒钟"},
	time.Minute:      {"m", "min", "mins", "minute", "minutes", "分", "分钟", "分鐘"},
	time.Hour:        {"h", "hr", "hrs", "hour", "hours", "小时", "小時", "時間"},
	day:              {"d", "day", "days", "天", "日"},
	7 * day:          {"w", "wk", "wks", "week", "weeks", "周", "週", "週間", "星期"},
	30 * day:         {"mo", "month", "months", "月"},
	365 * day:        {"y", "yr", "yrs", "year", "years", "年"},
}

// numberWords maps each number word to twice its value, so that "half" can be stored as an integer.
var numberWords = map[string]int64{
	"half a": 1, "half an": 1, "半": 1, "a": 2, "an": 2, "one": 2, "two": 4, "three": 6, "four": 8, "five": 10, "six": 12, "seven": 14,
	"eight": 16, "nine": 18, "ten": 20, "eleven": 22, "twelve": 24, "thirteen": 26, "fourteen": 28, "fifteen": 30, "twenty": 40,
	"thirty": 60, "forty": 80, "fifty": 100, "sixty": 120, "ninety": 180,
}

var foreverWords = []string{
	"forever", "for ever", "ever", "for good", "permanent", "permanently", "perm", "indefinitely", "without an end", "永久", "永远",
}

// termPattern matches one term of a duration, which is a number and its unit. A number spelled out in English must be
// followed by a space.
const termPattern = `(?:(\d[\d.,]*|[.,]\d+|[半一二两兩三四五六七八九十]+) ?[个個]?|\b((?i:half an?|[a-z]+)) )` +
	`([a-zA-Zµμ]+|毫秒|秒钟?|分[钟鐘]?|小[时時]|時間|週間?|星期|[天日周月年])`

var (
	firstTerm     = regexp.MustCompile(`^` + termPattern + `(?:,? (?i:and )?)?`)
	anyTerm       = regexp.MustCompile(termPattern)
	vagueDuration = regexp.MustCompile(`(?i)^(few|several|some|couple|[a-z]+(teen|ty)) (minute|hour|day|week|month)s$`)
	noUnit        = regexp.MustCompile(`^[\d.,]*\d$`)
)

// Span parses a duration, such as 90s, 1.5h, 1h 30m, 2 weeks, one hour, 10分钟 or forever. A month is 30 days and a
// year is 365. Every number except 0 needs a unit. A value that overflows is clamped to just below Forever, so that
// the caller's limit rejects it.
func Span(input string) (time.Duration, error) {
	return parseDuration(input, lang.New("30s, 10m, 2h or 7d"))
}

// parseDuration parses a duration. Its syntax errors suggest the given examples as valid input.
func parseDuration(input string, examples *lang.Phrase) (time.Duration, error) {
	invalidReason := lang.New("is not a duration: write %s", examples)
	s := normalizeInput(input)
	switch {
	case s == "0":
		return 0, nil
	case slices.Contains(foreverWords, strings.ToLower(s)):
		return Forever, nil
	case s == "":
		return 0, invalidInputError(input, invalidReason)
	}
	total, prevUnit := new(big.Rat), time.Duration(0)
	for afterSpace := false; s != ""; {
		m := firstTerm.FindStringSubmatch(s)
		if noUnit.MatchString(s) {
			return 0, invalidInputError(input, lang.New("has a number without a unit: write %s", examples))
		} else if m == nil {
			return 0, invalidInputError(input, invalidReason)
		}
		n, unit, ambiguity := parseTerm(m)
		switch {
		case n == nil || (afterSpace && unit >= prevUnit): // "10m 2h" is two separate durations
			return 0, invalidInputError(input, cmp.Or(ambiguity, invalidReason))
		case m[3] == "M" && prevUnit != time.Hour:
			return 0, invalidInputError(input, minutesOrMonths)
		}
		total.Add(total, n.Mul(n, big.NewRat(int64(unit), 1)))
		s = s[len(m[0]):]
		prevUnit = unit
		afterSpace = strings.HasSuffix(m[0], " ")
	}
	if total.Cmp(big.NewRat(int64(maxFiniteDuration), 1)) > 0 {
		return maxFiniteDuration, nil
	}
	return time.Duration(new(big.Int).Quo(total.Num(), total.Denom()).Int64()), nil
}

// Mention returns the first finite duration that occurs in text, such as "2 hours" in "spam for 2 hours". It returns
// "" if there is none.
func Mention(text string) string {
	for s := normalizeInput(text); ; {
		m := anyTerm.FindStringSubmatch(s)
		if m == nil {
			return ""
		}
		at := anyTerm.FindStringIndex(s)[0]
		inWord := at > 0 && (s[at-1]|0x20)-'a' < 26 // the match starts inside a word, such as the nickname r2d2
		if n, _, ambiguity := parseTerm(m); (n != nil || ambiguity != nil || vagueDuration.MatchString(m[0])) && !inWord {
			return m[0]
		}
		s = s[at+len(m[0])-len(m[3]):] // rescan the word that matched as a unit, because that word may be the number that starts the next term
	}
}

// parseTerm returns the number and the unit in a match of termPattern. The number is nil if the match is not a valid
// term. If the number is ambiguous, parseTerm also returns an explanation.
func parseTerm(m []string) (n *big.Rat, unit time.Duration, ambiguity *lang.Phrase) {
	word, name := strings.ToLower(m[1]+m[2]), strings.ToLower(m[3])
	for size, names := range durationUnits {
		if slices.Contains(names, name) {
			unit = size
		}
	}
	switch {
	case unit == 0:
	case word == "a" && name == "second", word == "十" && name == "分": // not durations: "a second time", and the Chinese word for "very"
	case m[2] != "" && len(name) < len("hr"): // a word followed by a single letter, as in "plan a d", is not a duration
	case numberWords[word] > 0:
		n = big.NewRat(numberWords[word], 2)
	case word[0] >= utf8.RuneSelf:
		n = parseChineseNumber(word)
	default:
		n, ambiguity = parseUnsignedNumber(word)
	}
	return n, unit, ambiguity
}

// parseChineseNumber parses the Chinese numerals from 一 (1) to 九十九 (99). It returns nil for other words.
func parseChineseNumber(word string) *big.Rat {
	digit := func(s string) int64 {
		return int64(slices.Index([]string{"", "一", "二", "三", "四", "五", "六", "七", "八", "九"}, s))
	}
	word = strings.NewReplacer("两", "二", "兩", "二").Replace(word)
	tens, ones, hasTen := strings.Cut(word, "十")
	switch {
	case !hasTen && digit(word) > 0:
		return big.NewRat(digit(word), 1)
	case hasTen && digit(tens) >= 0 && digit(ones) >= 0:
		return big.NewRat(max(digit(tens), 1)*10+digit(ones), 1)
	}
	return nil
}

// FormatSpan formats a duration as in "1 h 30 min", for replies that confirm the user's input. The result is exact to
// the microsecond, and Span can parse it.
func FormatSpan(d time.Duration) string {
	var parts []string
	for _, u := range []struct {
		size time.Duration
		name string
	}{{day, "d"}, {time.Hour, "h"}, {time.Minute, "min"}, {time.Second, "s"}, {time.Millisecond, "ms"}, {time.Microsecond, "us"}} {
		if d >= u.size {
			parts = append(parts, render.Thousands(int64(d/u.size))+" "+u.name)
			d %= u.size
		}
	}
	return cmp.Or(strings.Join(parts, " "), "0 s")
}
