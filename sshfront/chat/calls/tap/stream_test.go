package tap

import (
	"context"
	"errors"
	"io"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm/id"
)

func readAll(t *testing.T, stream string) (events []event) {
	t.Helper()
	err := readStream(t.Context(), strings.NewReader(stream), func(e event) { events = append(events, e) })
	if !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	return events
}

func TestStreamContinuesAfterUnusableLines(t *testing.T) {
	const message = `{"event":"message","message":"text"}`
	stream := strings.Join([]string{"<html>", "", `{"message":7}`, strings.Repeat(" ", maxLineBytes) + message, message + "\r", `{"event":`}, "\n")
	if got, want := readAll(t, stream), []event{{"message", "text"}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// flood repeats a byte without end, and counts.
type flood struct {
	of   byte
	read int
}

func (f *flood) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = f.of
	}
	f.read += len(p)
	return len(p), nil
}

func TestFloodIsReadAtBoundedRate(t *testing.T) {
	for of, limit := range map[byte]int{'x': 5 << 20, '\n': 25_000} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(time.Second, cancel)
			f := &flood{of: of}
			if err := readStream(ctx, f, func(event) {}); !errors.Is(err, context.Canceled) || f.read > limit {
				t.Errorf("read %d times %q in a second, and then got %v", f.read, of, err)
			}
		})
	}
}

func TestOnlyTicketsWithPaddedIDsAreTooLong(t *testing.T) {
	largest := newTicket("topic", slices.Repeat([]id.Event{{Index: math.MaxUint64, Sub: math.MaxUint32}}, MaxCalls)).String()
	for text, want := range map[string]bool{largest: true, strings.Repeat("0", 20) + largest: false} {
		if _, ok := parseTicket(text); ok != want {
			t.Errorf("%s is a ticket: %v, want %v", text, ok, want)
		}
	}
}

// Whatever precedes the line of a ticket, that ticket is found. Whatever parses as a ticket has one to MaxCalls IDs.
func FuzzStreamAndTicket(f *testing.F) {
	valid := newTicket("topic", []id.Event{{Index: 812, Sub: 1}, {Index: 790, Sub: 2}})
	line := `{"event":"message","message":"` + valid.String() + `"}`
	for _, seed := range []string{"", line, valid.String(), "1-1,1-1,1-1,1-1,1-1,1-1 " + strings.Repeat("0", 32), ", " + strings.Repeat("0", 32)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, input string) {
		synctest.Test(t, func(t *testing.T) {
			events := readAll(t, input+"\n"+line+"\n")
			if last, _ := parseTicket(events[len(events)-1].Message); last != valid {
				t.Errorf("the last ticket is %v, want %v", last, valid)
			}
			for _, e := range append(events, event{Message: input}) {
				parsed, ok := parseTicket(e.Message)
				if calls := strings.Count(parsed.calls, ",") + 1; ok && (len(parsed.ids()) != calls || calls > MaxCalls) {
					t.Errorf("%q has the IDs %v", e.Message, parsed.ids())
				}
				if ok && !strings.EqualFold(parsed.String(), e.Message) {
					t.Errorf("%q is read as %v", e.Message, parsed)
				}
			}
		})
	})
}
