package session

import (
	"slices"

	"moniker/sshfront/chat"
	"moniker/sshfront/resume"
)

// origins records what the writer had seen when they began each private text that has left the prompt and is not sent. So a
// draft that waits keeps its audience. The oldest record comes first.
type origins []resume.Origin

// add records a text, if its audience can grow or change.
func (o *origins) add(place, text string, t chat.Target) {
	l := chat.Parse(text)
	if text == "" || !(l.Private() || (l.NeedsPlace() && !t.PrivateRoom.IsZero())) {
		return
	}
	o.remove(place, text)
	newest := (*o)[max(0, len(*o)-maxTied+1):]
	*o = append(newest, resume.Origin{In: sumOf(place), Sum: sumOf(text), Shown: t.Shown, PrivateRoom: t.PrivateRoom})
}

// remove makes a new list, because the state of moniker chat shares the old one.
func (o *origins) remove(place, text string) {
	in, sum := sumOf(place), sumOf(text)
	*o = slices.DeleteFunc(slices.Clone(*o), func(one resume.Origin) bool { return one.In == in && one.Sum == sum })
}

// restore sets the target of a text that comes back into the prompt.
func (o origins) restore(place, text string, t *chat.Target) {
	in, sum := sumOf(place), sumOf(text)
	for _, one := range o {
		if one.In == in && one.Sum == sum {
			t.Shown, t.PrivateRoom = one.Shown, one.PrivateRoom
		}
	}
}
