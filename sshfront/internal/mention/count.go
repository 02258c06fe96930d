package mention

import (
	"slices"
	"strconv"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/internal/past"
)

// Count is how much of a place is unread.
type Count struct {
	Unread  int
	ForUser int  // of these
	Cut     bool // there may be more
}

// String returns the count as the status row has it, such as "26>", or "" if nothing is unread.
func (c Count) String() string {
	if c.Unread == 0 {
		return ""
	}
	text := strconv.Itoa(c.Unread)
	if c.Cut {
		text += "+"
	}
	if c.ForUser > 0 {
		text += ">"
	}
	return text
}

// Counts counts what a user with a name has not read of each place. shown is as for Unread. The caller
// must not hold the state's lock.
func Counts(r past.Reader, name string, shown func(place string) id.Event) map[string]Count {
	return CountsIn(r, name, shown, func(string) bool { return true })
}

// CountsIn is Counts for the wanted places. It reads no messages of the others.
func CountsIn(r past.Reader, name string, shown func(place string) id.Event, wanted func(place string) bool) map[string]Count {
	var places []Place
	var rule Rule
	r.View(func(st *fsm.State) { places, rule = Unread(st, r.Who, shown), NewRule(r.View, st, r.Who, name) })
	places = slices.DeleteFunc(places, func(p Place) bool { return !wanted(p.Name) })
	Extend(r, places)
	all := map[string]Count{}
	for _, p := range places {
		c := Count{Cut: p.Missing.Expired() || p.Open()}
		for i := range p.Messages {
			switch rule.Weigh(p.Name, &p.Messages[i]) {
			case ForUser:
				c.ForUser++
				fallthrough
			case Counted:
				c.Unread++
			}
		}
		all[p.Name] = c
	}
	return all
}
