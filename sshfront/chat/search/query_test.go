package search_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"moniker/fsm/id"
	"moniker/sshfront/chat/search"
)

func fakeResolvePlace(typed string) (string, error) {
	if typed == "#valid" || strings.Contains(typed, `"`) {
		return "", errors.New("no such room")
	}
	return typed, nil
}

func mustParseTime(t *testing.T, zone, clock string) time.Time {
	t.Helper()
	z, err := time.LoadLocation(zone)
	if err != nil {
		t.Fatal(err)
	}
	when, err := time.ParseInLocation(time.DateTime, clock, z)
	if err != nil {
		t.Fatal(err)
	}
	return when
}

func formatPeriod(p search.Period, z *time.Location) string {
	format := func(w id.Wall) string {
		if w == 0 {
			return ""
		}
		return strings.TrimSuffix(time.UnixMicro(int64(w)).In(z).Format("2006-01-02 15:04"), " 00:00")
	}
	return format(p.Since) + ".." + format(p.Until)
}

func TestDateFiltersAcceptCommonFormats(t *testing.T) {
	now := mustParseTime(t, "Europe/Berlin", "2026-03-30 00:30:00") // the Monday after the 23-hour day on which DST starts
	for typed, want := range map[string]string{
		"on:2026-03-05": "2026-03-05..2026-03-06", "on:2026/3/5": "2026-03-05..2026-03-06", "on：２０２６年3月5日": "2026-03-05..2026-03-06",
		"on:2025-12": "2025-12-01..2026-01-01", "on:2025年12月": "2025-12-01..2026-01-01", "on:2025": "2025-01-01..2026-01-01",
		"before:2026-03": "..2026-03-01", "after:2026-02": "2026-03-01..", "after:2026-01 before:2026-03 after:2025": "2026-02-01..2026-03-01",
		"on:today": "2026-03-30..2026-03-31", "ON:Yesterday": "2026-03-29..2026-03-30", "on:昨天": "2026-03-29..2026-03-30",
		"on:周五": "2026-03-27..2026-03-28", "on:星期五": "2026-03-27..2026-03-28", "on:前天": "2026-03-28..2026-03-29",
		"on:tue": "2026-03-24..2026-03-25", "before:friday": "..2026-03-27", "on:2d": "2026-03-28..2026-03-29",
		"after:5 Mar 08:00 before:3 min ago": "2026-03-05 08:00..2026-03-30 00:27", `on:"Tue 10:00"`: "2026-03-24 10:00..2026-03-24 10:01",
		"after:2d": "2026-03-27 23:30..", "before:90min": "..2026-03-29 23:00", `after:"3 hours ago"`: "2026-03-29 21:30..",
	} {
		if q, err := search.Parse(typed, now, fakeResolvePlace); err != nil || q.Terms != nil || formatPeriod(q.Period, now.Location()) != want {
			t.Errorf("%s: %s, %q, %v; want %s", typed, formatPeriod(q.Period, now.Location()), q.Terms, err, want)
		}
	}
}

func TestDayStartsAt1AMWhenDSTSkipsMidnight(t *testing.T) {
	now := mustParseTime(t, "America/Havana", "2024-03-10 12:00:00")
	if q, _ := search.Parse("on:today", now, fakeResolvePlace); formatPeriod(q.Period, now.Location()) != "2024-03-10 01:00..2024-03-11" {
		t.Error(formatPeriod(q.Period, now.Location()))
	}
}

func TestWordsAfterValidFilterAreSearchTerms(t *testing.T) {
	now := mustParseTime(t, "UTC", "2026-03-30 12:00:00")
	for _, c := range []struct{ typed, terms, hint string }{
		{"deploy on:today 10:00", "deploy 10:00", `write on:"today 10:00".`},
		{"after:2026-03-30 08:00", "08:00", "write after:2026-03-30T08:00."},
		{"after:2d 5min", "5min", `write after:"2d 5min".`},
		{"on:may 5", "on:may 5", ""},
		{"on:today 80:80", "80:80", ""},
		{"on:permanent before:ever", "on:permanent before:ever", ""},
	} {
		q, err := search.Parse(c.typed, now, fakeResolvePlace)
		if err != nil || strings.Join(q.Terms, " ") != c.terms {
			t.Errorf("%s: %q, %v", c.typed, q.Terms, err)
		}
		if (q.Hint == nil) != (c.hint == "") || !strings.HasSuffix(fmt.Sprint(q.Hint), c.hint) {
			t.Errorf("%s has the hint %v, want %q", c.typed, q.Hint, c.hint)
		}
	}
}

func TestAmbiguousOrOversizedQueryIsRejected(t *testing.T) {
	now := mustParseTime(t, "UTC", "2026-03-30 10:00:00")
	for cause, all := range map[string][]string{
		"not a clear date":    {"on:3/4", "on:03-04-2026", "before:26-03-05", "after:5", "on:2026-02-30", "on:2026-13", "on:2026-00", "after:3月", "after:0"},
		"still to come":       {"after:14:00"},
		"minutes or months":   {"after:3m", "after:3M"},
		"today or a week ago": {"on:mon"},
		"not a day":           {"on:3h", "on:1w"},
		"No time fits":        {"after:yesterday before:today", "on:2025 on:2026"},
		"at most 8 filters":   {strings.Repeat("from:bob ", 9)},
		"at most 64 words":    {strings.Repeat(`"a `, search.MaxQueryBytes/3)},
	} {
		for _, typed := range all {
			if _, err := search.Parse(typed, now, fakeResolvePlace); err == nil || !strings.Contains(err.Error(), cause) {
				t.Errorf("%.40s: %v, want %q", typed, err, cause)
			}
		}
	}
}

func TestQuotesDelimitPhrasesAndOtherPunctuationIsLiteral(t *testing.T) {
	for typed, want := range map[string]string{
		`"Disk  full" again`:         `["disk full" "again"]`,
		`'a b' “c d” 「磁盘」`:           `["a b" "c d" "磁盘"]`,
		`"from:bob" from:"carol"`:    `["from:bob"]`,
		`don't "go a\b`:              `["don't" "\"go" "a\\b"]`,
		`"" in: in:"" " "`:           `["\"\"" "in:" "in:\"\"" "\"" "\""]`,
		`in:valid on:click http://x`: `["in:valid" "on:click" "http://x"]`,
	} {
		if q, err := search.Parse(typed, time.Now(), fakeResolvePlace); err != nil || fmt.Sprintf("%q", q.Terms) != want {
			t.Errorf("%s: %q, %v", typed, q.Terms, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	const maxTerms = 64
	for _, seed := range []string{`a "b c" from:d in:#e on:2026-03`, `in:" " after:"1 h`, "on：\xff“"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, typed string) {
		q, err := search.Parse(typed, time.Unix(1.8e9, 0), fakeResolvePlace)
		for _, term := range q.Terms {
			if err == nil && (term == "" || len(q.Terms) > maxTerms) {
				t.Errorf("%q has the terms %q", typed, q.Terms)
			}
		}
	})
}
