package webhook

import (
	"math"
	"strconv"
	"strings"
)

// colourWord returns the colour of an attachment as a word, which needs neither colour vision nor a font with emoji.
// It returns "" for a grey, which senders use for posts without a status. An unknown name stays.
func colourWord(colour string) string {
	colour = strings.ToLower(strings.TrimSpace(colour))
	switch colour {
	case "danger":
		return "red"
	case "warning":
		return "yellow"
	case "good":
		return "green"
	}
	digits := strings.TrimPrefix(colour, "#") // Gitea sends neither this sign nor leading zeros
	if len(colour) == len("#f00") && digits != colour {
		digits = string([]byte{digits[0], digits[0], digits[1], digits[1], digits[2], digits[2]})
	}
	rgb, err := strconv.ParseUint(digits, 16, 24)
	if err != nil || len(digits) <= 3 { // a word such as "bad" is no number
		return colour
	}
	return hueWord(float64(rgb>>16), float64(rgb>>8&0xff), float64(rgb&0xff))
}

// hueWord names a colour whose parts range from 0 to 255.
func hueWord(r, g, b float64) string {
	const minChroma = 16 // pale reds and greens have a little more
	switch degrees := math.Atan2(math.Sqrt(3)*(g-b), 2*r-g-b) * 180 / math.Pi; {
	case max(r, g, b)-min(r, g, b) < minChroma:
		return ""
	case degrees < -175, degrees >= 70:
		return "green"
	case degrees < -105:
		return "blue"
	case degrees < -30:
		return "purple"
	case degrees < 15:
		return "red"
	case degrees < 42:
		return "orange"
	}
	return "yellow"
}
