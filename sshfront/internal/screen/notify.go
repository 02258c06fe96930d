package screen

import (
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"moniker/fsm/profile"
	"moniker/sshfront/lang"
	"moniker/sshfront/line"
	"moniker/sshfront/safe"
)

const (
	program     = "moniker"
	notifyPause = 5 * time.Second // at least, from one notification to the next
	maxNotice   = 120             // characters of a notification
	maxCount    = 999             // in the title
)

// desktop is the state of the notifications of a screen.
type desktop struct {
	next time.Time // before which none is sent
	held int       // messages that have come during the pause
}

// Title is the state of the window's title. moniker chat carries it from node to node.
type Title struct {
	Saved bool // the terminal has the title from before on its stack
	Shown int  // messages for the user that were shown in their place since the last key
}

// Notifies reports whether Notify has an effect.
func (s *Screen) Notifies() bool { return s.Prefs.desktop != "" }

// Notify asks the terminal to show a text on the desktop, if the user has turned that on. Calls that
// follow within a pause are counted, and reported together at its end.
func (s *Screen) Notify(text string) {
	switch now := time.Now(); {
	case !s.Notifies():
	case now.Before(s.desktop.next):
		s.desktop.held++
	default:
		s.desktop.next = now.Add(notifyPause)
		s.above = s.term.appendNotification(s.above, s.Prefs.desktop, text)
	}
}

// due returns when held messages are reported, or zero.
func (d *desktop) due() time.Time {
	if d.held == 0 {
		return time.Time{}
	}
	return d.next
}

func (s *Screen) notifyOfHeld(now time.Time) {
	if n := s.desktop.held; n > 0 && !now.Before(s.desktop.next) {
		s.desktop = desktop{}
		s.Notify(s.Text("Also for you: %s", lang.Count(n, "message")))
	}
}

// TryDesktop sends a notification in each form, whatever the user has set, and says what to do next.
func (s *Screen) TryDesktop() {
	if !s.term.takesCommands() {
		s.Refuse(s.Text("This terminal cannot show notifications on the desktop."))
		return
	}
	for _, form := range [...]string{profile.OSC9, profile.OSC99, profile.OSC777} {
		value := form
		if form == s.term.notificationForm() {
			value = profile.On
		}
		s.above = s.term.appendNotification(s.above, form, s.Text("This works. To get notifications like it: /set desktop %s", value))
	}
	s.Answer(s.Text("Your terminal was sent a notification in three forms. Each says how to choose it. " +
		"Some terminals show none while their window has the focus. tmux needs: set -g allow-passthrough on"))
}

// KeyPressed records that the user is at the terminal, and has seen what it shows.
func (s *Screen) KeyPressed() { s.Title.Shown, s.desktop.held = 0, 0 }

// CountInTitle sets how many messages for the user are unread in other places.
func (s *Screen) CountInTitle(unread int) { s.unread = unread }

// appendTitle appends what brings the window's title up to date. Titles and their stack are described in
// "XTerm Control Sequences" (invisible-island.net/xterm/ctlseqs/ctlseqs.html).
func (s *Screen) appendTitle(dst []byte) []byte {
	if !s.Prefs.title {
		return s.appendOldTitle(dst)
	}
	if !s.Title.Saved {
		dst, s.Title.Saved = append(dst, line.SaveTitle...), true
	}
	title := program
	if n := s.unread + s.Title.Shown; n > maxCount {
		title = "(" + strconv.Itoa(maxCount) + "+) " + program
	} else if n > 0 {
		title = "(" + strconv.Itoa(n) + ") " + program
	}
	if title != s.titled {
		dst, s.titled = append(dst, "\x1b]0;"+title+"\a"...), title
	}
	return dst
}

// appendOldTitle appends what gives the window its own title back, if it has another one.
func (s *Screen) appendOldTitle(dst []byte) []byte {
	if s.Title.Saved {
		dst = append(dst, line.RestoreTitle...)
	}
	s.Title, s.titled = Title{}, ""
	return dst
}

// takesCommands reports whether the terminal is of a kind that shows nothing of an operating system
// command (OSC) that it does not know.
func (t *Terminal) takesCommands() bool {
	return !t.Dumb() && (t.reportsBackground() || slices.Contains([]string{"putty", "kitty", "ghostty", "rio"}, t.family()))
}

// notificationForm returns the form that the terminal most likely knows. Only one is sent, because
// WezTerm and foot, among others, know several and would show each.
//
//	OSC 9    iterm2.com/documentation-escape-codes.html
//	OSC 99   sw.kovidgoyal.net/kitty/desktop-notifications
//	OSC 777  wezterm.org/config/lua/config/notification_handling.html, and foot-ctlseqs(7)
func (t *Terminal) notificationForm() string {
	switch {
	case strings.Contains(t.Term, "kitty"):
		return profile.OSC99
	case t.Env["LC_TERMINAL"] == "iTerm2" || strings.HasPrefix(t.Term, "iterm"):
		return profile.OSC9
	}
	return profile.OSC777
}

// appendNotification appends a notification in a form. Inside tmux and GNU screen it is wrapped, so that
// they pass it on to the terminal around them: see allow-passthrough in tmux(1), and ESC P in screen(1).
func (t *Terminal) appendNotification(dst []byte, form, text string) []byte {
	inScreen := t.family() == "screen"
	text = noticeText(text, inScreen)
	var osc string
	switch form {
	case profile.OSC9: // the text never begins with a number, which ConEmu and Windows Terminal take for a command
		osc = "\x1b]9;" + program + ": " + text + "\a"
	case profile.OSC99:
		osc = "\x1b]99;;" + program + ": " + text + "\a"
	default:
		osc = "\x1b]777;notify;" + program + ";" + text + "\a"
	}
	switch {
	case t.family() == "tmux":
		osc = "\x1bPtmux;\x1b" + osc + "\x1b\\"
	case inScreen:
		osc = "\x1bP" + osc + "\x1b\\"
	}
	return append(dst, osc...)
}

// noticeText returns the start of a text as one line without control characters. It has no semicolon, which
// separates the fields of a command, and no <, which begins markup on some desktops. For GNU screen it is
// ASCII, because screen passes on only the lowest byte of a character, which may be a control character.
func noticeText(text string, ascii bool) string {
	var b strings.Builder
	n := 0
	for _, r := range safe.Line(text) {
		n++
		if n > maxNotice {
			return b.String() + "..."
		}
		switch {
		case r == ';':
			r = ','
		case r == '<' && ascii:
			r = '('
		case r == '<':
			r = '‹'
		case r >= utf8.RuneSelf && ascii:
			r = '?'
		}
		b.WriteRune(r)
	}
	return b.String()
}
