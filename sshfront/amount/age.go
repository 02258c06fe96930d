package amount

import (
	"time"

	"moniker/sshfront/lang"
)

var minutesOrMonths = lang.New("can mean minutes or months: write min or months")

// Age reads the age of messages. It accepts what Span accepts, unless MayMeanMonths reports true.
func Age(typed string) (time.Duration, error) {
	if MayMeanMonths(typed) {
		return 0, wrong(typed, minutesOrMonths)
	}
	return parseSpan(typed, lang.New("12h, 30d or 6mo"))
}

// MayMeanMonths reports whether a span has the unit m, as in 6m or 1y6m, and no hours or seconds that show it to be minutes.
func MayMeanMonths(typed string) (may bool) {
	for _, m := range anyTerm.FindAllStringSubmatch(clean(typed), -1) {
		switch _, unit, _ := term(m); {
		case m[3] == "m", m[3] == "M":
			may = true
		case unit == time.Hour, unit == time.Second:
			return false
		}
	}
	return may
}
