package e2e

import (
	"bytes"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// The size of a cell in pixels.
const cellWidth, cellHeight = 8, 16

// cellColors is the foreground and the background of a cell.
type cellColors struct{ foreground, background color.Color }

// terminalThemes returns the default colours of a dark and a light terminal.
func terminalThemes() map[string]cellColors {
	return map[string]cellColors{
		"dark":  {color.Gray{0xd0}, color.Gray{0x18}},
		"light": {color.Gray{0x20}, color.Gray{0xf8}},
	}
}

// screenshot paints the visible screen with the given default colours, and returns the path of a PNG file.
func (p *tmuxPane) screenshot(defaults cellColors) string {
	p.t.Helper()
	width, _ := strconv.Atoi(p.runTmux("display-message", "-p", "#{pane_width}"))
	height, _ := strconv.Atoi(p.runTmux("display-message", "-p", "#{pane_height}"))
	cells := p.runTmux("capture-pane", "-p", "-e", "-N") // with colours and trailing spaces
	var data bytes.Buffer
	if err := png.Encode(&data, paintScreen(p.t, cells, width, height, defaults)); err != nil {
		p.t.Fatal(err)
	}
	file := filepath.Join(p.t.TempDir(), "screen.png")
	if err := os.WriteFile(file, data.Bytes(), 0o600); err != nil {
		p.t.Fatal(err)
	}
	return file
}

// styleOrCharacter matches an SGR sequence, whose parameters are the first group, or one character.
var styleOrCharacter = regexp.MustCompile(`(?s)\x1b\[([0-9;]*)m|.`)

// paintScreen paints the output of capture-pane. Each character takes one cell.
func paintScreen(t *testing.T, cells string, width, height int, defaults cellColors) image.Image {
	t.Helper()
	screen := image.NewGray(image.Rect(0, 0, width*cellWidth, height*cellHeight))
	fill := func(area image.Rectangle, c color.Color) {
		draw.Draw(screen, area, image.NewUniform(c), image.Point{}, draw.Src)
	}
	fill(screen.Bounds(), defaults.background)
	style := cellStyle{defaults: defaults, colors: defaults}
	var corner image.Point
	for _, match := range styleOrCharacter.FindAllStringSubmatch(cells, -1) {
		switch text := match[0]; {
		case text == "\n":
			corner = image.Pt(0, corner.Y+cellHeight)
		case text[0] == '\x1b':
			style.apply(t, match[1])
		default:
			colors := style.visibleColors()
			fill(image.Rect(0, 0, cellWidth, cellHeight).Add(corner), colors.background)
			fill(glyphArea(text).Add(corner), colors.foreground)
			corner.X += cellWidth
		}
	}
	return screen
}

// glyphArea returns the part of a cell that a character fills. A box stands for each letter.
func glyphArea(character string) image.Rectangle {
	switch character {
	case " ":
		return image.Rectangle{}
	case "█":
		return image.Rect(0, 0, cellWidth, cellHeight)
	case "▀":
		return image.Rect(0, 0, cellWidth, cellHeight/2)
	case "▄":
		return image.Rect(0, cellHeight/2, cellWidth, cellHeight)
	}
	return image.Rect(1, 4, cellWidth-1, cellHeight-3)
}

// cellStyle is the state that SGR sequences change.
type cellStyle struct {
	defaults, colors cellColors
	inverse          bool
}

func (s *cellStyle) visibleColors() cellColors {
	if s.inverse {
		return cellColors{s.colors.background, s.colors.foreground}
	}
	return s.colors
}

// apply applies the parameters of an SGR sequence. It ignores attributes such as bold, and fails the test for a
// 24-bit colour.
func (s *cellStyle) apply(t *testing.T, parameters string) {
	t.Helper()
	var codes []int
	for field := range strings.SplitSeq(parameters, ";") {
		code, _ := strconv.Atoi(field) // An empty parameter means 0.
		codes = append(codes, code)
	}
	for i := 0; i < len(codes); i++ {
		code := codes[i]
		target, fallback := &s.colors.foreground, s.defaults.foreground
		if code/10 == 4 || code/10 == 10 {
			target, fallback = &s.colors.background, s.defaults.background
			code -= 10
		}
		switch {
		case code == 0:
			s.colors, s.inverse = s.defaults, false
		case code == 7 || code == 27:
			s.inverse = code == 7
		case code >= 30 && code <= 37:
			*target = paletteColor(code - 30)
		case code >= 90 && code <= 97:
			*target = paletteColor(code - 90 + 8)
		case code == 39:
			*target = fallback
		case code == 38:
			if i+2 >= len(codes) || codes[i+1] != 5 {
				t.Fatalf("cannot paint the colour %q", parameters)
			}
			*target = paletteColor(codes[i+2])
			i += 2
		}
	}
}

// paletteColor returns one of xterm's 256 colours. The first 16 are approximate.
func paletteColor(index int) color.Color {
	switch {
	case index == 8:
		return color.Gray{0x7f}
	case index < 16:
		level := []int{0xcd, 0xff}[index/8]
		return color.RGBA{uint8(index & 1 * level), uint8(index >> 1 & 1 * level), uint8(index >> 2 & 1 * level), 0xff}
	case index < 232:
		levels := []uint8{0, 95, 135, 175, 215, 255}
		cube := index - 16
		return color.RGBA{levels[cube/36], levels[cube/6%6], levels[cube%6], 0xff}
	}
	return color.Gray{uint8(8 + 10*(index-232))}
}
