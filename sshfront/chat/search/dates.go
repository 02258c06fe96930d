package search

import (
	"errors"
	"math"
	"strings"
	"time"

	"moniker/fsm/id"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/when"
)

// Period is the half-open time range [Since, Until). A zero bound means no limit.
type Period struct{ Since, Until id.Wall }

func (p Period) end() id.Wall {
	if p.Until == 0 {
		return math.MaxInt64
	}
	return p.Until
}

func (p Period) isEmpty() bool { return p.Since >= p.end() }

// intersect returns the overlap of two periods.
func (p Period) intersect(other Period) Period {
	p.Since = max(p.Since, other.Since)
	if other.end() < p.end() {
		p.Until = other.Until
	}
	return p
}

// parseTimeFilter parses the value of a before:, after: or on: filter. It returns false if the value does not even
// begin like a time.
func parseTimeFilter(filter, value string, now time.Time) (p Period, is bool, err error) {
	var t when.Time
	switch filter {
	case "before":
		t, err = when.Parse(value, now)
		p.Until = when.Bound(t.Start)
	case "after":
		t, err = when.Parse(value, now)
		p.Since = when.Bound(t.End)
	case "on":
		t, err = when.During(value, now)
		p = Period{when.Bound(t.Start), when.Bound(t.End)}
	default:
		return p, false, nil
	}
	return p, !errors.As(err, new(when.NotTimeError)), err
}

// joinMultiWordTimes merges a time filter with the words that follow it in two cases: the filter is invalid on its
// own, as in "after:5 Mar 08:00", or the words form a timestamp copied from command output. Otherwise, as in
// "on:today 10:00", the words remain search terms. The returned hint then explains how to make the words part of the
// time.
func joinMultiWordTimes(parts []string, now time.Time) (joined []string, hint *lang.Phrase) {
	for len(parts) > 0 && len(joined) <= maxTerms+maxFilters { // a longer query is refused
		part, n := parts[0], 1
		if name, first, is := cutFilter(part); is {
			value := append([]string{first}, parts[1:]...)
			value = value[:when.Words(value, now.Location())]
			whole := strings.Join(value, " ")
			_, firstDated, firstErr := parseTimeFilter(name, first, now)
			switch _, dated, err := parseTimeFilter(name, whole, now); {
			case !dated || len(value) == 1:
			case firstDated && firstErr != nil, name != "on" && when.IsStamp(whole):
				part, n = name+`:"`+whole+`"`, len(value)
			case err == nil:
				hint = lang.New("%.40s was searched as text. If it is part of the time, write %s.",
					strings.Join(value[1:], " "), name+":"+formatTimeFilterValue(value, now))
			}
		}
		joined, parts = append(joined, part), parts[n:]
	}
	return append(joined, parts...), hint
}

// formatTimeFilterValue joins the words of a time into a single filter value. It avoids quotes if possible, because a
// shell strips them.
func formatTimeFilterValue(value []string, now time.Time) string {
	compact := strings.Join(value, "T")
	if _, err := when.Parse(compact, now); err == nil {
		return compact
	}
	return `"` + strings.Join(value, " ") + `"`
}
