package when

import (
	"slices"
	"strings"
	"time"

	"moniker/sshfront/text/lang"
)

// resolve converts the parsed fields to a Time. A missing year defaults to the current year and a missing date to
// today, as in moniker's output. If a default gives a time in the future, resolve returns an error, because the user
// may have meant last year or yesterday.
func (f dateTimeFields) resolve(now time.Time) (Time, error) {
	today := dateOf(now.In(f.zone))
	first, next, err := f.dateRange(today)
	switch {
	case err != nil:
		return Time{}, err
	case f.clock == "":
		return dayInterval(first, next, f.zone), nil
	case !next.Equal(first.AddDate(0, 0, 1)):
		return Time{}, unclearDateError(f.text)
	}
	t, err := f.resolveTimeOfDay(first)
	if err == nil && f.day == absent && f.daysAgo == absent && t.Start.After(now) {
		return Time{}, lang.New("%.40s is still to come today (%s). Write today or yesterday before it.", f.text, f.zone.String())
	}
	return t, err
}

// dateRange returns the half-open range of dates [first, next) that the fields specify.
func (f dateTimeFields) dateRange(today time.Time) (first, next time.Time, err error) {
	ago := max(f.daysAgo, 0)
	switch {
	case f.year != absent || f.month != absent:
		return f.explicitDateRange(today)
	case f.weekday == today.Weekday():
		return first, next, lang.New("%.40s can mean today or a week ago. Write today or the date.", f.text)
	case f.weekday != absent:
		ago = int(today.Weekday()-f.weekday+7) % 7
	}
	return today.AddDate(0, 0, -ago), today.AddDate(0, 0, 1-ago), nil
}

func (f dateTimeFields) explicitDateRange(today time.Time) (first, next time.Time, err error) {
	year := f.year
	if year == absent {
		year = today.Year()
	}
	first = time.Date(year, time.Month(max(f.month, 1)), max(f.day, 1), 0, 0, 0, 0, time.UTC)
	switch {
	case f.month == absent:
		return first, first.AddDate(1, 0, 0), nil
	case int(first.Month()) != f.month || f.day == 0:
		err = unclearDateError(f.text)
	case f.day == absent:
		return first, first.AddDate(0, 1, 0), nil
	case f.weekday != absent && f.weekday != first.Weekday():
		err = lang.New("%.40s has another weekday in %d. Write it as in 2026-03-05.", f.text, year)
	case f.year == absent && f.weekday == absent && first.After(today):
		err = lang.New("%.40s can mean this year or last year. Write the year, too.", f.text)
	}
	return first, first.AddDate(0, 0, 1), err
}

// resolveTimeOfDay combines date with the parsed time of day and zone. It returns an error if a clock change skips or
// repeats that local time.
func (f dateTimeFields) resolveTimeOfDay(date time.Time) (Time, error) {
	layout, precision := "15:04", time.Minute
	if strings.Count(f.clock, ":") == 2 {
		layout, precision = time.TimeOnly, time.Second
	}
	if strings.HasSuffix(f.clock, "m") {
		layout = strings.Replace(layout, "15", "3", 1) + "pm"
	}
	clock, err := time.Parse(layout, f.clock)
	if err != nil {
		return Time{}, unclearDateError(f.text)
	}
	switch all := wallClockInstants(date.Add(clock.Sub(dateOf(clock))), f.zone); len(all) {
	case 0:
		return Time{}, lang.New("%.40s does not exist in %s, because the clocks go forward.", f.text, f.zone.String())
	case 1:
		return newInstant(all[0], precision), nil
	default:
		return Time{}, lang.New("%.40s comes twice, because the clocks go back. Write %s or %s.", f.text, all[0].Format(time.RFC3339), all[1].Format(time.RFC3339))
	}
}

// dateOf returns the calendar date of t in its own zone. Dates are represented as midnight UTC, because all UTC days
// have the same length.
func dateOf(t time.Time) time.Time {
	y, m, d := t.Date()
	return time.Date(y, m, d, 0, 0, 0, 0, time.UTC)
}

// dayInterval returns the interval that covers the dates [first, next) in zone z.
func dayInterval(first, next time.Time, z *time.Location) Time {
	return Time{Start: dayStart(first, z), End: dayStart(next, z)}
}

func dayStart(date time.Time, z *time.Location) time.Time {
	if all := wallClockInstants(date, z); len(all) > 0 {
		return all[0]
	}
	_, change := date.AddDate(0, 0, -1).In(z).ZoneBounds() // a clock change skips midnight, so the day starts at the transition
	return change
}

// wallClockInstants returns the instants, earliest first, at which clocks in zone z show the date and time of
// wallClock. wallClock holds that date and time as a UTC value. There is normally one such instant, but a daylight
// saving change can result in none or two.
func wallClockInstants(wallClock time.Time, z *time.Location) (all []time.Time) {
	for _, side := range []int{-1, 1} {
		_, offset := wallClock.AddDate(0, 0, side).In(z).Zone()
		at := wallClock.Add(-time.Duration(offset) * time.Second).In(z)
		if _, actual := at.Zone(); actual == offset {
			all = append(all, at)
		}
	}
	return slices.CompactFunc(all, time.Time.Equal)
}
