package screen

import (
	"cmp"
	"slices"
	"strings"
	"sync/atomic"

	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/text/render"
)

const maxCells = 1000 // maximum width and height of a terminal

// Terminal describes a client's terminal as the client reports it. Resize may be called while a session runs. The
// fields must be set before the session starts.
type Terminal struct {
	PTY  bool   // the client has requested a pseudo-terminal
	Term string // the terminal type, as in $TERM
	Env  map[string]string
	size atomic.Uint64 // width << 32 | height, in cells

	IsBare bool // the request for the pty had neither a size nor modes
}

// Kind returns the kind of a client that starts a shell with this terminal.
func (t *Terminal) Kind() clientkind.Kind {
	switch {
	case !t.PTY:
		return clientkind.Pipe
	case t.IsBare:
		return clientkind.Script
	}
	return clientkind.Terminal
}

// Resize sets the size reported by the client, clamped to a safe range. A zero width or height is replaced by 80 or
// 24.
func (t *Terminal) Resize(width, height uint32) {
	t.size.Store(uint64(clampDimension(width, 80))<<32 | uint64(clampDimension(height, 24)))
}

func clampDimension(n, fallback uint32) uint32 {
	if n == 0 {
		return fallback
	}
	return min(max(n, 2), maxCells)
}

// Cells returns the terminal's size.
func (t *Terminal) Cells() (width, height int) {
	v := t.size.Load()
	return int(v >> 32), int(v & (1<<32 - 1))
}

// Dumb reports whether the client has no terminal, or one without cursor movement.
func (t *Terminal) Dumb() bool { return !t.PTY || t.Term == "dumb" || t.Term == "" }

// Color reports whether output to the terminal may be coloured.
func (t *Terminal) Color() bool { return !t.Dumb() && t.Env["NO_COLOR"] == "" }

// hasFewColors reports whether the terminal may support fewer than 256 colours.
func (t *Terminal) hasFewColors() bool {
	if t.Env["COLORTERM"] != "" || strings.Contains(t.Term, "256color") || strings.Contains(t.Term, "-direct") {
		return false
	}
	family, _, _ := strings.Cut(strings.TrimPrefix(t.Term, "xterm-"), "-")
	return !slices.Contains([]string{"kitty", "ghostty", "alacritty", "foot", "wezterm", "contour", "iterm2"}, family)
}

// defaultTheme returns the theme for a user who has not set one. A monochrome terminal gets render.Mono.
func (t *Terminal) defaultTheme() render.Theme {
	if strings.HasPrefix(t.Term, "vt") || strings.HasSuffix(t.Term, "-mono") || strings.HasSuffix(t.Term, "-m") {
		return render.Mono
	}
	return render.Auto
}

// defaultBackground returns the background that the terminal type implies, or render.Unknown.
func (t *Terminal) defaultBackground() render.Ground {
	if t.Term == "linux" { // The Linux console is dark.
		return render.OnDark
	}
	return render.Unknown
}

// mayDrawAmbiguousWide guesses whether the terminal draws ambiguous-width characters in two cells, until it has been
// probed. The guess is true if the locale is Chinese, Japanese, Korean or unknown.
func (t *Terminal) mayDrawAmbiguousWide() bool {
	locale := cmp.Or(t.Env["LC_ALL"], t.Env["LC_CTYPE"], t.Env["LANG"])
	language, _, _ := strings.Cut(locale, "_")
	return !t.Dumb() && (locale == "" || slices.Contains([]string{"zh", "ja", "ko"}, language))
}

// toleratesBackgroundQuery reports whether the terminal either answers a query for its background colour or silently
// ignores it.
func (t *Terminal) toleratesBackgroundQuery() bool {
	return slices.Contains([]string{
		"xterm", "tmux", "screen", "rxvt", "alacritty", "foot", "wezterm", "contour", "konsole", "vte", "gnome", "iterm", "iterm2", "st", "mintty",
	}, t.family())
}

// family returns the first word of the terminal type, such as "xterm" for "xterm-256color" or "screen" for
// "screen.linux".
func (t *Terminal) family() string {
	if i := strings.IndexAny(t.Term, "-."); i >= 0 {
		return t.Term[:i]
	}
	return t.Term
}
