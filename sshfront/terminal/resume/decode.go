package resume

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"
)

// These are the size limits of a State. They are well above what a node writes, to leave headroom for later releases.
const (
	maxValues = 16_000   // max total elements of all JSON arrays and objects, including unknown fields
	maxReads  = 4000     // max read positions in Shown.Reads
	maxItems  = 1000     // max entries in the prompt history, in a draft, in Search.Hits and in each part of the screen
	maxLines  = 128      // max entries in State.Drafts, in State.Calls, in Who.Sessions and in each list of State.Typed
	maxText   = 64 << 10 // max bytes of a line or a row
	maxName   = 1 << 10  // max bytes of a nickname, a place name or an ID
)

// Decode parses a State received from a client. Empty data yields an empty State. Decode refuses a State in which a
// list or a text exceeds its limit. It counts the values before allocating, because three bytes of JSON can expand to
// a whole Line.
func Decode(data []byte) (State, error) {
	var s State
	switch {
	case len(data) == 0:
		return s, nil
	case len(data) > MaxStateBytes:
		return s, fmt.Errorf("the state has more than %d bytes", MaxStateBytes)
	case !utf8.Valid(data): // encoding/json would replace each invalid byte with three, in several copies
		return s, errors.New("the state is not UTF-8")
	case countValues(data) > maxValues:
		return s, fmt.Errorf("the state has more than %d values", maxValues)
	}
	if err := json.Unmarshal(data, &s); err != nil {
		return State{}, fmt.Errorf("the state cannot be read: %.200s", err.Error())
	}
	if field := s.oversizedField(); field != "" {
		return State{}, fmt.Errorf("the field %s of the state is too large", field)
	}
	return s, nil
}

// countValues returns an upper bound on the number of array elements and object members in a JSON text, not counting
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

// oversizedField returns the name of a field in which a list or a text exceeds its limit, or "".
func (s State) oversizedField() string {
	longRead := func(r Read) bool { return anyLongerThan(maxName, r.Place) }
	longLine := func(l Line) bool { return anyLongerThan(maxName, l.ID, l.Key) || anyLongerThan(maxText, l.Text) }
	longDraft := func(d Draft) bool { return anyLongerThan(maxName, d.Place) || exceedsLineLimits(maxItems, d.Lines) }
	longCall := func(c Call) bool { return anyLongerThan(maxName, c.Place) }
	who := s.Who
	where := s.Where
	shown := s.Shown
	typed := s.Typed
	live := s.Live
	switch {
	case who != nil && (anyLongerThan(maxName, who.Nick, who.Stream) || len(who.Sessions) > maxLines):
		return "who"
	case where != nil && anyLongerThan(maxName, where.Place, where.Room, where.With, where.Round, where.Back):
		return "where"
	case shown != nil && (len(shown.Reads) > maxReads || slices.ContainsFunc(shown.Reads, longRead)):
		return "shown"
	case shown != nil && (len(shown.Unanswered) > maxReads || slices.ContainsFunc(shown.Unanswered, longRead)):
		return "shown"
	case typed != nil && (anyLongerThan(maxText, typed.Ahead.Address) || len(typed.Lines) > maxLines || slices.ContainsFunc(typed.Lines, longLine) || exceedsLineLimits(maxLines, typed.Back)):
		return "typed"
	case live != nil && (anyLongerThan(maxText, live.Prompt, live.Colored, live.Status, live.Draft) || exceedsLineLimits(maxItems, live.Latest) || exceedsLineLimits(maxItems, live.Pending)):
		return "live"
	case s.Drafts != nil && (len(*s.Drafts) > maxLines || slices.ContainsFunc(*s.Drafts, longDraft)):
		return "drafts"
	case s.Calls != nil && (len(*s.Calls) > maxLines || slices.ContainsFunc(*s.Calls, longCall)):
		return "calls"
	case s.History != nil && exceedsLineLimits(maxItems, *s.History):
		return "history"
	case s.Search != nil && (anyLongerThan(maxText, s.Search.Typed) || anyLongerThan(maxName, s.Search.Place) || len(s.Search.Hits) > maxItems):
		return "search"
	case s.Trouble != nil && anyLongerThan(maxName, *s.Trouble):
		return "trouble"
	}
	return ""
}

// anyLongerThan reports whether one of the texts has more than limit bytes.
func anyLongerThan(limit int, texts ...string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return len(text) > limit })
}

// exceedsLineLimits reports whether there are more than limit lines, or one of them is too long.
func exceedsLineLimits(limit int, lines []string) bool {
	return len(lines) > limit || anyLongerThan(maxText, lines...)
}

// encode returns the state in a form that Decode accepts. If the state is too large, encode drops nonessential data:
// first the excess read positions, which the cluster also tracks, and then the prompt history.
func (s rawState) encode() ([]byte, error) {
	if len(s) == 0 {
		return nil, nil
	}
	data, err := s.marshalAndValidate()
	if err == nil {
		return data, nil
	}
	var shown Shown
	if s.decodeField("shown", &shown) == nil && len(shown.Reads) > maxItems {
		shown.Reads = shown.Reads[len(shown.Reads)-maxItems:]
		s["shown"], _ = json.Marshal(shown)
		if data, err = s.marshalAndValidate(); err == nil {
			return data, nil
		}
	}
	delete(s, "history")
	return s.marshalAndValidate()
}

func (s rawState) marshalAndValidate() ([]byte, error) {
	data, err := json.Marshal(s)
	if err == nil {
		_, err = Decode(data)
	}
	return data, err
}
