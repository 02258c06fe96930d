package session

import (
	"testing"
	"time"
)

func TestControlKeyAfterTimeoutEndsUnterminatedPaste(t *testing.T) {
	var p pasteState
	at := time.Now()
	for _, c := range []struct {
		after time.Duration
		open  bool
		typed string
		want  bool
	}{
		{0, false, "\x1b[200~", false}, {0, true, "\r", false}, {500 * time.Millisecond, true, "some more of it", false},
		{time.Second, true, "\x03", false}, {1499 * time.Millisecond, true, "\r", false}, {1500 * time.Millisecond, true, "x", false},
		{1500 * time.Millisecond, true, "\n", false}, {1500 * time.Millisecond, true, "\r", true}, {1500 * time.Millisecond, true, "\x1b[1;5D", true},
		{1500 * time.Millisecond, true, "\rso much is pasted", false}, {1500 * time.Millisecond, true, "\x03", false}, {5 * time.Second, true, "\x03", true},
		{6 * time.Second, false, "\x03", false},
	} {
		if got := p.isEndMarkerLost(c.open, []byte(c.typed), at.Add(c.after), time.Second); got != c.want {
			t.Errorf("%q after %v: %v", c.typed, c.after, got)
		}
	}
}
