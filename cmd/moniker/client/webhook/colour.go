package webhook

import (
	"math"
	"strconv"
	"strings"
)

// colourName returns the name of a Slack attachment's colour. The colour is shown as a word so that readers need
// neither colour vision nor an emoji font. The result is "" for grey, which senders use for posts without a status.
// An unknown colour name is returned unchanged.
func colourName(colour string) string {
	colour = strings.ToLower(strings.TrimSpace(colour))
	switch colour {
	case "danger":
		return "red"
	case "warning":
		return "yellow"
	case "good":
		return "green"
	}
	digits := strings.TrimPrefix(colour, "#") // Gitea omits the "#" and leading zeros
	if len(colour) == len("#f00") && digits != colour {
		digits = string([]byte{digits[0], digits[0], digits[1], digits[1], digits[2], digits[2]})
	}
	rgb, err := strconv.ParseUint(digits, 16, 24)
	if err != nil || len(digits) <= 3 { // do not treat a word such as "bad" as a hex number
		return colour
	}
	return hueName(float64(rgb>>16), float64(rgb>>8&0xff), float64(rgb&0xff))
}

// hueName returns the name of the hue of an RGB colour with components from 0 to 255, or "" for grey.
func hueName(r, g, b float64) string {
	const minChroma = 16 // colours with less chroma count as grey; the value is low enough that pale red and pale green do not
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
