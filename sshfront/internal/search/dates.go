package search

import (
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"moniker/fsm/id"
	"moniker/sshfront/amount"
	"moniker/sshfront/lang"
)

var (
	// The year comes first, because 3/4 is a day in March for some users and in April for others.
	calendarDate = regexp.MustCompile(`^((?:19|20)\d\d)(?:[-/.年](\d\d?)(?:[-/.月](\d\d?)日?|月)?|年)?$`)
	wholeDays    = regexp.MustCompile(`^(\d{1,4}) ?(?:d|days?|天)$`)
	dateOrSpan   = regexp.MustCompile(`^\d+[月日]`) // 3月 is March to most users, and 5日 the fifth
)

// Period is the time from Since up to Until, which is not part of it. A zero bound is open.
type Period struct{ Since, Until id.Wall }

// wall returns a time as a bound that is not open.
func wall(t time.Time) id.Wall { return id.Wall(max(t.UnixMicro(), 1)) }

func (p Period) end() id.Wall {
	if p.Until == 0 {
		return math.MaxInt64
	}
	return p.Until
}

func (p Period) empty() bool { return p.Since >= p.end() }

// within returns the time that is part of both periods.
func (p Period) within(other Period) Period {
	p.Since = max(p.Since, other.Since)
	if other.end() < p.end() {
		p.Until = other.Until
	}
	return p
}

// Date returns the year, month or day that a word names, or the time since a span such as 2d ago. It reports
// false if the word is no date and does not begin like one.
func Date(word string, now time.Time) (p Period, is bool, err error) { return periodOf("", word, now) }

// periodOf returns the period of the filter before:, after: or on:. It reports false if the value is
// no date and does not begin like one.
func periodOf(filter, value string, now time.Time) (p Period, is bool, err error) {
	value = strings.TrimSuffix(strings.ToLower(value), " ago")
	typed := strings.TrimPrefix(filter+":"+value, ":")
	begin, end, named := namedTime(value, now)
	if m := wholeDays.FindStringSubmatch(value); m != nil && filter == "on" {
		n, _ := strconv.Atoi(m[1])
		begin = dayStart(now, -n)
		end = dayStart(now, 1-n)
		named = true
	}
	switch d, err := amount.Span(value); {
	case named:
	case isWeekday(value, now):
		return p, true, lang.New("%.40s can mean today or a week ago. Write today or the date.", typed)
	case value == "" || value[0] < '0' || value[0] > '9':
		return p, false, nil
	case amount.MayMeanMonths(value):
		return p, true, lang.New("%.40s can mean minutes or months. Write min or mo.", typed)
	case err != nil || d == 0 || dateOrSpan.MatchString(value):
		return p, true, lang.New("%.40s is not a clear date. Write the year first, as in 2026-03-05 or 2026-03, or today, yesterday or 2d.", typed)
	case filter == "on":
		return p, true, lang.New("%.40s is not a day. Use before: or after: with it.", typed)
	case filter == "":
		return Period{Since: wall(now.Add(-d))}, true, nil
	default:
		begin, end = now.Add(-d), now.Add(-d)
	}
	switch filter {
	case "before":
		return Period{Until: wall(begin)}, true, nil
	case "after":
		return Period{Since: wall(end)}, true, nil
	}
	return Period{wall(begin), wall(end)}, true, nil
}

// namedTime returns the year, month or day that a value names, in the zone of now. A weekday is one of
// the last six days, as on the screen.
func namedTime(value string, now time.Time) (begin, end time.Time, is bool) {
	switch value {
	case "today", "今天":
		return dayStart(now, 0), dayStart(now, 1), true
	case "yesterday", "昨天":
		return dayStart(now, -1), dayStart(now, 0), true
	case "前天":
		return dayStart(now, -2), dayStart(now, -1), true
	}
	for ago := 1; ago < 7; ago++ {
		if isWeekday(value, dayStart(now, -ago)) {
			return dayStart(now, -ago), dayStart(now, 1-ago), true
		}
	}
	m := calendarDate.FindStringSubmatch(value)
	if m == nil {
		return begin, end, false
	}
	date, length := [3]int{0, 1, 1}, [3]int{}
	for i, digits := range m[1:] {
		if digits != "" {
			date[i], _ = strconv.Atoi(digits)
			length = [3]int{}
			length[i] = 1
		}
	}
	noon := time.Date(date[0], time.Month(date[1]), date[2], 12, 0, 0, 0, now.Location())
	exists := int(noon.Month()) == date[1] && noon.Day() == date[2]
	return dayStart(noon, 0), dayStart(noon.AddDate(length[0], length[1], length[2]), 0), exists
}

// isWeekday reports whether a value names the weekday of t.
func isWeekday(value string, t time.Time) bool {
	name := strings.ToLower(t.Weekday().String())
	return value == name || value == name[:3] || strings.Replace(value, "星期", "周", 1) == lang.Chinese.Time(t, "Mon")
}

// dayStart returns when the day begins that is some days after that of t.
func dayStart(t time.Time, days int) time.Time {
	y, m, d := t.Date()
	start := time.Date(y, m, d+days, 0, 0, 0, 0, t.Location())
	if start.Hour() > 12 { // the clocks skip midnight
		_, start = start.ZoneBounds()
	}
	return start
}
