package render

import (
	"hash/fnv"
	"strconv"
	"time"

	"moniker/sshfront/text/lang"
)

// ColorOf returns the colour index for an identity. The result is deterministic and the same on every node.
func ColorOf(identity string) int {
	h := fnv.New32a()
	_, _ = h.Write([]byte(identity))
	return int(h.Sum32() % Colors)
}

// Ago formats an elapsed duration using its one or two largest units, as in "3 s", "9 min" or "1 h 12 min".
func Ago(d time.Duration) string {
	switch {
	case d < time.Minute:
		return strconv.Itoa(int(max(d, 0)/time.Second)) + " s"
	case d < time.Hour:
		return strconv.Itoa(int(d/time.Minute)) + " min"
	case d < 24*time.Hour:
		return formatTwoUnits(int(d/time.Hour), " h", int(d%time.Hour/time.Minute), " min")
	}
	return formatTwoUnits(int(d/(24*time.Hour)), " d", int(d%(24*time.Hour)/time.Hour), " h")
}

// Left formats a remaining duration, such as "9 min". It rounds up, so that it never shows zero while time remains.
func Left(d time.Duration) string {
	unit := time.Second
	switch {
	case d > 24*time.Hour:
		unit = time.Hour
	case d > time.Minute:
		unit = time.Minute
	}
	return Ago(max(d, 0) + unit - 1)
}

// Exact formats d with more precision than the Ago function, as in "8.8 s", "8 min 12 s" or "1 h 12 min". It rounds
// down.
func Exact(d time.Duration) string {
	switch {
	case d < time.Minute:
		tenths := int(max(d, 0) / (time.Second / 10))
		return strconv.Itoa(tenths/10) + "." + strconv.Itoa(tenths%10) + " s"
	case d < time.Hour:
		return formatTwoUnits(int(d/time.Minute), " min", int(d%time.Minute/time.Second), " s")
	}
	return Ago(d)
}

func formatTwoUnits(a int, unitA string, b int, unitB string) string {
	s := Thousands(int64(a)) + unitA
	if b > 0 {
		s += " " + strconv.Itoa(b) + unitB
	}
	return s
}

// Thousands formats n with a comma every three digits: 18,231.
func Thousands(n int64) string { return lang.Thousands(n) }

// Plural formats n and a noun: 1 line, 2,000 lines.
func Plural(n int, noun string) string { return lang.Count(n, noun).In(lang.English) }

// Clock formats t in the user's time zone for use in a sentence. The result is "10:31" for today, "Tue 10:31" for the
// previous six days, and "6 Jan 10:31" otherwise. The year is added if it is not the current year. Use Stamp for the
// timestamp column.
func (st Style) Clock(t, now time.Time) string { return st.formatTime(t, now, "15:04") }

// Stamp formats t for the timestamp column. Depending on st.Stamps, the result has minute precision, has second
// precision, or is empty. It includes the day if t is not today.
func (st Style) Stamp(t, now time.Time) string {
	switch st.Stamps {
	case StampsSeconds:
		return st.formatTime(t, now, "15:04:05")
	case StampsOff:
		return ""
	}
	return st.formatTime(t, now, "15:04")
}

func (st Style) formatTime(t, now time.Time, layout string) string {
	t, now = st.inUserZone(t), st.inUserZone(now)
	switch days := dayNumber(now) - dayNumber(t); {
	case days == 0:
		return t.Format(layout)
	case days > 0 && days < 7:
		return st.Lang.Time(t, "Mon "+layout)
	case t.Year() != now.Year():
		return st.Lang.Time(t, "2 Jan 2006 "+layout)
	}
	return st.Lang.Time(t, "2 Jan "+layout)
}

// Day returns the calendar date of t in the user's time zone, as a number of days since the Unix epoch.
func (st Style) Day(t time.Time) int64 { return dayNumber(st.inUserZone(t)) }

// DayName formats the day of t: Wed 7 Jan, with the year if it is not the current one.
func (st Style) DayName(t, now time.Time) string {
	t, now = st.inUserZone(t), st.inUserZone(now)
	if t.Year() != now.Year() {
		return st.Lang.Time(t, "Mon 2 Jan 2006")
	}
	return st.Lang.Time(t, "Mon 2 Jan")
}

func (st Style) inUserZone(t time.Time) time.Time {
	if st.Zone == nil {
		return t.UTC()
	}
	return t.In(st.Zone)
}

// dayNumber returns the calendar date of t in its own time zone, as a number of days since the Unix epoch.
func dayNumber(t time.Time) int64 {
	y, m, d := t.Date()
	return time.Date(y, m, d, 0, 0, 0, 0, time.UTC).Unix() / 86400
}
