package resume

import (
	"encoding/json"
	"fmt"
	"slices"
)

// Bounds of a State. They are well above what a node writes, so that a later release has room.
const (
	maxValues = 16_000   // members of all lists and objects, unknown ones included
	maxReads  = 4000     // places in Shown
	maxRows   = 1000     // of the history, and of each part of the screen
	maxLines  = 128      // of each list in Typed, drafts, and sessions in Who
	maxText   = 64 << 10 // bytes of a line or a row
	maxName   = 1 << 10  // bytes of a name, a place or an id
)

// Decode returns the State in data, which comes from a client. No data is an empty State. Decode
// refuses a State with a list or a text beyond its bound. It counts the values before it allocates
// for them, because three bytes of JSON can stand for a whole Line.
func Decode(data []byte) (State, error) {
	var s State
	switch {
	case len(data) == 0:
		return s, nil
	case len(data) > MostState:
		return s, fmt.Errorf("the state has more than %d bytes", MostState)
	case countValues(data) > maxValues:
		return s, fmt.Errorf("the state has more than %d values", maxValues)
	}
	if err := json.Unmarshal(data, &s); err != nil {
		return State{}, fmt.Errorf("the state cannot be read: %.200s", err.Error())
	}
	if field := s.oversized(); field != "" {
		return State{}, fmt.Errorf("the field %s of the state is too large", field)
	}
	return s, nil
}

// countValues returns at least the number of members of all lists and objects in a JSON text, less
// the first member of each object.
func countValues(data []byte) (n int) {
	quoted := false
	for i := 0; i < len(data); i++ {
		switch c := data[i]; {
		case c == '"':
			quoted = !quoted
		case quoted && c == '\\':
			i++
		case !quoted && (c == ',' || c == '['):
			n++
		}
	}
	return n
}

// oversized returns the name of a field with a list or a text beyond its bound, or "".
func (s State) oversized() string {
	longRead := func(r Read) bool { return longer(maxName, r.Place) }
	longLine := func(l Line) bool { return longer(maxName, l.ID, l.Key) || longer(maxText, l.Text) }
	longDraft := func(d Draft) bool { return longer(maxName, d.Place) || exceeds(maxRows, d.Lines) }
	who := s.Who
	where := s.Where
	shown := s.Shown
	typed := s.Typed
	live := s.Live
	switch {
	case who != nil && (longer(maxName, who.Name, who.Stream) || len(who.Sessions) > maxLines):
		return "who"
	case where != nil && longer(maxName, where.Place, where.Room, where.With, where.Round):
		return "where"
	case shown != nil && (len(shown.Reads) > maxReads || slices.ContainsFunc(shown.Reads, longRead)):
		return "shown"
	case typed != nil && (longer(maxText, typed.Ahead.Address) || len(typed.Lines) > maxLines || slices.ContainsFunc(typed.Lines, longLine) || exceeds(maxLines, typed.Back)):
		return "typed"
	case live != nil && (longer(maxText, live.Prompt, live.Status, live.Draft) || exceeds(maxRows, live.Latest) || exceeds(maxRows, live.Pending)):
		return "live"
	case s.Drafts != nil && (len(*s.Drafts) > maxLines || slices.ContainsFunc(*s.Drafts, longDraft)):
		return "drafts"
	case s.History != nil && exceeds(maxRows, *s.History):
		return "history"
	case s.Search != nil && (longer(maxText, s.Search.Typed) || longer(maxName, s.Search.Place) || len(s.Search.Hits) > maxRows):
		return "search"
	case s.Trouble != nil && longer(maxName, *s.Trouble):
		return "trouble"
	}
	return ""
}

// longer reports whether one of the texts has more than limit bytes.
func longer(limit int, texts ...string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return len(text) > limit })
}

// exceeds reports whether there are more than limit lines, or one of them is too long.
func exceeds(limit int, lines []string) bool { return len(lines) > limit || longer(maxText, lines...) }

// encode returns the state in a form that Decode accepts. If the state is too large, encode leaves
// out what the user can do without: the history of the prompt, and how far other places were read,
// which the cluster knows nearly as well.
func (h held) encode() ([]byte, error) {
	if len(h) == 0 {
		return nil, nil
	}
	data, err := h.checked()
	if err == nil {
		return data, nil
	}
	var shown Shown
	if h.field("shown", &shown) == nil && len(shown.Reads) > maxRows {
		shown.Reads = shown.Reads[len(shown.Reads)-maxRows:]
		h["shown"], _ = json.Marshal(shown)
		if data, err = h.checked(); err == nil {
			return data, nil
		}
	}
	delete(h, "history")
	return h.checked()
}

func (h held) checked() ([]byte, error) {
	data, err := json.Marshal(h)
	if err == nil {
		_, err = Decode(data)
	}
	return data, err
}
