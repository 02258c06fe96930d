package amount

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode"

	"pgregory.net/rapid"

	"moniker/fsm/setting"
	"moniker/sshfront/text/render"
)

var durations = map[string]time.Duration{
	"0": 0, "0s": 0, "90s": 90 * time.Second, "500ms": 500 * time.Millisecond, "30min": 30 * time.Minute, "10 Minutes": 10 * time.Minute,
	"1.5h": 90 * time.Minute, "1,5h": 90 * time.Minute, ".5h": 30 * time.Minute, "0.125s": 125 * time.Millisecond, "1,000s": 1000 * time.Second,
	"1h30m": 90 * time.Minute, "1h 30m": 90 * time.Minute, "1H30M": 90 * time.Minute, "1 hour and 30 minutes": 90 * time.Minute,
	"1 hour, 30 min": 90 * time.Minute, "10s5m": 310 * time.Second, "010s": 10 * time.Second,
	"1w": 7 * day, "2 weeks": 14 * day, "1mo": 30 * day, "1y": 365 * day, "7D": 7 * day,
	"one hour": time.Hour, "An hour": time.Hour, "half an hour": 30 * time.Minute, "a day": day, "ten mins": 10 * time.Minute,
	"10分钟": 10 * time.Minute, "1小时30分": 90 * time.Minute, "半个小时": 30 * time.Minute, "两天": 2 * day, "十五分钟": 15 * time.Minute,
	"二十四小时": day, "1个月": 30 * day, "forever": Forever, "For good": Forever, "永久": Forever, "99999999999999999999y": maxFiniteDuration,
}

var sizes = map[string]int64{
	"4096": 4096, "1MB": 1e6, "1 mb": 1e6, "256KiB": 256 << 10, "1.5GiB": 3 << 29, "1,5 kB": 1500, "64Mi": 64 << 20, "50,000,000": 50e6, "9 bytes": 9,
}

var numbers = map[string]int64{
	"0": 0, "010": 10, "+5": 5, "-5": -5, "1,000": 1000, "1,000,000": 1e6, "1.000.000": 1e6, "1 000 000": 1e6, "1_000": 1000, "10k": 10_000, "1.5M": 1_500_000,
}

var switches = map[string]bool{"on": true, "YES": true, "True": true, "1": true, "开": true, "off": false, "No": false, "false": false, "0": false}

// addFormattingNoise randomly adds to s the artifacts that editors, terminals and input methods produce: unusual
// whitespace, full-width characters and colour codes.
func addFormattingNoise(t *rapid.T, s string) string {
	one := func(label string, of ...string) string { return rapid.SampledFrom(of).Draw(t, label) }
	s = strings.ReplaceAll(s, " ", one("blank", " ", "  ", "\t", "\u00a0", "\u202f", "\u3000"))
	if rapid.Bool().Draw(t, "full width") {
		s = strings.Map(func(r rune) rune {
			if r > ' ' && r <= '~' {
				return r + 0xfee0
			}
			return r
		}, s)
	}
	if rapid.Bool().Draw(t, "coloured") {
		s = "\x1b[01;31m" + s + "\x1b[m\x1b[K"
	}
	return one("before", "", " ", "\t", "\ufeff", "\u3000") + s + one("after", "", " ", "\r", "\n", "\r\n", "\u00a0")
}

func checkParsedValues[T comparable](t *testing.T, parse func(string) (T, error), values map[string]T) {
	rapid.Check(t, func(t *rapid.T) {
		for _, s := range slices.Sorted(maps.Keys(values)) {
			for _, typed := range []string{s, addFormattingNoise(t, s)} {
				if got, err := parse(typed); got != values[s] || err != nil {
					t.Fatalf("%q: %v, %v, want %v", typed, got, err, values[s])
				}
			}
		}
	})
}

func TestParsersIgnoreFormattingNoise(t *testing.T) {
	checkParsedValues(t, Span, durations)
	checkParsedValues(t, Size, sizes)
	checkParsedValues(t, Number, numbers)
	checkParsedValues(t, Switch, switches)
}

func checkParseErrors[T any](t *testing.T, parse func(string) (T, error), causes map[string][]string) {
	t.Helper()
	for cause, all := range causes {
		for _, typed := range all {
			if got, err := parse(typed); err == nil || !strings.Contains(err.Error(), cause) || len(err.Error()) > 200 {
				t.Errorf("%.50q: %v, %v, want an error with %q", typed, got, err, cause)
			}
		}
	}
}

func TestParseErrorsIncludeCause(t *testing.T) {
	long := strings.Repeat("1", 1<<20)
	checkParseErrors(t, Span, map[string][]string{
		"minutes or months": {"30M", "1y6M"},
		"without a unit":    {"10", "1h30", "1h 30", "1.5"},
		"write 1000 or 1":   {"1.000s"},
		"not a duration": {
			"", "soon", "-5m", "+5m", "1:30", "h", "10x", "10m 2h", "1h 1h", "1h and", "1h,", "1..5h", "a second", "十分", "二三天", "1e3s", "10²s", long + "s",
		},
	})
	checkParseErrors(t, Size, map[string][]string{"write KB or KiB": {"256K", "256k"}, "write MB or MiB": {"30M"}, "not a size": {"", "MB", "1h", "1.5"}, "whole": {"0.1KiB"}})
	checkParseErrors(t, Number, map[string][]string{
		"write 1000 or 1": {"1.000"}, "write 1234 or 1.2340": {"1.234k"}, "too large": {"9223372036854775808"},
		"not a whole number": {"", "1.5", "1,5", "1,00,000", "1 2", "10s", "1m", "1MB", "0x10", "on", long},
	})
	checkParseErrors(t, Switch, map[string][]string{"neither on nor off": {"", "2", "maybe", "on off"}})
}

func TestFormattedValuesRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		micros := rapid.Int64Range(0, (36500*day).Microseconds()).Draw(t, "microseconds")
		d := time.Duration(micros) * time.Microsecond
		for _, typed := range []string{FormatSpan(d), setting.Format(setting.Span, micros)} {
			if got, err := Span(typed); got != d || err != nil {
				t.Fatalf("%q: %v, %v, want %v", typed, got, err, d)
			}
		}
		n := rapid.Int64().Draw(t, "number")
		for _, typed := range []string{strconv.FormatInt(n, 10), render.Thousands(n)} {
			for _, parse := range []func(string) (int64, error){Number, Size} {
				if got, err := parse(typed); got != n || err != nil {
					t.Fatalf("%q: %v, %v", typed, got, err)
				}
			}
		}
	})
}

func TestFormattedSettingParsesBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := rapid.SampledFrom(setting.Definitions()).Draw(t, "setting")
		want := rapid.Int64Range(d.Min, d.Max).Draw(t, "value")
		text := setting.Format(d.Unit, want)
		got, err := Number(text)
		if d.Unit == setting.Span {
			var span time.Duration
			span, err = Span(text)
			got = span.Microseconds()
		}
		if got != want || err != nil {
			t.Fatalf("%d is written %q and read as %d: %v", want, text, got, err)
		}
	})
}

func TestParsersReturnValueOrPrintableErrorForAnyInput(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		typed := rapid.OneOf(rapid.String(), rapid.StringOf(rapid.SampledFrom([]rune("019.,_' -aAhMks半十二分天\x1b\r")))).Draw(t, "text")
		d, spanErr := Span(typed)
		_, sizeErr := Size(typed)
		_, numberErr := Number(typed)
		if errorText := fmt.Sprint(spanErr, sizeErr, numberErr); d < 0 || strings.ContainsFunc(errorText, unicode.IsControl) {
			t.Fatalf("the duration is %v and the errors are %q, want no negative duration and no control character", d, errorText)
		}
		if spanErr == nil && d != 0 && d != Forever && Mention(typed) == "" {
			t.Fatalf("%q is a span, and mentions none", typed)
		}
	})
}

func TestDurationIsFoundInsideFreeText(t *testing.T) {
	for text, want := range map[string]string{
		"spam 10m": "10m", "spam (10m)": "10m", "posted for 2 hours straight": "2 hours", "spam for one hour": "one hour", "spam for an hour": "an hour",
		"spam 30M": "30M", "刷屏１０分钟": "10分钟", "spam, half an hour": "half an hour", "spam --for=1w": "1w",
		"": "", "spam": "", "rule 10": "", "for the 3rd time": "", "a second account": "", "r2d2 is a bot": "", "十分讨厌": "", "all day": "", "for good": "",
	} {
		if got := Mention(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestFlagsAcceptHumanReadableValues(t *testing.T) {
	var span SpanFlag
	for typed, want := range map[string]string{"2 minutes": "2m0s", "1.500s": "1.5s", "0": "0s"} {
		if err := span.Set(typed); err != nil || span.String() != want {
			t.Errorf("%q: %v, %v", typed, &span, err)
		}
	}
	var n NumberFlag
	if err := n.Set("1,000\r"); err != nil || n != 1000 {
		t.Errorf("Set gave %d, %v, want 1000", n, err)
	}
	if span.Set("30") == nil || n.Set("many") == nil {
		t.Error("a wrong value is taken")
	}
}
