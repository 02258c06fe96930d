package resume

import (
	"reflect"

	"moniker/fsm/id"
	"moniker/sshfront/line"
)

// State is what a node sends about a terminal, so that another node can continue with it. A node sends
// only the fields that have changed since it last did.
type State struct {
	Who     *Who       `json:"who,omitempty"`
	Where   *Where     `json:"where,omitempty"`
	Shown   *Shown     `json:"shown,omitempty"`
	Typed   *Typed     `json:"typed,omitempty"`
	Live    *line.Live `json:"live,omitempty"`
	History *[]string  `json:"history,omitempty"` // of the prompt
	Trouble *string    `json:"trouble,omitempty"` // why another node would be better; "" if none would
	Gone    *int64     `json:"gone,omitempty"`    // for how many seconds the terminal had no node; the client sets it
}

// Who is whose terminal it is.
type Who struct {
	Name     string       `json:"name"`     // "" while the user has none
	Stream   string       `json:"stream"`   // begins the ids of all lines that are typed at this terminal
	Sessions []id.Session `json:"sessions"` // the newest ones of this terminal
}

// Where is the place that the user looks at.
type Where struct {
	Place string `json:"place"` // a room, or a conversation
	Room  string `json:"room"`
	With  string `json:"with,omitempty"` // the other user in a conversation
	Focus bool   `json:"focus,omitempty"`
}

// Shown is how far the terminal shows what has happened.
type Shown struct {
	Past  id.Event `json:"past"` // the last event
	Reads []Read   `json:"reads"`
}

// Read is the newest message of a place that was shown.
type Read struct {
	Place string   `json:"place"`
	At    id.Event `json:"at"`
}

// Typed is what was typed.
type Typed struct {
	Taken int64    `json:"taken"` // how many bytes are in the State, of all that were ever typed
	Lines []Line   `json:"lines"` // that are in flight or wait, the oldest first
	Back  []string `json:"back"`  // that wait for their author's decision
}

// Line is a line that was entered.
type Line struct {
	ID    string `json:"id"`
	Text  string `json:"text"`
	Begun bool   `json:"begun,omitempty"` // it may have been done, and must not be done twice

	Verbatim bool `json:"verbatim,omitempty"` // it is a message without markup
}

// Since returns the fields that differ from those of before, and reports whether there are any
// beside Shown.
func (s State) Since(before State) (changed State, more bool) {
	now, was, out := reflect.ValueOf(s), reflect.ValueOf(before), reflect.ValueOf(&changed).Elem()
	for i := range now.NumField() {
		if !reflect.DeepEqual(now.Field(i).Interface(), was.Field(i).Interface()) {
			out.Field(i).Set(now.Field(i))
			more = more || now.Type().Field(i).Name != "Shown"
		}
	}
	return changed, more
}
