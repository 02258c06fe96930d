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

// asText returns a logger that keeps each line one line of text, whatever a client has put into it. hclog
// alone writes a message as it is, spreads a value with a line end over several lines, and does not escape
// a backslash, with which a value can seem to end early.
func asText(to hclog.Logger) hclog.Logger {
	l := hclog.NewInterceptLogger(&hclog.LoggerOptions{
		Name: to.Name(), Level: to.GetLevel(), Output: io.Discard,
		Exclude: func(hclog.Level, string, ...any) bool { return true },
	})
	l.RegisterSink(textSink{to})
	return l
}

type textSink struct{ to hclog.Logger }

// Accept implements hclog.SinkAdapter.
func (s textSink) Accept(name string, level hclog.Level, message string, args ...any) {
	if level < s.to.GetLevel() {
		return
	}
	if strings.ContainsFunc(message, notPrintable) {
		message = strings.Trim(strconv.Quote(message), `"`)
	}
	values := make([]any, len(args))
	for i, arg := range args {
		values[i] = textOf(arg)
	}
	s.to.ResetNamed(name).Log(level, message, values...)
}

// textOf returns a value of a line as hclog may get it. In JSON, an address is then a string and no object.
func textOf(value any) any {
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
	if strings.Contains(text, `\`) || strings.ContainsFunc(text, notPrintable) {
		return hclog.Quote(text)
	}
	return text
}

func notPrintable(r rune) bool { return !strconv.IsPrint(r) }
