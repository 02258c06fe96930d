package line

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// The test shrinks a window that shows a long draft. It does so gradually, as when a user drags the edge, and in one
// step to half the height or width.
func TestShrinkingWindowKeepsDraftOutOfScrollback(t *testing.T) {
	for _, sizes := range [][][2]int{
		{{80, 39}, {80, 37}, {80, 33}, {80, 30}, {80, 24}, {80, 20}, {80, 15}, {80, 13}}, {{80, 20}}, {{40, 40}}, {{78, 38}, {70, 35}, {60, 32}, {50, 29}, {40, 26}},
	} {
		forEachTerminalKind(func(k terminalKind) {
			s := newResizeFixture(80, 40, k)
			for range 60 {
				s.printLine()
			}
			s.pressKeys("\x1b[200~" + strings.Repeat("word ", 800) + "\x1b[201~")
			for _, size := range sizes {
				s.resize(size[0], size[1])
				s.redraw()
			}
			for i, r := range s.f.rows[:s.f.top] {
				if want := fmt.Sprintf("<%03d>", i); string(r) != want {
					t.Fatalf("%+v, %v: row %d of the scrollback is %q, want %q", k, sizes, i, r, want)
				}
			}
		})
	}
}

// The test applies random keys, pastes, messages, status rows and screen clears on a terminal that copies a cleared
// screen to its scrollback. The scrollback must contain only finished lines.
func TestLiveAreaNeverEntersScrollback(t *testing.T) {
	keys := []string{"a", "a word ", "\x01", "\x05", "\x02", "\x06", "\x7f", "\x15", "\x19", "\r", "\x03", "\x12", "\x07", "\x1b[A", "\x1b[B"}
	rapid.Check(t, func(rt *rapid.T) {
		w := rapid.SampledFrom([]int{8, 40, 80, 200}).Draw(rt, "width")
		s := newResizeFixture(w, rapid.IntRange(1, 12).Draw(rt, "height"), terminalKind{savesClearedScreen: true})
		for range rapid.IntRange(1, 40).Draw(rt, "steps") {
			switch rapid.IntRange(0, 8).Draw(rt, "what") {
			case 0:
				s.printLine()
			case 1:
				s.e.SetStatus(rapid.SampledFrom([]string{"", "#dev 12", "#a-long-room 999"}).Draw(rt, "status"))
				s.redraw()
			case 2:
				s.e.SetPending(slices.Repeat([]string{" unsent"}, rapid.IntRange(0, 5).Draw(rt, "pending")))
				s.redraw()
			case 3:
				s.e.SetLatest([]byte(rapid.SampledFrom([]string{"", "-- bob\r\n", "10:30 --\r\n  bob\r\n"}).Draw(rt, "latest")))
				s.redraw()
			case 4:
				s.f.write(s.e.AppendClearScreen(nil))
			case 5:
				words := rapid.SampledFrom([]int{3, 30, 500}).Draw(rt, "words") // 500 words fill even the largest screen
				s.pressKeys("\x1b[200~" + strings.Repeat("word ", words) + "\x1b[201~")
			default:
				s.pressKeys(rapid.SampledFrom(keys).Draw(rt, "key"))
			}
			for i, r := range s.f.rows[:s.f.top] {
				if want := fmt.Sprintf("<%03d>", i); string(r) != want {
					rt.Fatalf("row %d of the scrollback is %q, want %q\n%s", i, r, want, s.dumpScreen())
				}
			}
			if top := string(s.f.rows[s.f.top]); s.f.top > len(s.finished) || strings.HasPrefix(top, "<") != (s.f.top < len(s.finished)) {
				rt.Fatalf("%d rows in the scrollback, %d finished lines\n%s", s.f.top, len(s.finished), s.dumpScreen())
			}
		}
	})
}
