package screen

import (
	"cmp"
	"slices"
	"strings"
	"sync/atomic"

	"moniker/sshfront/render"
)

const maxCells = 1000 // of a terminal's width and height

// Terminal is what a client says about its terminal. Resize may be called while a session
// runs; the rest is set before.
type Terminal struct {
	PTY  bool   // there is a terminal
	Term string // its type, as TERM has it
	Env  map[string]string
	size atomic.Uint64 // width << 32 | height, in cells
}

// Resize takes a size from outside, bounds it, and replaces zeros by 80 and 24.
func (t *Terminal) Resize(width, height uint32) {
	t.size.Store(uint64(clamp(width, 80))<<32 | uint64(clamp(height, 24)))
}

func clamp(n, usual uint32) uint32 {
	if n == 0 {
		return usual
	}
	return min(max(n, 2), maxCells)
}

// Cells returns the terminal's size.
func (t *Terminal) Cells() (width, height int) {
	v := t.size.Load()
	return int(v >> 32), int(v & (1<<32 - 1))
}

// Dumb reports whether there is no screen to draw on.
func (t *Terminal) Dumb() bool { return !t.PTY || t.Term == "dumb" || t.Term == "" }

// Color reports whether the terminal wants colour.
func (t *Terminal) Color() bool { return !t.Dumb() && t.Env["NO_COLOR"] == "" }

// few reports whether the terminal is not known to have 256 colours.
func (t *Terminal) few() bool {
	if t.Env["COLORTERM"] != "" || strings.Contains(t.Term, "256color") || strings.Contains(t.Term, "-direct") {
		return false
	}
	family, _, _ := strings.Cut(strings.TrimPrefix(t.Term, "xterm-"), "-")
	return !slices.Contains([]string{"kitty", "ghostty", "alacritty", "foot", "wezterm", "contour", "iterm2"}, family)
}

// theme returns the theme to begin with. A terminal without colours gets none.
func (t *Terminal) theme() render.Theme {
	if strings.HasPrefix(t.Term, "vt") || strings.HasSuffix(t.Term, "-mono") || strings.HasSuffix(t.Term, "-m") {
		return render.Mono
	}
	return render.Auto
}

// ground returns what is known of the background without asking the terminal.
func (t *Terminal) ground() render.Ground {
	if t.Term == "linux" { // the console
		return render.OnDark
	}
	return render.Unknown
}

// wide reports whether the terminal may draw ambiguous characters in two cells, before it has
// answered: unless its locale is of a language that does not need that.
func (t *Terminal) wide() bool {
	locale := cmp.Or(t.Env["LC_ALL"], t.Env["LC_CTYPE"], t.Env["LANG"])
	language, _, _ := strings.Cut(locale, "_")
	return !t.Dumb() && (locale == "" || slices.Contains([]string{"zh", "ja", "ko"}, language))
}

// reportsBackground reports whether the terminal is of a kind that may answer when it is asked
// for its background, and that shows nothing if it cannot.
func (t *Terminal) reportsBackground() bool {
	return slices.Contains([]string{
		"xterm", "tmux", "screen", "rxvt", "alacritty", "foot", "wezterm", "contour", "konsole", "vte", "gnome", "iterm", "iterm2", "st", "mintty",
	}, t.family())
}

// family returns the first word of the terminal's type: xterm of xterm-256color, screen of screen.linux.
func (t *Terminal) family() string {
	if i := strings.IndexAny(t.Term, "-."); i >= 0 {
		return t.Term[:i]
	}
	return t.Term
}
