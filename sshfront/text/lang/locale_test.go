package lang

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"
)

func TestSettingAndLocaleChooseTheLanguage(t *testing.T) {
	for variables, want := range map[string]Lang{
		"":                                     English,
		"LANG=zh_CN.UTF-8":                     Chinese,
		"LANG=zh_CN.utf8@pinyin":               Chinese,
		"LANG=zh_CN LC_ALL=":                   Chinese,
		"LANG=zh_CN.GBK":                       English,
		"LANG=zh_CN.UTF-8 LC_ALL=C":            English,
		"LANG=zh_CN.UTF-8 LC_MESSAGES=en_US":   English,
		"LANG=en_US LC_MESSAGES=zh_CN.UTF-8":   Chinese,
		"LC_MESSAGES=en_US LC_ALL=zh_CN.UTF-8": Chinese,
		"LC_CTYPE=zh_CN.UTF-8":                 English,
		"set=en LC_ALL=zh_CN.UTF-8":            English,
		"set=zh LC_ALL=C":                      Chinese,
	} {
		env := map[string]string{}
		for v := range strings.FieldsSeq(variables) {
			name, value, _ := strings.Cut(v, "=")
			env[name] = value
		}
		if got := Choose(env["set"], env); got != want {
			t.Errorf("%s: %s, want %s", variables, got, want)
		}
	}
}

func TestDatesAreTranslated(t *testing.T) {
	at := time.Date(2026, 11, 15, 9, 5, 0, 0, time.UTC)
	for layout, want := range map[string]string{
		"Mon 15:04": "周日 09:05", "2 Jan 15:04": "11月15日 09:05", "Mon 2 Jan": "11月15日 周日", "Mon 2 Jan 2006": "2026年11月15日 周日",
	} {
		if got := Chinese.Time(at, layout); got != want || English.Time(at, layout) != at.Format(layout) {
			t.Errorf("%s: %s, want %s", layout, got, want)
		}
	}
}

func TestPhraseWrapsErrorArguments(t *testing.T) {
	if err := New("%s: %s", "a", io.EOF); !errors.Is(err, io.EOF) || errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("%v wraps %v", err, err.Unwrap())
	}
}
