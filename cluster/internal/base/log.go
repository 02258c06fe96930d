package base

import (
	"io"
	"slices"

	"github.com/hashicorp/go-hclog"
)

// LogLine is a log message that has not been written yet.
type LogLine struct {
	Level hclog.Level
	Text  string
	Args  []any // alternating keys and values
}

// FilterLog returns a logger that passes each line through edit and then writes it to dst. A line is dropped if edit
// returns false. edit must not block or log, because it is called by raft's goroutines and by goroutines that hold
// locks.
func FilterLog(dst hclog.Logger, edit func(*LogLine) bool) hclog.Logger {
	l := hclog.NewInterceptLogger(&hclog.LoggerOptions{
		Name: dst.Name(), Level: dst.GetLevel(), Output: io.Discard,
		Exclude: func(hclog.Level, string, ...any) bool { return true },
	})
	l.RegisterSink(&filterSink{dst, edit})
	return l
}

type filterSink struct {
	to   hclog.Logger
	edit func(*LogLine) bool
}

// Accept implements hclog.SinkAdapter.
func (f *filterSink) Accept(name string, level hclog.Level, text string, args ...any) {
	if line := (LogLine{level, text, slices.Clone(args)}); f.edit(&line) && line.Level >= f.to.GetLevel() {
		f.to.ResetNamed(name).Log(line.Level, line.Text, line.Args...)
	}
}
