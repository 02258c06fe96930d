package client

import (
	"cmp"
	"time"
)

// Request is a line that a client sends. schema.json says which fields each Do takes.
type Request struct {
	Do string `json:"do"`
	ID string `json:"id,omitempty"` // Send makes one if it is empty

	Room     string `json:"room,omitempty"`
	To       string `json:"to,omitempty"`
	ToOwner  string `json:"to_owner,omitempty"`
	Text     string `json:"text,omitempty"`
	Emote    bool   `json:"emote,omitempty"`
	Verbatim bool   `json:"verbatim,omitempty"`
	ReplyTo  string `json:"reply_to,omitempty"`
	Of       string `json:"of,omitempty"`

	Nick   string `json:"nick,omitempty"`
	Owner  string `json:"owner,omitempty"`
	Reason string `json:"reason,omitempty"`
	ForMS  int64  `json:"for_ms,omitempty"`

	After  string    `json:"after,omitempty"`
	Before string    `json:"before,omitempty"`
	Since  time.Time `json:"since,omitzero"`
	Until  time.Time `json:"until,omitzero"`
	Limit  int       `json:"limit,omitempty"`
	First  bool      `json:"first,omitempty"`
	Joined bool      `json:"joined,omitempty"`
	Page   string    `json:"page,omitempty"`

	Bot      *bool     `json:"bot,omitempty"`
	Commands []Command `json:"commands,omitempty"`

	Person bool `json:"person,omitempty"` // of hello, which a Client writes itself from Config.Person
}

// Command is a slash command that a bot offers.
type Command struct {
	Name  string `json:"name"`
	Usage string `json:"usage,omitempty"`
	Help  string `json:"help,omitempty"`
}

// Event is a line that a node sends: something that has happened, or the answer to a request. schema.json says
// which fields each Event has.
type Event struct {
	Event  string    `json:"event"`
	ID     string    `json:"id"`
	Time   time.Time `json:"time"`
	TimeUS int64     `json:"time_us"`

	Room    string `json:"room"`
	Nick    string `json:"nick"`
	Owner   string `json:"owner"`
	To      string `json:"to"`
	ToOwner string `json:"to_owner"`
	Private bool   `json:"private"`
	Bot     bool   `json:"bot"`

	Text         string     `json:"text"`
	Emote        bool       `json:"emote"`
	Verbatim     bool       `json:"verbatim"`
	Here         bool       `json:"here"`
	Mention      bool       `json:"mention"`
	Edited       bool       `json:"edited"`
	Deleted      bool       `json:"deleted"`
	Reactions    []Reaction `json:"reactions"`
	ReplyTo      string     `json:"reply_to"`
	ReplyToOwner string     `json:"reply_to_owner"`
	Quote        Quote      `json:"quote"`

	Of      string   `json:"of"`
	Command string   `json:"command"`
	Old     string   `json:"old"`
	By      string   `json:"by"`
	ByNick  string   `json:"by_nick"`
	Why     string   `json:"why"`
	Reason  string   `json:"reason"`
	ForMS   int64    `json:"for_ms"`
	Online  bool     `json:"online"`
	Rooms   []string `json:"rooms"`
	Runs    []string `json:"runs"`
	After   string   `json:"after"`

	// Of hello.
	Version  int      `json:"version"`
	Node     string   `json:"node"`
	Requests []string `json:"requests"`
	MaxText  int      `json:"max_text"`
	MaxLines int      `json:"max_lines"`
	MaxTopic int      `json:"max_topic"` // 0 from a node of release 0.3.0
	Motd     string   `json:"motd"`
	Person   bool     `json:"person"`

	// Of answers.
	Request    string     `json:"request"`
	Error      string     `json:"error"`
	WaitMS     int64      `json:"wait_ms"`
	Ignored    []string   `json:"ignored"`
	Messages   []Event    `json:"messages"`
	Places     []Place    `json:"places"` // of skipped, too
	Positions  []Position `json:"positions"`
	Users      []User     `json:"users"`
	Bans       []Ban      `json:"bans"`
	Next       string     `json:"next"`
	Missing    bool       `json:"missing"`
	Incomplete bool       `json:"incomplete"`
	Terms      []string   `json:"terms"`
}

// At returns the time of an event, as exactly as its node has sent it.
func (e Event) At() time.Time {
	if e.TimeUS == 0 {
		return e.Time
	}
	return time.UnixMicro(e.TimeUS).UTC()
}

// Reaction is a reaction to a message, and who has reacted with it.
type Reaction struct {
	Text   string   `json:"text"`
	Owners []string `json:"owners"`
}

// Quote is the beginning of the message that a reply answers.
type Quote struct {
	Nick    string `json:"nick"`
	Text    string `json:"text"`
	Emote   bool   `json:"emote"`
	Cut     bool   `json:"cut"`
	Missing string `json:"missing"`
}

// Place is a room, or the conversation with a user.
type Place struct {
	Room    string `json:"room"`
	To      string `json:"to"`
	ToOwner string `json:"to_owner"`

	Topic      string    `json:"topic"`
	TopicNick  string    `json:"topic_nick"`
	TopicTime  time.Time `json:"topic_time"`
	Made       time.Time `json:"made"`
	Members    int       `json:"members"`
	Connected  int       `json:"connected"`
	Private    bool      `json:"private"`
	ReadOnly   bool      `json:"read_only"`
	Registered bool      `json:"registered"`
	SlowMS     int64     `json:"slow_ms"`
	KeepsMS    *int64    `json:"keeps_ms"`
	Joined     bool      `json:"joined"`
	Invited    bool      `json:"invited"`
	Heir       string    `json:"heir"` // the person who has been a member longest, if the reader is the only operator

	Read     string `json:"read"`
	LastUS   int64  `json:"last_us"`
	Unread   int    `json:"unread"`
	Mentions int    `json:"mentions"`
	More     bool   `json:"more"`

	// Of skipped: the oldest message that is kept.
	Until string    `json:"until"`
	Time  time.Time `json:"time"`
}

// Position is how far a place is read.
type Position struct {
	Room    string `json:"room"`
	To      string `json:"to"`
	ToOwner string `json:"to_owner"`
	Read    string `json:"read"`
	TimeUS  int64  `json:"time_us"`
}

// User is a name and its owner.
type User struct {
	Nick     string    `json:"nick"`
	Owner    string    `json:"owner"`
	Sessions []Session `json:"sessions"`
	Bot      bool      `json:"bot"`
	AwayMS   *int64    `json:"away_ms"` // nil if the user is not away
	Operator bool      `json:"operator"`

	// Of whois.
	State       string   `json:"state"`
	Registered  bool     `json:"registered"`
	Token       string   `json:"token"`
	ExpiresInMS int64    `json:"expires_in_ms"`
	Away        string   `json:"away"`
	Pronouns    string   `json:"pronouns"`
	Bio         string   `json:"bio"`
	Zone        string   `json:"tz"`
	Rooms       []string `json:"rooms"`
	Key         string   `json:"key"`       // one that the owner has now
	Team        bool     `json:"team"`      // the name does not expire
	NoAccess    bool     `json:"no_access"` // the allowlist keeps the owner out

	SpareNames *int `json:"spare_names"` // nil for another user, and at a node up to release 0.3.0
}

// Session is a connection of a user.
type Session struct {
	Node  string    `json:"node"`
	Since time.Time `json:"since"`
}

// Ban is a ban or a mute.
type Ban struct {
	Nick       string    `json:"nick"`
	Owner      string    `json:"owner"`
	Mute       bool      `json:"mute"`
	Everywhere bool      `json:"everywhere"`
	ByNick     string    `json:"by_nick"`
	Reason     string    `json:"reason"`
	Time       time.Time `json:"time"`
	ForMS      int64     `json:"for_ms"`
}

// Error is a refusal, or the reason for which a node has ended a connection.
type Error struct {
	Code string        // as schema.json lists them, such as "not in room"
	Text string        // for people
	Wait time.Duration // after which slow mode allows the message
}

// Error implements error.
func (e *Error) Error() string { return cmp.Or(e.Text, e.Code) }

func errorOf(e Event) *Error {
	return &Error{e.Error, e.Text, time.Duration(e.WaitMS) * time.Millisecond}
}
