package mention

import (
	"slices"
	"strconv"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/chathistory"
)

// Count holds the number of unread messages in a place.
type Count struct {
	Unread       int
	ForUser      int  // unread messages that are addressed to the user
	IsLowerBound bool // the counts are lower bounds
}

// String formats the count for the status row, such as "26>". It returns "" if nothing is unread.
func (c Count) String() string {
	if c.Unread == 0 {
		return ""
	}
	text := strconv.Itoa(c.Unread)
	if c.IsLowerBound {
		text += "+"
	}
	if c.ForUser > 0 {
		text += ">"
	}
	return text
}

// CountUnread counts the unread messages in each place of the user with the given nickname. See UnreadPlaces for the
// shown callback. The caller must not hold the state's lock.
func CountUnread(r chathistory.Reader, name string, shown func(place string) id.Event) map[string]Count {
	return CountUnreadIn(r, name, shown, func(string) bool { return true })
}

// CountUnreadIn counts the unread messages in the places for which wanted returns true. It reads no messages from
// other places.
func CountUnreadIn(r chathistory.Reader, name string, shown func(place string) id.Event, wanted func(place string) bool) map[string]Count {
	var places []Place
	var rule Rule
	r.View(func(st *fsm.State) { places, rule = UnreadPlaces(st, r.Who, shown), NewRule(r.View, st, r.Who, name) })
	places = slices.DeleteFunc(places, func(p Place) bool { return !wanted(p.Name) })
	LoadOlder(r, places)
	all := map[string]Count{}
	for _, p := range places {
		c := Count{IsLowerBound: p.Missing.Expired() || p.HasMore()}
		for i := range p.Messages {
			switch rule.Classify(p.Name, &p.Messages[i]) {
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
