package webhook

import "testing"

func TestColoursAreConvertedToNames(t *testing.T) {
	for want, colours := range map[string][]string{
		"red":    {"danger", " Danger\n", "RED", "#D63232", "#e01e5a", "#FF0000", "#f00", "ff3232", "#f8d7da"},
		"green":  {"good", "#36a64f", "#2eb886", "#32CD32", "#0f0", "1ac600", "ff00", "#d4edda", "#008080"},
		"yellow": {"warning", "#ffff00", "ffd930"},
		"orange": {"#ffa500", "eb6420"},
		"blue":   {"#439FE0", "#00f", "#334455"},
		"purple": {"#800080"},
		"":       {"", "#000000", "#fff", "4f545c"},
		"bad":    {"bad"},
		"#12x":   {"#12x"},
	} {
		for _, colour := range colours {
			if got := colourName(colour); got != want {
				t.Errorf("%q: got %q, want %q", colour, got, want)
			}
		}
	}
}
