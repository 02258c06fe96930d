package session

import (
	"slices"

	"moniker/sshfront/chat"
	"moniker/sshfront/resume"
)

// draftOrigins records, for each unsent private text outside the prompt, what the user had been shown when they
// started typing it. This keeps the audience of a draft from changing while it waits. The oldest record comes first.
type draftOrigins []resume.Origin

// add records the origin of a direct message or of text for a private room, because their audience can change. It
// ignores other text.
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
