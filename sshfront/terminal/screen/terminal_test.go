package screen

import (
	"testing"

	"moniker/sshfront/text/render"
)

func TestTerminalFeaturesAreInferredFromTermType(t *testing.T) {
	for _, c := range []struct {
		term, colorterm string
		few             bool
		theme           render.Theme
		ground          render.Ground
	}{
		{"xterm-256color", "", false, render.Auto, render.Unknown}, {"tmux-256color", "", false, render.Auto, render.Unknown},
		{"xterm-kitty", "", false, render.Auto, render.Unknown}, {"foot-extra", "", false, render.Auto, render.Unknown},
		{"xterm", "", true, render.Auto, render.Unknown}, {"xterm", "truecolor", false, render.Auto, render.Unknown},
		{"screen", "", true, render.Auto, render.Unknown}, {"linux", "", true, render.Auto, render.OnDark},
		{"vt220", "", true, render.Mono, render.Unknown}, {"xterm-mono", "", true, render.Mono, render.Unknown},
	} {
		term := Terminal{PTY: true, Term: c.term, Env: map[string]string{"COLORTERM": c.colorterm}}
		if few, theme, ground := term.hasFewColors(), term.defaultTheme(), term.defaultBackground(); few != c.few || theme != c.theme || ground != c.ground {
			t.Errorf("%s %s: few %v, theme %v, ground %d", c.term, c.colorterm, few, theme, ground)
		}
	}
}
