package screen

import (
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"moniker/fsm/profile"
	"moniker/sshfront/terminal/line"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/safe"
)

const (
	programName          = "moniker"
	minNotifyInterval    = 5 * time.Second // minimum time between two notifications
	maxNotificationRunes = 120             // maximum length of a notification's text
	maxTitleCount        = 999             // highest count that the window title shows
)

// notifyThrottle limits the rate of a screen's desktop notifications.
type notifyThrottle struct {
	next       time.Time // earliest time for the next notification
	suppressed int       // number of notifications suppressed since the last one was sent
}

// Title is the state of the window title. The "moniker chat" client carries it from node to node.
type Title struct {
	Saved bool // the original title has been pushed on the terminal's title stack
	Shown int  // number of messages addressed to the user that were shown since the last keystroke
}

// NotificationsEnabled reports whether desktop notifications are turned on for this terminal.
func (s *Screen) NotificationsEnabled() bool { return s.Prefs.desktop != "" }

// Notify asks the terminal to show a desktop notification, if the user has enabled them. Further calls within
// minNotifyInterval are counted and summarized in one notification at the end of the interval.
func (s *Screen) Notify(text string) {
	switch now := time.Now(); {
	case !s.NotificationsEnabled():
	case now.Before(s.desktop.next):
		s.desktop.suppressed++
	default:
		s.desktop.next = now.Add(minNotifyInterval)
		s.above = s.term.appendNotification(s.above, s.Prefs.desktop, text)
	}
}

// summaryDeadline returns when the suppressed notifications must be summarized, or the zero time if there are none.
func (n *notifyThrottle) summaryDeadline() time.Time {
	if n.suppressed == 0 {
		return time.Time{}
	}
	return n.next
}

func (s *Screen) notifySuppressedCount(now time.Time) {
	if n := s.desktop.suppressed; n > 0 && !now.Before(s.desktop.next) {
		s.desktop = notifyThrottle{}
		s.Notify(s.Text("Also for you: %s", lang.Count(n, "message")))
	}
}

// CanNotify reports whether the terminal may be sent desktop notifications.
func (s *Screen) CanNotify() bool { return s.term.toleratesOSC() }

// SendTestNotifications sends a notification in each protocol, regardless of the user's settings, and explains how to
// select one.
func (s *Screen) SendTestNotifications() {
	if !s.CanNotify() {
		s.ShowRefusal(s.Text("This terminal cannot show notifications on the desktop."))
		return
	}
	for _, protocol := range [...]string{profile.OSC9, profile.OSC99, profile.OSC777} {
		value := protocol
		if protocol == s.term.notificationProtocol() {
			value = profile.On
		}
		s.above = s.term.appendNotification(s.above, protocol, s.Text("This works. To get notifications like it: /set desktop %s", value))
	}
	s.ShowResponse(s.Text("Your terminal was sent a notification in three forms. Each says how to choose it. " +
		"Some terminals show none while their window has the focus. tmux needs: set -g allow-passthrough on"))
}

// KeyPressed records that the user is at the terminal, and has seen what it shows.
func (s *Screen) KeyPressed() { s.Title.Shown, s.desktop.suppressed = 0, 0 }

// SetTitleUnreadCount sets the number of unread messages addressed to the user in other places, for the window title.
func (s *Screen) SetTitleUnreadCount(unread int) { s.unread = unread }

// appendTitle appends the escape sequences that update the window title. Titles and the title stack are described in
// "XTerm Control Sequences" (invisible-island.net/xterm/ctlseqs/ctlseqs.html).
func (s *Screen) appendTitle(dst []byte) []byte {
	if !s.Prefs.title {
		return s.appendTitleRestore(dst)
	}
	if !s.Title.Saved {
		dst, s.Title.Saved = append(dst, line.SaveTitle...), true
	}
	title := programName
	if n := s.unread + s.Title.Shown; n > maxTitleCount {
		title = "(" + strconv.Itoa(maxTitleCount) + "+) " + programName
	} else if n > 0 {
		title = "(" + strconv.Itoa(n) + ") " + programName
	}
	if title != s.lastTitle {
		dst, s.lastTitle = append(dst, "\x1b]0;"+title+"\a"...), title
	}
	return dst
}

// appendTitleRestore appends the escape sequence that restores the original window title, if the title was changed.
// After a lost connection the node cannot send it, so only "moniker chat" restores the title then.
func (s *Screen) appendTitleRestore(dst []byte) []byte {
	if s.Title.Saved {
		dst = append(dst, line.RestoreTitle...)
	}
	s.Title, s.lastTitle = Title{}, ""
	return dst
}

// toleratesOSC reports whether the terminal silently ignores operating system commands (OSC) that it does not
// support. Other clients, such as dumb terminals, the Linux console and pipes, get no desktop notifications and no
// window title.
func (t *Terminal) toleratesOSC() bool {
	return !t.Dumb() && (t.toleratesBackgroundQuery() || slices.Contains([]string{"putty", "kitty", "ghostty", "rio"}, t.family()))
}

// notificationProtocol returns the notification protocol that the terminal most likely supports. Only one protocol is
// used, because terminals such as WezTerm and foot support several and would show duplicates.
//
//	OSC 9    iterm2.com/documentation-escape-codes.html
//	OSC 99   sw.kovidgoyal.net/kitty/desktop-notifications
//	OSC 777  wezterm.org/config/lua/config/notification_handling.html, and foot-ctlseqs(7)
func (t *Terminal) notificationProtocol() string {
	switch {
	case strings.Contains(t.Term, "kitty"):
		return profile.OSC99
	case t.Env["LC_TERMINAL"] == "iTerm2" || strings.HasPrefix(t.Term, "iterm"):
		return profile.OSC9
	}
	return profile.OSC777
}

// appendNotification appends a notification in the given protocol. Inside tmux and GNU screen the sequence is
// wrapped, so that it is passed to the outer terminal. See allow-passthrough in tmux(1), and ESC P in screen(1).
func (t *Terminal) appendNotification(dst []byte, protocol, text string) []byte {
	inScreen := t.family() == "screen"
	text = sanitizeNotification(text, inScreen)
	var osc string
	switch protocol {
	case profile.OSC9: // The text must not begin with a number, which ConEmu and Windows Terminal treat as a command.
		osc = "\x1b]9;" + programName + ": " + text + "\a"
	case profile.OSC99:
		osc = "\x1b]99;;" + programName + ": " + text + "\a"
	default:
		osc = "\x1b]777;notify;" + programName + ";" + text + "\a"
	}
	switch {
	case t.family() == "tmux":
		osc = "\x1bPtmux;\x1b" + osc + "\x1b\\"
	case inScreen:
		osc = "\x1bP" + osc + "\x1b\\"
	}
	return append(dst, osc...)
}

// sanitizeNotification truncates text and makes it a single line without control characters. It replaces ";", which
// separates OSC fields, and "<", which starts markup on some desktops. If ascii is true, it also replaces non-ASCII
// characters. GNU screen needs this because it forwards only the lowest byte of a character, which may be a control
// character.
func sanitizeNotification(text string, ascii bool) string {
	var b strings.Builder
	n := 0
	for _, r := range safe.Line(text) {
		n++
		if n > maxNotificationRunes {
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
