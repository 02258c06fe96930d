package chat

import (
	"strings"

	"moniker/fsm/draft"
	"moniker/fsm/id"
	"moniker/sshfront/chat/record"
)

// DraftLine is a line of a draft that the cluster stores.
type DraftLine struct {
	Text          string
	Pick          id.Event // the selected message
	Prefilled     bool     // the line is the new text of the selected message
	InPrivateRoom bool     // the room was private at the line's first key
	Held          bool     // the line is complete, and waits for the user's decision
	Astray        bool     // the line may be meant for other readers
}

// The cluster stores a draft line as text. A line with more to say begins with flags, the ID of its selected message
// and a space. Each flag is one of two characters that users cannot type. A stored draft may have fewer flags, and the
// missing ones are off.
const (
	flagOff = "\x01"
	flagOn  = "\x02"
)

// flags returns the line's flags in their stored order.
func (l *DraftLine) flags() []*bool {
	return []*bool{&l.Prefilled, &l.InPrivateRoom, &l.Held, &l.Astray}
}

// Encode returns the line as the cluster stores it.
func (l DraftLine) Encode() string {
	head := ""
	for _, on := range l.flags() {
		if *on {
			head += flagOn
		} else {
			head += flagOff
		}
	}
	head += record.ID(l.Pick).String()
	if strings.Trim(head, flagOff) == "" || len(head)+len(l.Text) >= draft.MaxBytes {
		return l.Text
	}
	return head + " " + l.Text
}

// DecodeDraftLine returns the line that the cluster has stored.
func DecodeDraftLine(stored string) DraftLine {
	head, text, _ := strings.Cut(stored, " ")
	pick := strings.TrimLeft(head, flagOff+flagOn)
	l := DraftLine{Text: text}
	if pick == head || (*record.ID)(&l.Pick).UnmarshalText([]byte(pick)) != nil {
		return DraftLine{Text: stored}
	}
	for i, on := range l.flags() {
		*on = i < len(head) && head[i] == flagOn[0]
	}
	return l
}
