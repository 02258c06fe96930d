package screen

import (
	"strings"
	"testing"
	"unicode"

	"moniker/fsm/profile"
)

func TestNotificationProtocolMatchesTerminal(t *testing.T) {
	for _, c := range []struct{ term, program, set, want string }{
		{"xterm-256color", "", "on", "\x1b]777;notify;moniker;4,1 好\a"},
		{"xterm-256color", "iTerm2", "on", "\x1b]9;moniker: 4,1 好\a"},
		{"xterm-kitty", "", "on", "\x1b]99;;moniker: 4,1 好\a"},
		{"foot", "", "osc9", "\x1b]9;moniker: 4,1 好\a"},
		{"tmux-256color", "iTerm2", "on", "\x1bPtmux;\x1b\x1b]9;moniker: 4,1 好\a\x1b\\"},
		{"screen.xterm-256color", "", "on", "\x1bP\x1b]777;notify;moniker;4,1 ?\a\x1b\\"},
		{"xterm", "", "off", ""}, {"dumb", "iTerm2", "osc9", ""}, {"linux", "", "on", ""}, {"vt100", "", "on", ""},
	} {
		term, got := &Terminal{PTY: true, Term: c.term, Env: map[string]string{"LC_TERMINAL": c.program}}, ""
		if form := selectNotificationProtocol(term, profile.Row{Values: []profile.Value{{Name: profile.Desktop, Text: c.set}}}); form != "" {
			got = string(term.appendNotification(nil, form, "4;1 好"))
		}
		if got != c.want {
			t.Errorf("%+q: %q", c, got)
		}
	}
}

func TestNotificationTextIsTruncatedAndSanitized(t *testing.T) {
	text := "a\a\x1b\\\x1b]0;x\u009c\x9c\r\n\t\u202e<a>ćě" + strings.Repeat("长", 4000)
	for ascii, limit := range map[bool]int{false: 500, true: 200} {
		got := sanitizeNotification(text, ascii)
		bad := func(r rune) bool {
			return unicode.In(r, unicode.Cc, unicode.Cf) || r == ';' || r == '<' || ascii && r > unicode.MaxASCII
		}
		if strings.ContainsFunc(got, bad) || len(got) > limit || !strings.HasSuffix(got, "...") {
			t.Errorf("the text is %q, want no unsafe character, at most %d bytes and an ellipsis", got, limit)
		}
	}
}
