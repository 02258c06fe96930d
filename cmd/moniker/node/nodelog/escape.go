package nodelog

import (
	"fmt"
	"io"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
)

// newEscapingLogger wraps a logger so that client-supplied text cannot forge log lines or fields. On its own, hclog
// writes messages verbatim and spreads values that contain newlines over several lines. It also does not escape
// backslashes, which can make a quoted value appear to end early.
func newEscapingLogger(dst hclog.Logger) hclog.Logger {
	l := hclog.NewInterceptLogger(&hclog.LoggerOptions{
		Name: dst.Name(), Level: dst.GetLevel(), Output: io.Discard,
		Exclude: func(hclog.Level, string, ...any) bool { return true },
	})
	l.RegisterSink(escapingSink{dst})
	return l
}

type escapingSink struct{ dst hclog.Logger }

// Accept implements hclog.SinkAdapter.
func (s escapingSink) Accept(name string, level hclog.Level, message string, args ...any) {
	if level < s.dst.GetLevel() {
		return
	}
	if strings.ContainsFunc(message, isUnprintable) {
		message = strings.Trim(strconv.Quote(message), `"`)
	}
	values := make([]any, len(args))
	for i, arg := range args {
		values[i] = escapeValue(arg)
	}
	s.dst.ResetNamed(name).Log(level, message, values...)
}

// escapeValue returns a form of a log field's value that is safe to pass to hclog. It converts errors and Stringers
// other than durations to strings, so that a network address appears in JSON as a string instead of an object.
func escapeValue(value any) any {
	switch value.(type) {
	case time.Duration:
		return value
	case error, fmt.Stringer:
	default:
		if reflect.ValueOf(value).Kind() != reflect.String {
			return value
		}
	}
	text := fmt.Sprint(value)
	if strings.Contains(text, `\`) || strings.ContainsFunc(text, isUnprintable) {
		return hclog.Quote(text)
	}
	return text
}

func isUnprintable(r rune) bool { return !strconv.IsPrint(r) }
