package search

import (
	"errors"
	"math"
	"strings"
	"time"

	"moniker/fsm/id"
	"moniker/sshfront/lang"
	"moniker/sshfront/when"
)

// Period is the time from Since up to Until, which is not part of it. A zero bound is open.
type Period struct{ Since, Until id.Wall }

func (p Period) end() id.Wall {
	if p.Until == 0 {
		return math.MaxInt64
	}
	return p.Until
}

func (p Period) empty() bool { return p.Since >= p.end() }

// within returns the time that is part of both periods.
func (p Period) within(other Period) Period {
	p.Since = max(p.Since, other.Since)
	if other.end() < p.end() {
		p.Until = other.Until
	}
	return p
}

// periodOf returns the period of the filter before:, after: or on:. It reports false if the value is
// no time and does not begin like one.
func periodOf(filter, value string, now time.Time) (p Period, is bool, err error) {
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

// quoteTimes makes one part of each filter that is refused without its next words, as in after:5 Mar 08:00,
// and of a bound that was copied from the output of a command.
// After any other filter those words are text, as in on:today 10:00, and hint says how to make them part of the time.
func quoteTimes(parts []string, now time.Time) (joined []string, hint *lang.Phrase) {
	for len(parts) > 0 && len(joined) <= maxTerms+maxFilters { // a longer query is refused
		part, n := parts[0], 1
		if name, first, is := cutFilter(part); is {
			value := append([]string{first}, parts[1:]...)
			value = value[:when.Words(value, now.Location())]
			whole := strings.Join(value, " ")
			_, firstDated, firstErr := periodOf(name, first, now)
			switch _, dated, err := periodOf(name, whole, now); {
			case !dated || len(value) == 1:
			case firstDated && firstErr != nil, name != "on" && when.IsStamp(whole):
				part, n = name+`:"`+whole+`"`, len(value)
			case err == nil:
				hint = lang.New("%.40s was searched as text. If it is part of the time, write %s.", strings.Join(value[1:], " "), name+":"+asOnePart(value, now))
			}
		}
		joined, parts = append(joined, part), parts[n:]
	}
	return append(joined, parts...), hint
}

// asOnePart returns the words of a time as the value of a filter. It avoids quotes if it can, because a shell drops them.
func asOnePart(value []string, now time.Time) string {
	compact := strings.Join(value, "T")
	if _, err := when.Parse(compact, now); err == nil {
		return compact
	}
	return `"` + strings.Join(value, " ") + `"`
}
