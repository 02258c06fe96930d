package session

import (
	"slices"

	"moniker/sshfront/chat"
	"moniker/sshfront/resume"
)

// draftOrigins has one record for each unsent private text that is not in the prompt, oldest first. A record says
// what the user had been shown when they started typing the text. It prevents the text's audience from changing
// before the text is sent.
type draftOrigins []resume.Origin

// add records what the user had been shown when they started typing a text. Only direct messages and texts for
// private rooms are recorded, because only their audience can change.
func (o *draftOrigins) add(place, text string, t chat.Target) {
	l := chat.Parse(text)
	if text == "" || !(l.Private() || (l.NeedsPlace() && !t.PrivateRoom.IsZero())) {
		return
	}
	o.remove(place, text)
	newest := (*o)[max(0, len(*o)-maxBindings+1):]
	*o = append(newest, resume.Origin{In: checksum(place), Sum: checksum(text), Shown: t.Shown, PrivateRoom: t.PrivateRoom})
}

// remove deletes the record for a text. It copies the list, because the resume state shares the old one.
func (o *draftOrigins) remove(place, text string) {
	in, sum := checksum(place), checksum(text)
	*o = slices.DeleteFunc(slices.Clone(*o), func(one resume.Origin) bool { return one.In == in && one.Sum == sum })
}

// restore copies the recorded origin of a text into t when the text returns to the prompt.
func (o draftOrigins) restore(place, text string, t *chat.Target) {
	in, sum := checksum(place), checksum(text)
	for _, one := range o {
		if one.In == in && one.Sum == sum {
			t.Shown, t.PrivateRoom = one.Shown, one.PrivateRoom
		}
	}
}
