package render

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// Theme is a user's colour scheme.
type Theme uint8

// The themes. The zero value is Auto.
const (
	Auto  Theme = iota // adapts to the terminal's background if known; otherwise readable on any background
	Light              // for a light background
	Dark               // for a dark background
	Mono               // bold, dim and underlined text without colours
)

// Themes returns the names of the themes, as users enter them.
func Themes() []string { return []string{"auto", "light", "dark", "mono"} }

// ThemeNamed returns the theme with this name.
func ThemeNamed(name string) (Theme, bool) {
	i := slices.Index(Themes(), name)
	return Theme(max(i, 0)), i >= 0
}

func (t Theme) String() string { return Themes()[t] }

// Stamps selects the format of the timestamp at the start of each line.
type Stamps uint8

// The timestamp formats. The zero value is StampsOn.
const (
	StampsOn      Stamps = iota // hours and minutes, as in 10:31
	StampsSeconds               // hours, minutes and seconds, as in 10:31:07
	StampsOff                   // no timestamp column
)

// ClockStyles returns the names of the timestamp formats, as users enter them.
func ClockStyles() []string { return []string{"on", "seconds", "off"} }

// ClockStyleNamed returns the timestamp format with the given name.
func ClockStyleNamed(name string) (Stamps, bool) {
	i := slices.Index(ClockStyles(), name)
	return Stamps(max(i, 0)), i >= 0
}

func (s Stamps) String() string { return ClockStyles()[s] }

// columnWidth returns the width of the timestamp column.
func (s Stamps) columnWidth() int { return [...]int{5, 8, 0}[s] }

// Ground is the brightness of a terminal's background.
type Ground uint8

// The kinds of background. The zero value is Unknown.
const (
	Unknown Ground = iota
	OnLight
	OnDark
)

// GroundOf classifies a terminal's reported background colour, such as rgb:ffff/ffff/dddd, as light or dark. It
// returns Unknown if the colour is invalid, or neither light nor dark.
func GroundOf(color string) Ground {
	_, color, _ = strings.Cut(color, ":")
	parts := strings.Split(color, "/")
	if len(parts) < 3 {
		return Unknown
	}
	light := 0.0 // an approximate luminance is enough, because borderline colours are classified as Unknown
	for i, weight := range [...]float64{0.2126, 0.7152, 0.0722} {
		v, err := strconv.ParseUint(parts[i], 16, 16)
		if err != nil {
			return Unknown
		}
		share := float64(v) / float64(uint(1)<<(4*len(parts[i]))-1)
		light += weight * share * share
	}
	switch {
	case light < 0.15:
		return OnDark
	case light > 0.6:
		return OnLight
	}
	return Unknown
}

// background returns the background for which colours are chosen.
func (st Style) background() Ground {
	switch st.Theme {
	case Light:
		return OnLight
	case Dark:
		return OnDark
	}
	return st.Ground
}

// Colors is the number of different nickname colours.
const Colors = 12

// appendColor appends the sequence for colour i. It appends nothing if i is negative or the
// theme has no colours.
func (st Style) appendColor(dst []byte, i int) []byte {
	switch {
	case !st.Color || st.Theme == Mono || i < 0:
		return dst
	case st.Few:
		if few := st.background().colors16(); len(few) > 0 {
			return st.appendSGR(dst, few[i%len(few)])
		}
		return dst
	}
	return st.appendColor256(dst, st.background().colors256()[i%Colors])
}

// accent is a look with a fixed meaning. Its attribute tells it from a nickname of the same colour, and remains on a
// terminal without colours.
type accent struct {
	attribute int // an SGR parameter
	color     int // an index into Ground.colors256
	color16   int // an SGR parameter
}

var (
	privateAccent = accent{attribute: 7, color: 7, color16: 35}  // inverse magenta
	warningAccent = accent{attribute: 1, color: 10, color16: 91} // bold orange or red
)

// privateColor stands for privateAccent in place of the colour of a nickname.
const privateColor = math.MinInt

func (st Style) appendAccent(dst []byte, a accent) []byte {
	dst = st.appendSGR(dst, a.attribute)
	if st.Few && st.Theme != Mono {
		return st.appendSGR(dst, a.color16)
	}
	return st.appendColor(dst, a.color)
}

// Private returns a prompt with the look of a direct message or a private room.
func (st Style) Private(prompt string) string {
	text := strings.TrimRight(prompt, " ")
	return string(st.resetSGR(append(st.appendAccent(nil, privateAccent), text...))) + prompt[len(text):]
}

// colors256 returns the nickname colours as indexes into the 256-colour palette. Each entry has a similar hue on
// every background. The contrast is at least 4.5:1 on a known background, and otherwise at least 3:1 on both black
// and white.
func (g Ground) colors256() [Colors]int {
	switch g {
	case OnLight:
		return [Colors]int{22, 23, 26, 57, 58, 24, 91, 127, 94, 125, 130, 163}
	case OnDark:
		return [Colors]int{77, 79, 75, 105, 149, 110, 141, 176, 179, 204, 209, 213}
	}
	return [Colors]int{28, 30, 33, 63, 64, 67, 99, 133, 136, 161, 166, 170}
}

// colors16 returns the nickname colours for a 16-colour terminal. Each has at least 3:1 contrast on this background
// in the default xterm and VGA palettes. It returns nil if the background is unknown, so that nicknames are shown
// without colour instead of in a colour that may be unreadable.
func (g Ground) colors16() []int {
	switch g {
	case OnLight:
		return []int{31, 34, 35}
	case OnDark:
		return []int{32, 33, 35, 36, 91, 92, 93, 94, 95, 96}
	}
	return nil
}
