package setting

import (
	"strconv"

	"moniker/fsm/id"
)

// Format formats a value as an operator types it, such as "1000", "10s", "1h30m" or "500ms".
func Format(u Unit, v int64) string {
	if u != Span {
		return strconv.FormatInt(v, 10)
	}
	if v == 0 {
		return "0s"
	}
	out := ""
	for _, step := range durationUnits() {
		if n := v / int64(step.size); n > 0 {
			out += strconv.FormatInt(n, 10) + step.unit
			v -= n * int64(step.size)
		}
	}
	return out
}

type durationUnit struct {
	unit string
	size id.Duration
}

func durationUnits() []durationUnit {
	return []durationUnit{{"d", id.Day}, {"h", id.Hour}, {"m", id.Minute}, {"s", id.Second}, {"ms", id.Millisecond}, {"us", id.Microsecond}}
}

const century = 36500 * id.Day
