package rig

import (
	"strings"
	"sync"
	"testing"
	"time"
)

// Output is a buffer that may be read while a process writes to it.
type Output struct {
	mu   sync.Mutex
	text strings.Builder
}

// Write appends to the buffer and never fails.
func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// Has reports whether the output contains a text.
func (o *Output) Has(text string) bool { return strings.Contains(o.String(), text) }

// Await waits until the output contains the text. It fails the test after one minute.
func (o *Output) Await(t testing.TB, text string) {
	t.Helper()
	if !WaitUntilWithInterval(time.Minute, minPause, func() bool { return o.Has(text) }) {
		t.Fatalf("no %q in %q", text, o)
	}
}

// Tail returns the end of the output, for the log of a test that has failed.
func (o *Output) Tail() string {
	const maxBytes = 3000
	s := o.String()
	return s[max(0, len(s)-maxBytes):]
}
