package render

import (
	"hash/fnv"
	"strconv"
	"time"

	"moniker/sshfront/lang"
)

// ColorOf returns the colour of an identity. It is always the same, on every node.
func ColorOf(identity string) int {
	h := fnv.New32a()
	_, _ = h.Write([]byte(identity))
	return int(h.Sum32() % Colors)
}

// Ago formats d in its largest unit or two: 3 s, 9 min, 1 h 12 min.
func Ago(d time.Duration) string {
	switch {
	case d < time.Minute:
		return strconv.Itoa(int(max(d, 0)/time.Second)) + " s"
	case d < time.Hour:
		return strconv.Itoa(int(d/time.Minute)) + " min"
	case d < 24*time.Hour:
		return twoUnits(int(d/time.Hour), " h", int(d%time.Hour/time.Minute), " min")
	}
	return twoUnits(int(d/(24*time.Hour)), " d", int(d%(24*time.Hour)/time.Hour), " h")
}

// Left formats a remaining time like Ago, but rounded up, so that it does not show zero before
// the end.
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

// Exact formats d, rounded down, as precisely as a reader can act on it: 8.8 s, 8 min 12 s,
// 1 h 12 min.
func Exact(d time.Duration) string {
	switch {
	case d < time.Minute:
		tenths := int(max(d, 0) / (time.Second / 10))
		return strconv.Itoa(tenths/10) + "." + strconv.Itoa(tenths%10) + " s"
	case d < time.Hour:
		return twoUnits(int(d/time.Minute), " min", int(d%time.Minute/time.Second), " s")
	}
	return Ago(d)
}

func twoUnits(a int, unitA string, b int, unitB string) string {
	s := Thousands(int64(a)) + unitA
	if b > 0 {
		s += " " + strconv.Itoa(b) + unitB
	}
	return s
}

// Thousands formats n with a comma every three digits: 18,231.
func Thousands(n int64) string { return lang.Thousands(n) }

// Plural formats n and a noun: 1 line, 2,000 lines.
func Plural(n int, what string) string { return lang.Count(n, what).In(lang.English) }

// Clock formats t in the reader's time zone for use in a sentence. The day is included if it
// is not today's: 10:31, Tue 10:31 within six days, else 6 Jan 10:31, with the year if it is not the
// current one. The time before a line comes from Stamp.
func (st Style) Clock(t, now time.Time) string { return st.clock(t, now, "15:04") }

// Stamp formats t for the clock column: like Clock, with seconds, or empty, depending on the
// reader's clock style.
func (st Style) Stamp(t, now time.Time) string {
	switch st.Stamps {
	case StampsSeconds:
		return st.clock(t, now, "15:04:05")
	case StampsOff:
		return ""
	}
	return st.clock(t, now, "15:04")
}

func (st Style) clock(t, now time.Time, layout string) string {
	t, now = st.local(t), st.local(now)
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

// Day returns the number of the calendar day of t in the reader's time zone.
func (st Style) Day(t time.Time) int64 { return dayNumber(st.local(t)) }

// DayName formats the day of t: Wed 7 Jan, with the year if it is not the current one.
func (st Style) DayName(t, now time.Time) string {
	t, now = st.local(t), st.local(now)
	if t.Year() != now.Year() {
		return st.Lang.Time(t, "Mon 2 Jan 2006")
	}
	return st.Lang.Time(t, "Mon 2 Jan")
}

func (st Style) local(t time.Time) time.Time {
	if st.Zone == nil {
		return t.UTC()
	}
	return t.In(st.Zone)
}

// dayNumber returns the number of the calendar day of t in its own time zone.
func dayNumber(t time.Time) int64 {
	y, m, d := t.Date()
	return time.Date(y, m, d, 0, 0, 0, 0, time.UTC).Unix() / 86400
}
