package when_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/render"
	"moniker/sshfront/text/when"
)

func mustLoadLocation(t *testing.T, name string) *time.Location {
	t.Helper()
	z, err := when.ZoneLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return z
}

// isAmbiguousLocalTime reports whether the given local time occurs twice in its zone because of a clock change.
func isAmbiguousLocalTime(at time.Time) bool {
	for d := -3 * time.Hour; d <= 3*time.Hour; d += 30 * time.Minute {
		if d != 0 && at.Add(d).Format(time.DateTime) == at.Format(time.DateTime) {
			return true
		}
	}
	return false
}

func TestAllPrintedTimeFormatsRoundTrip(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	const day = 24 * time.Hour
	upTo := func(d time.Duration) time.Duration { return time.Duration(r.Int64N(int64(d))) }
	for _, name := range append(when.ZoneNames(), "UTC+8", "UTC-0330", "Japan", "Etc/GMT+5") {
		z := mustLoadLocation(t, name)
		at := time.Date(2024, 1, 1, 0, 0, 0, 0, z).Add(upTo(2000 * day))
		if _, change := at.ZoneBounds(); !change.IsZero() && r.IntN(4) > 0 {
			at = change.Add(upTo(4*time.Hour) - 2*time.Hour)
		}
		now := at.Add(upTo([]time.Duration{time.Minute, time.Hour, day, 9 * day, 1500 * day}[r.IntN(5)]))
		check := func(printed string, want time.Time, local bool) {
			t.Helper()
			got, err := when.Parse(printed, now)
			right := err == nil && got.IsInstant() && got.Start.Equal(want)
			if local && isAmbiguousLocalTime(at) {
				right = err != nil && strings.Contains(err.Error(), want.Format(time.RFC3339))
			}
			if n := when.Words(strings.Fields(printed+" ops"), z); !right || n != len(strings.Fields(printed)) {
				t.Errorf("%q at %v in %s: %v, %v, %d words; want %v", printed, now, name, got.Start, err, n, want)
			}
		}
		minute, second := at.Truncate(time.Minute), at.Truncate(time.Second)
		json, _ := record.Time(at.UnixMicro()).MarshalText()
		check(string(json), second, false)
		check(fmt.Sprint(at.UnixMicro()), at.Truncate(time.Microsecond), false)
		check(chat.Actor{}.FormatDayAndTime(id.Wall(at.UnixMicro())), minute, false)
		check(at.Format(hclog.TimeFormat), at.Truncate(time.Millisecond), false)
		check(at.Format(hclog.TimeFormatJSON), at.Truncate(time.Microsecond), false)
		for _, l := range []lang.Lang{lang.English, lang.Chinese} {
			st := render.Style{Lang: l, Zone: z}
			marker := st.DayName(at, now)
			check(st.Stamp(at, now), minute, true)
			check(st.Clock(at, now)+" "+z.String(), minute, true)
			st.Stamps = render.StampsSeconds
			check(st.Stamp(at, now), second, true)
			check(marker+" "+st.Stamp(at, at), second, true)

			got, err := when.Parse(marker, now)
			if n := st.Day(at); err != nil || st.Day(got.Start.Add(-1)) != n-1 || st.Day(got.Start) != n || st.Day(got.End.Add(-1)) != n || st.Day(got.End) != n+1 {
				t.Errorf("%q in %s: %v, %v", marker, name, got, err)
			}
			for _, format := range []func(time.Duration) string{render.Ago, render.Exact} {
				span := format(now.Sub(at))
				before, _, _ := strings.Cut(l.Lookup("last heard %s ago"), "%s")
				printed := strings.TrimPrefix(l.Text("last heard %s ago", lang.Span(span)), before)
				if got, err := when.Parse(printed, now); err != nil || format(now.Sub(got.Start)) != span {
					t.Errorf("%q: %v, %v", printed, now.Sub(got.Start), err)
				}
			}
		}
	}
}

func TestEquivalentFormatsParseToSameInstant(t *testing.T) {
	now := time.Date(2026, 3, 6, 14, 0, 0, 0, mustLoadLocation(t, "Europe/Berlin"))
	want := now.AddDate(0, 0, -1)
	for _, typed := range []string{
		"2026-03-05 14:00", "2026-03-05t14:00:00", "2026/3/5 2:00 PM", "Thursday, March 5, 2026, 14:00", "昨天１４：００", "星期四 14:00", "3月5号14:00",
		"5 Mar 2026 13:00:00 UTC", "2026-03-05T13:00:00.000Z", "2026-03-05 08:00-05:00", "yesterday 22:00 asia/tokyo", "2026-03-05 08:00 America/New_York",
		"20260305T130000Z", "20260305-130000.000", "/var/moniker-20260305T130000Z-5a6d-n1.backup", "1772715600", "1772715600000",
		"1d", "24H AGO", "one day ago", "一天前", "\x1b[2mThu\u00a014:00\x1b[m\r\n",
	} {
		if got, err := when.Parse(typed, now); err != nil || !got.Start.Equal(want) || !got.IsInstant() {
			t.Errorf("%q: %v, %v", typed, got, err)
		}
	}
}

func TestAmbiguousOrInvalidTimeIsRejectedWithReason(t *testing.T) {
	now := time.Date(2026, 3, 6, 14, 0, 0, 0, mustLoadLocation(t, "Europe/Berlin"))
	for cause, all := range map[string][]string{
		"not a clear date":    {"3/4", "30", "0", "3月", "2026年前", "30 Feb", "2026-03-00", "25:00", "13:00pm", "2026-03 08:00", "08:00 CST", "2026-03-05T"},
		"minutes or months":   {"6m", "6M ago", "1y6m"},
		"today or a week ago": {"Fri 08:00", "周五"},
		"still to come today": {"14:01", "13:01 UTC"},
		"or last year":        {"7 Mar", "12月28日 08:00"},
		"another weekday":     {"Mon 5 Mar"},
		"does not exist":      {"2025-03-30 02:30"},
		"comes twice":         {"2025-10-26 02:30"},
		"not a date":          {"", " ", "soon", "may", strings.Repeat("1", 2000)},
	} {
		for _, typed := range all {
			_, err := when.Parse(typed, now)
			if err == nil || !strings.Contains(err.Error(), cause) || errors.As(err, new(when.NotTimeError)) != (cause == "not a date") {
				t.Errorf("%.40q: %v, want %q", typed, err, cause)
			}
		}
	}
}
