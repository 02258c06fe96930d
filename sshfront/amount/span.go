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

	"moniker/sshfront/lang"
	"moniker/sshfront/render"
)

const (
	// Forever is what Span returns for "forever" and its like. It is above every limit.
	Forever time.Duration = math.MaxInt64

	day     = 24 * time.Hour
	longest = Forever - 1 // what Span returns for a span that does not fit into a Duration
)

var spanUnits = map[time.Duration][]string{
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

// numberWords has numbers in halves, so that "half" is one of them.
var numberWords = map[string]int64{
	"half a": 1, "half an": 1, "半": 1, "a": 2, "an": 2, "one": 2, "two": 4, "three": 6, "four": 8, "five": 10, "six": 12, "seven": 14,
	"eight": 16, "nine": 18, "ten": 20, "eleven": 22, "twelve": 24, "thirteen": 26, "fourteen": 28, "fifteen": 30, "twenty": 40,
	"thirty": 60, "forty": 80, "fifty": 100, "sixty": 120, "ninety": 180,
}

var foreverWords = []string{
	"forever", "for ever", "ever", "for good", "permanent", "permanently", "perm", "indefinitely", "without an end", "永久", "永远",
}

// A term is a number and its unit. A number in English words has a blank after it.
const termPattern = `(?:(\d[\d.,]*|[.,]\d+|[半一二两兩三四五六七八九十]+) ?[个個]?|\b((?i:half an?|[a-z]+)) )` +
	`([a-zA-Zµμ]+|毫秒|秒钟?|分[钟鐘]?|小[时時]|時間|週間?|星期|[天日周月年])`

var (
	firstTerm = regexp.MustCompile(`^` + termPattern + `(?:,? (?i:and )?)?`)
	anyTerm   = regexp.MustCompile(termPattern)
	vague     = regexp.MustCompile(`(?i)^(few|several|some|couple|[a-z]+(teen|ty)) (minute|hour|day|week|month)s$`)
	noUnit    = regexp.MustCompile(`^[\d.,]*\d$`)
)

// Span reads a span of time: 90s, 1.5h, 1h 30m, 2 weeks, one hour, 10分钟, forever. A month has 30
// days and a year 365. Every number needs its unit, except 0. A span of centuries is cut to just
// below Forever, so that the caller's limit refuses it.
func Span(typed string) (time.Duration, error) {
	return parseSpan(typed, lang.New("30s, 10m, 2h or 7d"))
}

// parseSpan reads a span. Its errors suggest the examples.
func parseSpan(typed string, examples *lang.Phrase) (time.Duration, error) {
	noSpan := lang.New("is not a span of time: write %s", examples)
	s := clean(typed)
	switch {
	case s == "0":
		return 0, nil
	case slices.Contains(foreverWords, strings.ToLower(s)):
		return Forever, nil
	case s == "":
		return 0, wrong(typed, noSpan)
	}
	total, before := new(big.Rat), time.Duration(0)
	for apart := false; s != ""; {
		m := firstTerm.FindStringSubmatch(s)
		if noUnit.MatchString(s) {
			return 0, wrong(typed, lang.New("has a number without a unit: write %s", examples))
		} else if m == nil {
			return 0, wrong(typed, noSpan)
		}
		n, unit, why := term(m)
		switch {
		case n == nil || (apart && unit >= before): // "10m 2h" is two spans
			return 0, wrong(typed, cmp.Or(why, noSpan))
		case m[3] == "M" && before != time.Hour:
			return 0, wrong(typed, minutesOrMonths)
		}
		total.Add(total, n.Mul(n, big.NewRat(int64(unit), 1)))
		s = s[len(m[0]):]
		before = unit
		apart = strings.HasSuffix(m[0], " ")
	}
	if total.Cmp(big.NewRat(int64(longest), 1)) > 0 {
		return longest, nil
	}
	return time.Duration(new(big.Int).Quo(total.Num(), total.Denom()).Int64()), nil
}

// Mention returns the first words of a text that name a span of time with an end, such as "2 hours"
// in "spam for 2 hours". It is empty if there are none.
func Mention(text string) string {
	for s := clean(text); ; {
		m := anyTerm.FindStringSubmatch(s)
		if m == nil {
			return ""
		}
		at := anyTerm.FindStringIndex(s)[0]
		inWord := at > 0 && (s[at-1]|0x20)-'a' < 26 // as in the name r2d2
		if n, _, why := term(m); (n != nil || why != nil || vague.MatchString(m[0])) && !inWord {
			return m[0]
		}
		s = s[at+len(m[0])-len(m[3]):] // what is no unit may be the number of the next term
	}
}

// term returns the number and the unit of a match of termPattern. n is nil if the words are none,
// and why is the cause if the number has two meanings.
func term(m []string) (n *big.Rat, unit time.Duration, why *lang.Phrase) {
	word, name := strings.ToLower(m[1]+m[2]), strings.ToLower(m[3])
	for size, names := range spanUnits {
		if slices.Contains(names, name) {
			unit = size
		}
	}
	switch {
	case unit == 0:
	case word == "a" && name == "second", word == "十" && name == "分": // "a second time", and Chinese for "very"
	case m[2] != "" && len(name) < len("hr"): // "plan a d", and the like
	case numberWords[word] > 0:
		n = big.NewRat(numberWords[word], 2)
	case word[0] >= utf8.RuneSelf:
		n = chineseNumber(word)
	default:
		n, why = digits(word)
	}
	return n, unit, why
}

// chineseNumber reads 一 to 九十九. It returns nil for other words.
func chineseNumber(word string) *big.Rat {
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

// FormatSpan returns a span for an answer that repeats what was understood: 1 h 30 min. It rounds
// nothing above a microsecond, and Span reads it.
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
