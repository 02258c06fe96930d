package when

import (
	"slices"
	"strings"
	"time"

	"moniker/sshfront/lang"
)

// resolve returns the time that the fields name. As on screens, a date without a year is in this year, and a time
// without a date is today's. Both are refused if they are in the future, because the user may mean the last such time.
func (f fields) resolve(now time.Time) (Time, error) {
	today := dateOf(now.In(f.zone))
	first, next, err := f.dates(today)
	switch {
	case err != nil:
		return Time{}, err
	case f.clock == "":
		return days(first, next, f.zone), nil
	case !next.Equal(first.AddDate(0, 0, 1)):
		return Time{}, unclear(f.text)
	}
	t, err := f.clockOn(first)
	if err == nil && f.day == absent && f.daysAgo == absent && t.Start.After(now) {
		return Time{}, lang.New("%.40s is still to come today (%s). Write today or yesterday before it.", f.text, f.zone.String())
	}
	return t, err
}

// dates returns the first date that the fields name, and the date after their last one.
func (f fields) dates(today time.Time) (first, next time.Time, err error) {
	ago := max(f.daysAgo, 0)
	switch {
	case f.year != absent || f.month != absent:
		return f.calendarDates(today)
	case f.weekday == today.Weekday():
		return first, next, lang.New("%.40s can mean today or a week ago. Write today or the date.", f.text)
	case f.weekday != absent:
		ago = int(today.Weekday()-f.weekday+7) % 7
	}
	return today.AddDate(0, 0, -ago), today.AddDate(0, 0, 1-ago), nil
}

func (f fields) calendarDates(today time.Time) (first, next time.Time, err error) {
	year := f.year
	if year == absent {
		year = today.Year()
	}
	first = time.Date(year, time.Month(max(f.month, 1)), max(f.day, 1), 0, 0, 0, 0, time.UTC)
	switch {
	case f.month == absent:
		return first, first.AddDate(1, 0, 0), nil
	case int(first.Month()) != f.month || f.day == 0:
		err = unclear(f.text)
	case f.day == absent:
		return first, first.AddDate(0, 1, 0), nil
	case f.weekday != absent && f.weekday != first.Weekday():
		err = lang.New("%.40s has another weekday in %d. Write it as in 2026-03-05.", f.text, year)
	case f.year == absent && f.weekday == absent && first.After(today):
		err = lang.New("%.40s can mean this year or last year. Write the year, too.", f.text)
	}
	return first, first.AddDate(0, 0, 1), err
}

// clockOn returns the instant at which the clocks show the fields' time of day on a date.
func (f fields) clockOn(date time.Time) (Time, error) {
	layout, precision := "15:04", time.Minute
	if strings.Count(f.clock, ":") == 2 {
		layout, precision = time.TimeOnly, time.Second
	}
	if strings.HasSuffix(f.clock, "m") {
		layout = strings.Replace(layout, "15", "3", 1) + "pm"
	}
	clock, err := time.Parse(layout, f.clock)
	if err != nil {
		return Time{}, unclear(f.text)
	}
	switch all := instants(date.Add(clock.Sub(dateOf(clock))), f.zone); len(all) {
	case 0:
		return Time{}, lang.New("%.40s does not exist in %s, because the clocks go forward.", f.text, f.zone.String())
	case 1:
		return instant(all[0], precision), nil
	default:
		return Time{}, lang.New("%.40s comes twice, because the clocks go back. Write %s or %s.", f.text, all[0].Format(time.RFC3339), all[1].Format(time.RFC3339))
	}
}

// dateOf returns the date of t in its own zone. A date is a midnight in UTC, where all days are equally long.
func dateOf(t time.Time) time.Time {
	y, m, d := t.Date()
	return time.Date(y, m, d, 0, 0, 0, 0, time.UTC)
}

// days returns the time from the start of one date to the start of another in a zone.
func days(first, next time.Time, z *time.Location) Time {
	return Time{Start: dayStart(first, z), End: dayStart(next, z)}
}

func dayStart(date time.Time, z *time.Location) time.Time {
	if all := instants(date, z); len(all) > 0 {
		return all[0]
	}
	_, change := date.AddDate(0, 0, -1).In(z).ZoneBounds() // the clocks skip midnight
	return change
}

// instants returns when the clocks of a zone show the digits that reading has in UTC, earliest first. There
// are none or two when the clocks change.
func instants(reading time.Time, z *time.Location) (all []time.Time) {
	for _, side := range []int{-1, 1} {
		_, offset := reading.AddDate(0, 0, side).In(z).Zone()
		at := reading.Add(-time.Duration(offset) * time.Second).In(z)
		if _, actual := at.Zone(); actual == offset {
			all = append(all, at)
		}
	}
	return slices.CompactFunc(all, time.Time.Equal)
}
