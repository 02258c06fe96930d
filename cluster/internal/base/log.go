package base

import (
	"io"
	"slices"

	"github.com/hashicorp/go-hclog"
)

// LogLine is a line on its way to the log.
type LogLine struct {
	Level hclog.Level
	Text  string
	Args  []any // keys and values in turn
}

// FilterLog returns a logger that lets edit change each line before it goes to to. A line is dropped if
// edit returns false. edit must not block or log, because raft's goroutines and others that hold locks call it.
func FilterLog(to hclog.Logger, edit func(*LogLine) bool) hclog.Logger {
	l := hclog.NewInterceptLogger(&hclog.LoggerOptions{
		Name: to.Name(), Level: to.GetLevel(), Output: io.Discard,
		Exclude: func(hclog.Level, string, ...any) bool { return true },
	})
	l.RegisterSink(&filter{to, edit})
	return l
}

type filter struct {
	to   hclog.Logger
	edit func(*LogLine) bool
}

// Accept implements hclog.SinkAdapter.
func (f *filter) Accept(name string, level hclog.Level, text string, args ...any) {
	if line := (LogLine{level, text, slices.Clone(args)}); f.edit(&line) && line.Level >= f.to.GetLevel() {
		f.to.ResetNamed(name).Log(line.Level, line.Text, line.Args...)
	}
}
