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
	Printed *Printed   `json:"printed,omitempty"`
	Typed   *Typed     `json:"typed,omitempty"`
	Drafts  *[]Draft   `json:"drafts,omitempty"` // that wait in other places; a node of 0.2.0 leaves them as they are
	Live    *line.Live `json:"live,omitempty"`
	History *[]string  `json:"history,omitempty"` // of the prompt
	Search  *Search    `json:"search,omitempty"`
	Trouble *string    `json:"trouble,omitempty"` // why another node would be better; "" if none would
	Title   *Title     `json:"title,omitempty"`
	Gone    *int64     `json:"gone,omitempty"` // for how many seconds the terminal had no node; the client sets it
}

// Who is whose terminal it is.
type Who struct {
	Name     string       `json:"name"`     // "" while the user has none
	Stream   string       `json:"stream"`   // begins the ids of all lines that are typed at this terminal
	Sessions []id.Session `json:"sessions"` // the newest ones of this terminal

	Identity id.Identity `json:"identity,omitempty"` // whose reads Shown has; it grants nothing
}

// Where is the place that the user looks at.
type Where struct {
	Place string `json:"place"` // a room, or a conversation
	Room  string `json:"room"`
	With  string `json:"with,omitempty"` // the other user in a conversation
	Focus bool   `json:"focus,omitempty"`
	Round string `json:"round,omitempty"` // the place from which /next has begun
}

// Shown is how far the terminal shows what has happened.
type Shown struct {
	Past  id.Event `json:"past"` // the last event
	Reads []Read   `json:"reads"`

	Keyed id.Event `json:"keyed,omitzero"` // the last event before the user's last key
	Sight Target   `json:"sight,omitzero"` // of a line that would begin now
}

// Read is how far a place was read at this terminal.
type Read struct {
	Place string   `json:"place"`
	At    id.Event `json:"at"`
}

// Printed lets another node show what has happened to the terminal's earlier lines.
type Printed struct {
	Mentions []id.Event `json:"mentions,omitempty"` // the last ones in rooms
	Hidden   id.Event   `json:"hidden,omitzero"`    // after which a focus may have hidden changes
	Topic    uint32     `json:"topic,omitempty"`    // CRC-32 of the topic of the place
}

// Search is the last search, for its next page and for /context.
type Search struct {
	Typed string   `json:"typed"`
	Place string   `json:"place"` // where it was typed
	At    id.Wall  `json:"at"`
	Next  id.Event `json:"next"` // the next page is older than this event

	Hits      []id.Event `json:"hits"`
	Forgotten int        `json:"forgotten,omitempty"` // how many hits were shown before these
}

// Title is the state of the window's title.
type Title struct {
	Saved bool `json:"saved,omitempty"` // the terminal has its own title on its stack
	Shown int  `json:"shown,omitempty"` // messages that the title counts although they were shown
}

// Typed is what was typed.
type Typed struct {
	Taken int64    `json:"taken"` // how many bytes are in the State, of all that were ever typed
	Lines []Line   `json:"lines"` // that are in flight or wait, the oldest first
	Back  []string `json:"back"`  // that wait for their author's decision

	// Pick is a part of Typed, so that a node of 0.2.0 removes it and no later node finds an old one.
	Pick Pick `json:"pick,omitzero"`

	Ahead Ahead `json:"ahead,omitzero"`
}

// Ahead selects the next lines that go back to their writer, because they may be meant for another place.
type Ahead struct {
	Doubt Window `json:"doubt,omitzero"` // lines whose writer may not have seen the place
	Why   byte   `json:"why,omitempty"`
	Next  bool   `json:"next,omitempty"` // the next line is in doubt, however late it is begun

	Paste   Window `json:"paste,omitzero"`    // lines that follow private text in a paste
	Address string `json:"address,omitempty"` // the command of that text
	Surely  bool   `json:"surely,omitempty"`  // commands belong to the paste, too

	News  Window `json:"news,omitzero"`   // lines whose writer may not have seen who gets a /reply
	Reply bool   `json:"reply,omitempty"` // such a /reply has become a /msg
}

// Window is a time in which the user types without having seen the newest output.
type Window struct {
	Open  bool `json:"open,omitempty"`
	Begun bool `json:"begun,omitempty"` // the draft was begun in it
}

// Pick is which messages the draft and the unsent texts are about.
type Pick struct {
	Target          // of the draft
	OfText bool     `json:"of_text,omitempty"` // the pick has come with the text of the draft
	Sent   id.Event `json:"sent,omitzero"`     // the last message that the terminal has sent
	Tied   []Tie    `json:"tied,omitempty"`

	Origins []Origin `json:"origins,omitempty"`
}

// Origin has the parts of a Target that stay with an unsent text.
type Origin struct {
	In          uint32   `json:"in"`  // CRC-32 of the name of its place
	Sum         uint32   `json:"sum"` // CRC-32 of the text
	Shown       id.Event `json:"shown,omitzero"`
	PrivateRoom id.Event `json:"private_room,omitzero"`
}

// Target is a chat.Target.
type Target struct {
	Pick  id.Event `json:"pick,omitzero"`
	Whole bool     `json:"whole,omitempty"`
	Shown id.Event `json:"shown,omitzero"`

	Own         id.Event `json:"own,omitzero"`
	Other       id.Event `json:"other,omitzero"`
	Private     id.Event `json:"private,omitzero"`
	PrivateRoom id.Event `json:"private_room,omitzero"`
}

// Tie is the pick of a text that may come back into the prompt.
type Tie struct {
	Sum   uint32   `json:"sum"` // CRC-32 of the text
	In    uint32   `json:"in"`  // and of the name of its place
	Pick  id.Event `json:"pick"`
	Whole bool     `json:"whole,omitempty"`
}

// Line is a line that was entered.
type Line struct {
	ID     string  `json:"id"`
	Text   string  `json:"text"`
	Target *Target `json:"target,omitempty"`

	// Key is set for a key that goes to another place, and for /next. Text is then KeyText.
	Key     string `json:"key,omitempty"`
	Drafted bool   `json:"drafted,omitempty"` // the key has taken a draft from the prompt; these drafts are the last of Back

	Verbatim bool `json:"verbatim,omitempty"` // it is a message without markup
	Begun    bool `json:"begun,omitempty"`    // it may have been done, and must not be done twice

	// A node of 0.2.0 would take a line with a pick for one about another message. So such a line is
	// Begun, which that node does not run, and Waits says that it has not begun after all.
	Waits bool `json:"waits,omitempty"`
}

// KeyText is what a node of 0.2.0 reads in place of a key. It refuses that as an attempt to go somewhere,
// and so gives the lines after it back to their author.
const KeyText = "/join"

// Draft is what was typed for a place that the user does not look at.
type Draft struct {
	Place  string   `json:"place"`
	Joined id.Event `json:"joined"` // when the user had joined the room
	Lines  []string `json:"lines"`
}

// Since returns the fields that differ from those of before, and reports whether there are any
// beside Shown.
func (s State) Since(before State) (changed State, more bool) {
	now := reflect.ValueOf(s)
	was := reflect.ValueOf(before)
	out := reflect.ValueOf(&changed).Elem()
	for i := range now.NumField() {
		if !reflect.DeepEqual(now.Field(i).Interface(), was.Field(i).Interface()) {
			out.Field(i).Set(now.Field(i))
			more = more || now.Type().Field(i).Name != "Shown"
		}
	}
	return changed, more
}
