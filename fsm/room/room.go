// Package room holds the rooms with their members, operators and invitations, and each identity's read position in
// each place. It does not deal with messages, presence or permissions.
package room

import (
	"cmp"
	"slices"
	"strings"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Lobby is the room that every user starts in. It always exists.
const Lobby = "#lobby"

// lobbySkeleton is the look-alike skeleton of the lobby's name. Other rooms get their skeletons from the command that
// creates them, but no command creates the lobby.
const lobbySkeleton = "lobby"

// MaxName is the maximum length of a room name in bytes, including the #.
const (
	MaxName     = 64
	maxSkeleton = 512
)

// Valid reports whether name is a valid room name. A valid name is "#" followed by lower-case letters, digits,
// hyphens, underscores or dots. Valid accepts all non-ASCII bytes, because the proposing node has already checked
// those characters.
func Valid(name string) bool {
	rest, ok := strings.CutPrefix(name, "#")
	if !ok || rest == "" || len(name) > MaxName {
		return false
	}
	for i := 0; i < len(rest); i++ {
		switch c := rest[i]; {
		case c >= 'a' && c <= 'z', c >= '0' && c <= '9', c >= 0x80, c == '-', c == '_', c == '.':
		default:
			return false
		}
	}
	return true
}

// ValidPartner reports whether an identity is valid for use in the name of a direct conversation.
func ValidPartner(who id.Identity) bool { return who != "" && !strings.Contains(string(who), "|") }

// Conversation returns the place name of the direct conversation between two identities. The order of the arguments
// does not matter.
func Conversation(a, b id.Identity) string {
	if b < a {
		a, b = b, a
	}
	return "@" + string(a) + "|" + string(b)
}

// Partners returns the two identities of a conversation, or false for a room.
func Partners(place string) (a, b id.Identity, ok bool) {
	rest, ok := strings.CutPrefix(place, "@")
	if !ok {
		return "", "", false
	}
	x, y, ok := strings.Cut(rest, "|")
	return id.Identity(x), id.Identity(y), ok
}

// MayRead reports whether a user may read a place. Users may read their own direct conversations and the rooms that
// they are in.
func MayRead(who id.Identity, place string, inRoom bool) bool {
	if one, other, isDirect := Partners(place); isDirect {
		return one == who || other == who
	}
	return inRoom
}

// Room is the stored state of a chat room.
type Room struct {
	Name    string
	By      id.Identity // the identity that created the room
	Wall    id.Wall     // when the room was created, for display
	Topic   Topic
	Private bool        // visible only to members and invited users
	Slow    id.Duration // minimum interval between two messages from the same user; zero means no limit
	// Skeletons are used to detect look-alike room names. No two rooms share a skeleton.
	Skeletons [2]string
	// Made is the event that created the room. It distinguishes the room from earlier rooms with the same name. It is
	// zero for the lobby and for rooms created below feature level 3.
	Made id.Event
	// ReadOnly is set for an announcement room, in which only operators may post.
	ReadOnly bool
	// Awaits is the room's last operator, if that user left and no member could succeed them. The user becomes
	// operator again on rejoining. Awaits is empty while the room has an operator.
	Awaits id.Identity
	// Alerted is when a message with @here last alerted the room, or zero.
	Alerted id.Time
	// LastHere is the log index of the room's last @here alert. It requires feature level 4.
	LastHere id.Index
	// Retention is the room's retention period, or RetainNothing. If it is zero, only the cluster's retention applies.
	Retention id.Duration
	// Default is set if new users join the room. It requires feature level 5, and is never set for the lobby.
	Default bool
	// Called holds the times of the room's last calls, or zeros. It requires feature level 6.
	Called struct{ ByPerson, ByBot id.Time }
}

// RetainNothing is the value of Room.Retention for a room whose messages are delivered but not stored.
const RetainNothing id.Duration = -1

// Key returns the room's name.
func (r Room) Key() string { return r.Name }

func (r Room) cost() int {
	return 800 + 2*len(r.Name) + len(r.Topic.Text) + len(r.Topic.Nick) + len(r.Skeletons[0]) + len(r.Skeletons[1])
}

// Serialize implements wire.Serializable.
func (r *Room) Serialize(x *wire.Coder) {
	wire.String(x, &r.Name, MaxName)
	wire.String(x, &r.By, maxPlace)
	wire.Int(x, &r.Wall)
	r.Topic.serialize(x)
	x.Bool(&r.Private)
	wire.Int(x, &r.Slow)
	SerializeSkeletons(x, &r.Skeletons)
}

func (r *Room) serializeCreationEvent(x *wire.Coder) { r.Made.Serialize(x) }

func (r *Room) serializeReadOnly(x *wire.Coder) { x.Bool(&r.ReadOnly) }

func (r *Room) serializeDepartedOperator(x *wire.Coder) { wire.String(x, &r.Awaits, maxPlace) }

func (r *Room) serializeAlertTime(x *wire.Coder) { wire.Int(x, &r.Alerted) }

func (r *Room) serializeLastHereMention(x *wire.Coder) { wire.Uint(x, &r.LastHere) }

func (r *Room) serializeCallTimes(x *wire.Coder) {
	wire.Int(x, &r.Called.ByPerson)
	wire.Int(x, &r.Called.ByBot)
}

func (r *Room) serializeRetention(x *wire.Coder) { wire.Int(x, &r.Retention) }

// SerializeSkeletons encodes or decodes the skeletons of a room name.
func SerializeSkeletons(x *wire.Coder, skeletons *[2]string) {
	wire.String(x, &skeletons[0], maxSkeleton)
	wire.String(x, &skeletons[1], maxSkeleton)
}

// Participant is an identity in a place: a room or a conversation.
type Participant struct {
	Place string
	Who   id.Identity
}

// Compare orders by place, then identity.
func (s Participant) Compare(o Participant) int {
	return cmp.Or(strings.Compare(s.Place, o.Place), strings.Compare(string(s.Who), string(o.Who)))
}

func (s *Participant) serialize(x *wire.Coder) {
	wire.String(x, &s.Place, maxPlace)
	wire.String(x, &s.Who, maxPlace)
}

func (s Participant) shard() uint32 { return table.ShardString(s.Who) }

// Member is an identity's membership in a room.
type Member struct {
	Participant
	Wall     id.Wall  // when the member joined, for display
	Since    id.Event // the member's join event
	Operator bool     // whether the member is a room operator; never set in the lobby
	Spoke    id.Time  // for slow mode: when the member last posted or joined
	LastHere id.Index // the log index of the last @here alert that the member received before disconnecting; requires feature level 4
}

// Key returns the room and the member's identity.
func (m Member) Key() Participant { return m.Participant }

func (m Member) cost() int { return 300 + len(m.Place) + len(m.Who) }

// Serialize implements wire.Serializable.
func (m *Member) Serialize(x *wire.Coder) {
	m.Participant.serialize(x)
	wire.Int(x, &m.Wall)
	m.Since.Serialize(x)
	x.Bool(&m.Operator)
	wire.Int(x, &m.Spoke)
}

func (m *Member) serializeLastHereMention(x *wire.Coder) { wire.Uint(x, &m.LastHere) }

// Read is an identity's read position in a place. The At field is the newest event that has been read.
type Read struct {
	Participant
	At id.Event
	// Wrote is set if the identity has posted in the conversation. It requires feature level 3.
	Wrote bool
}

// Key returns the place and the reader's identity.
func (r Read) Key() Participant { return r.Participant }

func (r Read) cost() int { return 200 + len(r.Place) + len(r.Who) }

// Serialize implements wire.Serializable.
func (r *Read) Serialize(x *wire.Coder) {
	r.Participant.serialize(x)
	r.At.Serialize(x)
}

func (r *Read) serializeHasPostedFlag(x *wire.Coder) { x.Bool(&r.Wrote) }

// Table holds rooms, members, read positions and invitations.
type Table struct {
	rooms          roomMap
	members        memberMap
	reads          readMap
	invitations    invitationMap
	registeredOnly registeredOnlyMap
	// Indexes derived from the rows.
	byRoom            map[string]memberQueue   // room -> members
	roomsByUser       map[id.Identity][]string // identity -> rooms that it is in, in byte order
	readsByUser       map[id.Identity][]string // identity -> places with a read position, in byte order
	operators         map[string][]id.Identity // room -> its operators, in byte order
	inviteesByRoom    map[string][]id.Identity // room -> invited identities, in byte order
	invitationsByUser map[id.Identity][]string // identity -> rooms that it is invited to, in byte order
	bySkeleton        map[string]string        // skeleton -> room
	defaults          []string                 // the default rooms, in byte order
}

type (
	roomMap           table.Map[string, Room]
	memberMap         table.Map[Participant, Member]
	readMap           table.Map[Participant, Read]
	invitationMap     table.Map[Participant, Invitation]
	registeredOnlyMap table.Map[string, registeredOnlyRoom]
)

// memberQueue holds the members of a room, ordered by their join events.
type memberQueue table.Ordered[id.Identity, id.Event]

// New returns a table with an empty lobby.
func New() *Table {
	t := &Table{
		rooms:             table.NewTextMap[string, Room](Room.cost),
		members:           table.NewMap[Participant, Member](Participant.shard, Participant.Compare, Member.cost),
		reads:             table.NewMap[Participant, Read](Participant.shard, Participant.Compare, Read.cost),
		invitations:       table.NewMap[Participant, Invitation](Participant.shard, Participant.Compare, Invitation.cost),
		registeredOnly:    table.NewTextMap[string, registeredOnlyRoom](nil),
		byRoom:            map[string]memberQueue{},
		roomsByUser:       map[id.Identity][]string{},
		readsByUser:       map[id.Identity][]string{},
		operators:         map[string][]id.Identity{},
		inviteesByRoom:    map[string][]id.Identity{},
		invitationsByUser: map[id.Identity][]string{},
		bySkeleton:        map[string]string{},
	}
	t.addRoom(Room{Name: Lobby, Skeletons: [2]string{lobbySkeleton, lobbySkeleton}})
	return t
}

// Bytes returns the approximate memory use of the table.
func (t *Table) Bytes() int {
	return t.rooms.Bytes() + t.members.Bytes() + t.reads.Bytes() + t.invitations.Bytes()
}

// Alike returns the room that shares one of the skeletons, if there is one.
func (t *Table) Alike(skeletons [2]string) (string, bool) {
	for _, sk := range skeletons {
		if name, ok := t.bySkeleton[sk]; ok {
			return name, true
		}
	}
	return "", false
}

// Room returns a room by its name.
func (t *Table) Room(name string) (Room, bool) { return t.rooms.Get(name) }

// Rooms returns all rooms in byte order of their names.
func (t *Table) Rooms() []Room { return t.rooms.Sorted() }

// Len returns the number of rooms.
func (t *Table) Len() int { return t.rooms.Len() }

// In reports whether an identity is in a room.
func (t *Table) In(name string, who id.Identity) bool {
	in, ok := t.byRoom[name]
	return ok && in.Has(who)
}

// Member returns the membership of an identity in a room.
func (t *Table) Member(p Participant) (Member, bool) { return t.members.Get(p) }

// Members returns the members of a room, in byte order.
func (t *Table) Members(name string) []id.Identity {
	all := t.Crowd(name)
	slices.Sort(all)
	return all
}

// Size returns the number of members of a room.
func (t *Table) Size(name string) int {
	in, ok := t.byRoom[name]
	if !ok {
		return 0
	}
	return in.Len()
}

// Crowd returns the members of a room, in no particular order.
func (t *Table) Crowd(name string) []id.Identity {
	all := make([]id.Identity, 0, t.Size(name))
	if in, ok := t.byRoom[name]; ok {
		for who := range in.All() {
			all = append(all, who)
		}
	}
	return all
}

// OfUser returns the rooms an identity is in, in byte order.
func (t *Table) OfUser(who id.Identity) []string { return t.roomsByUser[who] }

// Join adds an identity to a room and consumes its invitation. If the room does not exist, Join creates it with the
// given skeletons and makes the identity its operator. The identity must not already be a member, and a new room's
// name must not be a look-alike of another room's name.
func (t *Table) Join(tn *turn.Turn, m Member, skeletons [2]string, nick string) id.Event {
	r, exists := t.rooms.Get(m.Place)
	if !exists {
		t.createRoom(tn, m.Place, skeletons, m.Who)
	}
	t.uninvite(tn, m.Participant)
	at := tn.Emit(turn.Event{Kind: turn.RoomJoined, Place: m.Place, Identity: m.Who, Nick: nick})
	m.Wall = tn.Wall
	m.Since = at
	m.Operator = !exists
	if r.Slow > 0 {
		m.Spoke = tn.Now // rejoining must not bypass slow mode
	}
	t.indexMember(m)
	t.putMember(tn, m)
	return at
}

// SetMade records the event that created a room. The room must exist.
func (t *Table) SetMade(tn *turn.Turn, name string, at id.Event) {
	r, _ := t.rooms.Get(name)
	r.Made = at
	t.rooms.Put(r)
	r.serializeCreationEvent(tn.Journal.Put(table.RoomsMade))
}

// Departure says who leaves a room, and why.
type Departure struct {
	Participant
	Nick   string
	Cause  turn.Cause  // zero if the member left voluntarily
	By     id.Identity // the user who removed the member, if any
	ByNick string
	Reason string
}

// PartTo removes an identity and its read position from a room. In a permanent room it does nothing else. Any other
// room is deleted if it becomes empty.
//
// When the last eligible operator leaves, the longest-standing eligible member becomes operator. If no
// member is eligible, the room has no operator, and Room.Awaits records the departing operator. If that operator is a
// guest, Room.Awaits stays empty, because a guest cannot return with the same identity.
func (t *Table) PartTo(tn *turn.Turn, d Departure, eligible func(id.Identity) bool) (at id.Event, deleted bool) {
	s := d.Participant
	wasOperator := t.IsOperator(s)
	t.members.Delete(s)
	tn.Journal.Delete(table.Memberships, s.Place)
	t.byRoom[s.Place].Delete(s.Who)
	t.roomsByUser[s.Who] = cloneAndRemove(t.roomsByUser[s.Who], s.Place)
	if len(t.roomsByUser[s.Who]) == 0 {
		delete(t.roomsByUser, s.Who)
	}
	t.operators[s.Place] = cloneAndRemove(t.operators[s.Place], s.Who)
	t.deleteReadPosition(tn, s)
	at = tn.Emit(turn.Event{
		Kind: turn.RoomParted, Cause: d.Cause, Place: s.Place, Identity: s.Who, Nick: d.Nick, By: d.By, ByNick: d.ByNick, Text: d.Reason,
	})
	if t.Size(s.Place) > 0 {
		if r, _ := t.rooms.Get(s.Place); wasOperator && !r.Permanent() {
			t.appointSuccessor(tn, s.Place, eligible)
			if len(t.operators[s.Place]) == 0 && !s.Who.Guest() {
				t.recordDepartedOperator(tn, s.Place, s.Who)
			}
		}
		return at, false
	}
	delete(t.byRoom, s.Place)
	delete(t.operators, s.Place)
	return at, t.removeIfAbandoned(tn, s.Place)
}

// ReadAt returns how far an identity has read a place. It is zero if there is no read
// position.
func (t *Table) ReadAt(s Participant) id.Event {
	r, _ := t.reads.Get(s)
	return r.At
}

// AdvanceReadPosition advances a read position. It ignores a position that is older than the stored position.
func (t *Table) AdvanceReadPosition(tn *turn.Turn, r Read) {
	old, _ := t.reads.Get(r.Participant)
	if !r.At.After(old.At) {
		return
	}
	r.Wrote = old.Wrote
	t.reads.Put(r)
	t.indexReadPosition(r.Participant)
	r.Serialize(tn.Journal.Put(table.Reads))
}

// Wrote reports whether the identity has posted in the place, as recorded by SetWrote.
func (t *Table) Wrote(s Participant) bool {
	r, _ := t.reads.Get(s)
	return r.Wrote
}

// SetWrote records that an identity has posted in a place. The flag is stored in the identity's read position and is
// deleted with it.
func (t *Table) SetWrote(tn *turn.Turn, s Participant) {
	if r, reads := t.reads.Get(s); reads && !r.Wrote {
		r.Wrote = true
		t.reads.Put(r)
		r.serializeHasPostedFlag(tn.Journal.Put(table.Writers))
	}
}

// Reads returns the places in which an identity has a read position, in byte order.
func (t *Table) Reads(who id.Identity) []string {
	return slices.Clone(t.readsByUser[who])
}

// Forget removes an identity's read position in a place.
func (t *Table) Forget(tn *turn.Turn, s Participant) { t.deleteReadPosition(tn, s) }

func (t *Table) deleteReadPosition(tn *turn.Turn, s Participant) {
	if !t.reads.Has(s) {
		return
	}
	t.reads.Delete(s)
	tn.Journal.Delete(table.Reads, s.Place)
	all := t.readsByUser[s.Who]
	at, _ := slices.BinarySearch(all, s.Place)
	switch {
	case len(all) == 1:
		delete(t.readsByUser, s.Who)
	case at == 0: // avoid copying, so that deleting thousands of positions in order is cheap
		all[0] = ""
		t.readsByUser[s.Who] = all[1:]
	default:
		t.readsByUser[s.Who] = slices.Delete(all, at, at+1)
	}
}

func (t *Table) createRoom(tn *turn.Turn, name string, skeletons [2]string, by id.Identity) {
	r := Room{Name: name, By: by, Wall: tn.Wall, Skeletons: skeletons}
	t.addRoom(r)
	r.Serialize(tn.Journal.Put(table.Rooms))
}

func (t *Table) addRoom(r Room) {
	t.rooms.Put(r)
	for _, sk := range r.Skeletons {
		t.bySkeleton[sk] = r.Name
	}
}

// removeIfAbandoned deletes a room that has no members and is not permanent. It reports whether it deleted the room.
func (t *Table) removeIfAbandoned(tn *turn.Turn, name string) bool {
	r, _ := t.rooms.Get(name)
	if r.Permanent() || t.Size(name) > 0 {
		return false
	}
	for _, who := range t.inviteesByRoom[name] {
		t.uninvite(tn, Participant{name, who})
	}
	for _, sk := range r.Skeletons {
		delete(t.bySkeleton, sk)
	}
	t.rooms.Delete(name)
	tn.Journal.Delete(table.Rooms, name)
	t.clearRegisteredOnly(tn, name)
	return true
}

func (t *Table) indexMember(m Member) {
	if t.byRoom[m.Place] == nil {
		t.byRoom[m.Place] = new(table.NewQueue(id.Event.Compare, cmp.Compare[id.Identity]))
	}
	t.byRoom[m.Place].Set(m.Who, m.Since)
	t.roomsByUser[m.Who] = cloneAndInsertSorted(t.roomsByUser[m.Who], m.Place)
	if m.Operator {
		t.operators[m.Place] = cloneAndInsertSorted(t.operators[m.Place], m.Who)
	}
}

func (t *Table) indexReadPosition(s Participant) {
	if at, has := slices.BinarySearch(t.readsByUser[s.Who], s.Place); !has {
		t.readsByUser[s.Who] = slices.Insert(t.readsByUser[s.Who], at, s.Place)
	}
}

func (t *Table) putRoom(tn *turn.Turn, r Room) {
	t.rooms.Put(r)
	r.Serialize(tn.Journal.Put(table.Rooms))
}

func (t *Table) putMember(tn *turn.Turn, m Member) {
	t.members.Put(m)
	m.Serialize(tn.Journal.Put(table.Memberships))
}

func cloneAndInsertSorted[T cmp.Ordered](list []T, v T) []T {
	out := append(slices.Clone(list), v)
	slices.Sort(out)
	return out
}

func cloneAndRemove[T comparable](list []T, v T) []T {
	out := make([]T, 0, len(list))
	for _, s := range list {
		if s != v {
			out = append(out, s)
		}
	}
	return out
}
