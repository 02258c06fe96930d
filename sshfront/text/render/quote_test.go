package render

import (
	"strings"
	"testing"
	"time"
)

func TestQuoteTakesOneRowAtEveryWidth(t *testing.T) {
	for _, name := range []string{"alice", "#a-room-with-a-long-name a-long-name"} {
		msg := Said{Clock: "10:40", Nick: name, Text: "yes", QuoteBy: "carol", Quote: "\x1b[2J发布\n10:41 -- " + strings.Repeat("on Friday ", 20)}
		for width := 2; width <= 120; width++ {
			st := Style{Width: width}
			out := string(NewCache().Message(nil, &st, msg, ' ', false))
			row, rest, _ := strings.Cut(out, "\n")
			if width >= 8 && st.maxDisplayWidth(row) > width || strings.Contains(row, "\x1b") ||
				rest != string(Message(nil, st, msg.Clock, ' ', name, -1, "yes", "", false)) {
				t.Fatalf("at %d columns: %q", width, out)
			}
		}
	}
}

func TestMessageCannotImitateReplyQuoteEvenIfColoursAreOff(t *testing.T) {
	column := func(st Style, s Said) int {
		s.Clock, s.Nick = st.Stamp(time.Time{}, time.Time{}), "alice"
		before, _, _ := strings.Cut(string(NewCache().Message(nil, &st, s, ' ', false)), QuoteSign)
		return len(before) - strings.LastIndexByte(before, '\n')
	}
	for _, st := range []Style{{}, {Width: 80}, {Width: 40}, {Width: 80, Stamps: StampsOff}, {Width: 40, Stamps: StampsOff}} {
		if quoted, typed := column(st, Said{Text: "yes", QuoteBy: "bob", Quote: "I quit"}), column(st, Said{Text: "↳ bob: I quit\nyes"}); quoted == typed {
			t.Errorf("%+v: both signs are in column %d", st, typed)
		}
	}
}

func TestCacheDistinguishesRepliesByQuote(t *testing.T) {
	c, st := NewCache(), Style{Width: 80}
	msg := Said{Clock: "10:40", Nick: "alice", Text: "yes", QuoteBy: "carol", Quote: "Friday?"}
	if got, want := string(c.Message(nil, &st, msg, ' ', false)), "10:40        ↳  carol: Friday?\n10:40    alice  yes\n"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	msg.QuoteBy, msg.Quote = "", "(deleted)"
	if got := string(c.Message(nil, &st, msg, ' ', false)); strings.Contains(got, "Friday") {
		t.Errorf("Message = %q, want no quoted text", got)
	}
}
