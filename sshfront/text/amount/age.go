package amount

import (
	"time"

	"moniker/sshfront/text/lang"
)

var minutesOrMonths = lang.New("can mean minutes or months: write min or months")

// Age parses a message age, such as a retention period. It accepts the same durations as Span, but rejects input in
// which the unit m could mean either minutes or months.
func Age(input string) (time.Duration, error) {
	if MayMeanMonths(input) {
		return 0, invalidInputError(input, minutesOrMonths)
	}
	return parseDuration(input, lang.New("12h, 30d or 6mo"))
}

// MayMeanMonths reports whether the unit m in a duration could mean months, as in 6m or 1y6m. It returns false if the
// duration also has hours or seconds, because m then clearly means minutes.
func MayMeanMonths(input string) (may bool) {
	for _, m := range anyTerm.FindAllStringSubmatch(normalizeInput(input), -1) {
		switch _, unit, _ := parseTerm(m); {
		case m[3] == "m", m[3] == "M":
			may = true
		case unit == time.Hour, unit == time.Second:
			return false
		}
	}
	return may
}
