package rig

import "testing"

func TestScreenRendersOutputSplitAtAnyByte(t *testing.T) {
	const output, want = "0123456789\rab\r\n漢字 \x1b[1m🇩🇪\x1b[m é  ", "ab23456789\n漢字 🇩🇪 é"
	for cut := range len(output) {
		s := NewScreen(10, 4)
		s.Write([]byte(output[:cut]))
		s.Write([]byte(output[cut:]))
		s.Close()
		if got := s.Text(); got != want {
			t.Errorf("cut after %d bytes, the screen is\n%s\nwant\n%s", cut, got, want)
		}
	}
}
