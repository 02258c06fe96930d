package setting

import (
	"errors"
	"fmt"
	"strconv"

	"moniker/fsm/id"
)

// Parse parses a setting value entered by a user. A duration must include its unit, as in "10s".
//
// Deprecated: Use package moniker/sshfront/amount, which reads all values that users type.
func Parse(u Unit, s string) (int64, error) {
	if u != Span {
		v, err := strconv.ParseInt(s, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("%q is not a whole number", s)
		}
		return v, nil
	}
	var total int64
	rest := s
	for rest != "" {
		n, unit, tail := cutDurationTerm(rest)
		size := unitSize(unit)
		count, err := strconv.ParseInt(n, 10, 64)
		switch {
		case size == 0 || (err != nil && !errors.Is(err, strconv.ErrRange)):
			return 0, fmt.Errorf("%q is no duration: write 10s, 5m, 1h30m or 7d", s)
		case err != nil || count > int64(century)/int64(size):
			return 0, LongError(s)
		}
		total = min(total+count*int64(size), int64(century)+1)
		rest = tail
	}
	if s == "" {
		return 0, fmt.Errorf("a duration is missing: write 10s, 5m, 1h30m or 7d")
	}
	if total > int64(century) {
		return 0, LongError(s)
	}
	return total, nil
}

// LongError is the error that Parse returns for a duration of more than 100 years. Its value is the input string.
//
// Deprecated: Only Parse returns it.
type LongError string

// Error returns a message suitable for users.
func (e LongError) Error() string {
	return fmt.Sprintf("%.20q is longer than anything lasts here", string(e))
}

// cutDurationTerm splits "10s5m" into "10", "s" and "5m".
func cutDurationTerm(s string) (number, unit, rest string) {
	i := 0
	for i < len(s) && s[i] >= '0' && s[i] <= '9' {
		i++
	}
	j := i
	for j < len(s) && (s[j] < '0' || s[j] > '9') {
		j++
	}
	return s[:i], s[i:j], s[j:]
}

func unitSize(unit string) id.Duration {
	for _, st := range durationUnits() {
		if st.unit == unit {
			return st.size
		}
	}
	return 0
}
