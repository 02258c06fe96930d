package when

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"moniker/sshfront/internal/zone"
	"moniker/sshfront/lang"
)

var (
	dayClockZone = regexp.MustCompile(`(?i)^(|.*?\D)(\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?)(?: ?([ap]m)\b)? ?(\S*?)[>).,。]*$`) // with the signs that follow it on screens
	beforeClock  = regexp.MustCompile(`(\d)t$|,? $`)

	// A date in digits begins with its year, because 3/4 is a day in March for some users and in April for others.
	dateForms = []*regexp.Regexp{
		regexp.MustCompile(`^(?<year>(?:19|20)\d\d)(?:[-/.年](?<month>\d\d?)月?|年)?$`),
		regexp.MustCompile(`^(?<year>\d{4})[-/.](?<month>\d\d?)[-/.](?<day>\d\d?)$`),
		regexp.MustCompile(`^(?:(?<year>\d{4}) ?年 ?)?(?<month>\d\d?) ?月 ?(?<day>\d\d?)(?: ?[日号])? ?(?<weekday>周.)?$`),
		regexp.MustCompile(`^(?:(?<weekday>[a-z]+),? )?(?<day>\d\d?) (?<month>[a-z]+)(?: (?<year>(?:19|20)\d\d))?$`),
		regexp.MustCompile(`^(?:(?<weekday>[a-z]+),? )?(?<month>[a-z]+) (?<day>\d\d?)(?:,? (?<year>(?:19|20)\d\d))?$`),
		regexp.MustCompile(`^(?<weekday>\pL+)$`),
	}

	daysAgo = map[string]int{"today": 0, "今天": 0, "yesterday": 1, "昨天": 1, "前天": 2}
)

// absent is the value of a number that a text does not have.
const absent = -1

// fields are the parts of a date and a time of day. They need not exist in the calendar.
type fields struct {
	text             string
	year, month, day int
	weekday          time.Weekday
	daysAgo          int
	clock            string // such as 08:00:30 or 8:00pm; may be empty
	zone             *time.Location
}

// scan splits a text into a day, a time of day and a zone. It reports false if the text has another form.
func scan(text string, local *time.Location) (f fields, ok bool) {
	f = fields{text: text, year: absent, month: absent, day: absent, weekday: absent, daysAgo: absent, zone: local}
	day := strings.ToLower(text)
	if m := dayClockZone.FindStringSubmatch(text); m != nil {
		day = beforeClock.ReplaceAllString(strings.ToLower(m[1]), "$1")
		f.clock = m[2] + strings.ToLower(m[3])
		f.zone = zoneNamed(m[4], local)
	}
	ok = (day == "" && f.clock != "") || f.scanDay(strings.Replace(day, "星期", "周", 1))
	return f, ok && f.zone != nil
}

// scanDay sets the fields of a date, and reports whether the text is one.
func (f *fields) scanDay(text string) bool {
	if n, ok := daysAgo[text]; ok {
		f.daysAgo = n
		return true
	}
	for _, form := range dateForms {
		m := form.FindStringSubmatch(text)
		if m == nil {
			continue
		}
		part := map[string]string{}
		for i, name := range form.SubexpNames() {
			part[name] = m[i]
		}
		f.year = number(part["year"])
		f.month = monthNamed(part["month"])
		f.day = number(part["day"])
		f.weekday = weekdayNamed(part["weekday"])
		return (part["month"] == "" || f.month != absent) && (part["weekday"] == "" || f.weekday != absent)
	}
	return false
}

func number(digits string) int {
	n, err := strconv.Atoi(digits)
	if err != nil {
		return absent
	}
	return n
}

func monthNamed(word string) int {
	for m := time.January; m <= time.December; m++ {
		if isName(word, m.String()) {
			return int(m)
		}
	}
	return number(word)
}

func weekdayNamed(word string) time.Weekday {
	for i := range 7 {
		date := time.Time{}.AddDate(0, 0, i)
		if isName(word, date.Weekday().String()) || word == lang.Chinese.Time(date, "Mon") {
			return date.Weekday()
		}
	}
	return absent
}

// isName reports whether a word is an English name or its first three letters.
func isName(word, name string) bool {
	return strings.EqualFold(word, name) || strings.EqualFold(word, name[:3])
}

// zoneNamed returns the zone that follows a time of day, or nil. It takes no abbreviation, because CST is
// several zones, and no city alone, because that may be the next argument.
func zoneNamed(word string, local *time.Location) *time.Location {
	switch strings.ToUpper(word) {
	case "", strings.ToUpper(local.String()):
		return local
	case "Z", "UTC", "GMT":
		return time.UTC
	}
	if !zone.IsOffset(word) && !strings.Contains(word, "/") {
		return nil
	}
	name, ok := zone.Parse(word)
	if !ok {
		return nil
	}
	z, _ := zone.Location(name)
	return z
}
