package screen

import (
	"rsc.io/qr"

	"moniker/sshfront/text/render"
)

const (
	qrMargin     = 2 // width of the white border in modules; the standard's 4 would not fit 40 by 24 cells
	rowsBesideQR = 3 // the line above the label, the label, and the prompt

	// The colours are explicit, because scanners fail on an inverted code. Themes redefine only the first 16 colours.
	blackOnWhite256 = "\x1b[38;5;16;48;5;231m"
	blackOnWhite16  = "\x1b[30;107m"
	resetColors     = "\x1b[0m"
)

// ShowQRCode shows a label, and below it a QR code of text. It shows neither unless a person's terminal can draw the
// whole code at once.
func (s *Screen) ShowQRCode(label, text string) {
	if !s.canDrawBlocks() {
		return
	}
	code, err := qr.Encode(text, qr.L)
	if err != nil { // The text is too long for any code.
		return
	}
	width, height := s.term.Cells()
	modules := code.Size + 2*qrMargin
	if modules > width || (modules+1)/2+rowsBesideQR > height {
		return
	}
	colors := blackOnWhite256
	if s.style.Few {
		colors = blackOnWhite16
	}
	s.ShowResponse(label)
	s.above = appendQRCode(s.above, code, colors)
}

// canDrawBlocks reports whether the terminal has colours, and draws a block character in one cell.
func (s *Screen) canDrawBlocks() bool {
	return s.Kind.IsTerminal() && s.style.Color && s.style.Theme != render.Mono && !s.style.Wide && !s.Editor.NotUTF8()
}

// appendQRCode draws two modules in each cell, one above the other, so that the modules are about square.
func appendQRCode(dst []byte, code *qr.Code, colors string) []byte {
	for y := -qrMargin; y < code.Size+qrMargin; y += 2 {
		dst = append(dst, colors...)
		for x := -qrMargin; x < code.Size+qrMargin; x++ {
			dst = append(dst, halfBlocks(code.Black(x, y), code.Black(x, y+1))...)
		}
		dst = append(dst, resetColors+"\r\n"...)
	}
	return dst
}

// halfBlocks returns the character in which the given halves of a cell are filled.
func halfBlocks(upper, lower bool) string {
	switch {
	case upper && lower:
		return "█"
	case upper:
		return "▀"
	case lower:
		return "▄"
	}
	return " "
}
