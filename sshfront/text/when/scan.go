package when

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"moniker/sshfront/text/lang"
)

var (
	// allows trailing punctuation copied from the screen
	dayClockZone = regexp.MustCompile(`(?i)^(|.*?\D)(\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?)(?: ?([ap]m)\b)? ?(\S*?)[>).,。]*$`)
	beforeClock  = regexp.MustCompile(`(\d)t$|,? $`)

	// A numeric date must start with the year, because 3/4 means 4 March to some users and 3 April to others.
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

// absent marks a numeric field that was not present in the input.
const absent = -1

// dateTimeFields holds the parsed components of a date and time of day. They are not yet validated against the
// calendar.
type dateTimeFields struct {
	text             string
	year, month, day int
	weekday          time.Weekday
	daysAgo          int
	clock            string // such as 08:00:30 or 8:00pm; may be empty
	zone             *time.Location
}

// scanDateTime splits text into a date, a time of day and a zone. ok is false if text is not in a recognized format.
func scanDateTime(text string, local *time.Location) (f dateTimeFields, ok bool) {
	f = dateTimeFields{text: text, year: absent, month: absent, day: absent, weekday: absent, daysAgo: absent, zone: local}
	day := strings.ToLower(text)
	if m := dayClockZone.FindStringSubmatch(text); m != nil {
		day = beforeClock.ReplaceAllString(strings.ToLower(m[1]), "$1")
		f.clock = m[2] + strings.ToLower(m[3])
		f.zone = parseZoneSuffix(m[4], local)
	}
	ok = (day == "" && f.clock != "") || f.scanDate(strings.Replace(day, "星期", "周", 1))
	return f, ok && f.zone != nil
}

// scanDate parses text into the date fields of f, and reports whether text is a date.
func (f *dateTimeFields) scanDate(text string) bool {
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
		f.year = parseOptionalInt(part["year"])
		f.month = parseMonth(part["month"])
		f.day = parseOptionalInt(part["day"])
		f.weekday = parseWeekday(part["weekday"])
		return (part["month"] == "" || f.month != absent) && (part["weekday"] == "" || f.weekday != absent)
	}
	return false
}

func parseOptionalInt(digits string) int {
	n, err := strconv.Atoi(digits)
	if err != nil {
		return absent
	}
	return n
}

func parseMonth(word string) int {
	for m := time.January; m <= time.December; m++ {
		if isNameOrAbbreviation(word, m.String()) {
			return int(m)
		}
	}
	return parseOptionalInt(word)
}

func parseWeekday(word string) time.Weekday {
	for i := range 7 {
		date := time.Time{}.AddDate(0, 0, i)
		if isNameOrAbbreviation(word, date.Weekday().String()) || word == lang.Chinese.Time(date, "Mon") {
			return date.Weekday()
		}
	}
	return absent
}

// isNameOrAbbreviation reports whether word equals a month or weekday name or its first three letters, ignoring case.
func isNameOrAbbreviation(word, name string) bool {
	return strings.EqualFold(word, name) || strings.EqualFold(word, name[:3])
}

// parseZoneSuffix parses the time zone that follows a time of day, and returns nil if it is invalid. It rejects
// abbreviations such as CST, because they are ambiguous. It also rejects a bare city name, which could be the
// command's next argument.
func parseZoneSuffix(word string, local *time.Location) *time.Location {
	switch strings.ToUpper(word) {
	case "", strings.ToUpper(local.String()):
		return local
	case "Z", "UTC", "GMT":
		return time.UTC
	}
	if !IsZoneOffset(word) && !strings.Contains(word, "/") {
		return nil
	}
	name, ok := ParseZone(word)
	if !ok {
		return nil
	}
	z, _ := ZoneLocation(name)
	return z
}
