// Package room holds the rooms, their members, operators and invitations, and how far each
// identity has read each place. It does not know the messages, who is online, or who may
// do what.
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

// Lobby is the room that everybody starts in. It always exists.
const Lobby = "#lobby"

// lobbySkeleton is the skeleton of the lobby, which no command has created.
const lobbySkeleton = "lobby"

// MaxName is the longest name of a room in bytes, with the #.
const (
	MaxName     = 64
	maxSkeleton = 512
)

// Valid reports whether name can be the name of a room: # and then lower-case letters,
// digits, - _ or a dot. Bytes outside ASCII are allowed, because the proposer has checked
// them.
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

// Sound reports whether an identity can be part of a conversation's name.
func Sound(who id.Identity) bool { return who != "" && !strings.Contains(string(who), "|") }

// Conversation returns the place where two identities talk in private. It is the same for
// both.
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

// MayRead is the rule for reading: a user reads their own conversations, and the rooms that they are in.
func MayRead(who id.Identity, place string, inRoom bool) bool {
	if one, other, private := Partners(place); private {
		return one == who || other == who
	}
	return inRoom
}

// Room is a room.
type Room struct {
	Name    string
	By      id.Identity // the identity that created it
	Wall    id.Wall     // for display
	Topic   Topic
	Private bool        // visible only to members and invited people
	Slow    id.Duration // the shortest interval between two messages of one person; zero: none
	// Skeletons are the same for rooms that look alike. No two rooms share one.
	Skeletons [2]string
	// Made is the event that created the room. It tells the room from earlier ones of the same
	// name. It is zero for the lobby, and for rooms that were created below feature level 3.
	Made id.Event
	// ReadOnly is set for a room of announcements, in which only operators write.
	ReadOnly bool
	// Awaits is the operator who left the room without an heir. It is empty while the room has an operator.
	Awaits id.Identity
	// Alerted is when a message with @here last alerted the room, or zero.
	Alerted id.Time
	// LastHere is the entry of that message, from feature level 4 on.
	LastHere id.Index
	// Keeps is the age at which the room's messages expire, or KeepsNothing. With zero, only the
	// cluster's retention applies.
	Keeps id.Duration
}

// KeepsNothing is Room.Keeps of a room whose messages are only delivered.
const KeepsNothing id.Duration = -1

// Key returns the room's name.
func (r Room) Key() string { return r.Name }

func (r Room) cost() int {
	return 800 + 2*len(r.Name) + len(r.Topic.Text) + len(r.Topic.Nick) + len(r.Skeletons[0]) + len(r.Skeletons[1])
}

// Code implements wire.Coded.
func (r *Room) Code(x *wire.Coder) {
	wire.String(x, &r.Name, MaxName)
	wire.String(x, &r.By, maxPlace)
	wire.Int(x, &r.Wall)
	r.Topic.code(x)
	x.Bool(&r.Private)
	wire.Int(x, &r.Slow)
	CodeSkeletons(x, &r.Skeletons)
}

func (r *Room) codeMade(x *wire.Coder) { r.Made.Code(x) }

func (r *Room) codeReadOnly(x *wire.Coder) { x.Bool(&r.ReadOnly) }

func (r *Room) codeAwaits(x *wire.Coder) { wire.String(x, &r.Awaits, maxPlace) }

func (r *Room) codeAlerted(x *wire.Coder) { wire.Int(x, &r.Alerted) }

func (r *Room) codeLastHere(x *wire.Coder) { wire.Uint(x, &r.LastHere) }

func (r *Room) codeKeeps(x *wire.Coder) { wire.Int(x, &r.Keeps) }

// CodeSkeletons codes the skeletons of a room.
func CodeSkeletons(x *wire.Coder, skeletons *[2]string) {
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

func (s *Participant) code(x *wire.Coder) {
	wire.String(x, &s.Place, maxPlace)
	wire.String(x, &s.Who, maxPlace)
}

func (s Participant) shard() uint32 { return table.ShardString(s.Who) }

// Member is an identity in a room.
type Member struct {
	Participant
	Wall     id.Wall  // when it joined, for display
	Since    id.Event // the event of its joining
	Operator bool     // never set in the lobby
	Spoke    id.Time  // in slow mode: the time of its last message, or of its joining
	LastHere id.Index // the room's last @here during a connection that has ended; from feature level 4 on
}

// Key returns the seat.
func (m Member) Key() Participant { return m.Participant }

func (m Member) cost() int { return 300 + len(m.Place) + len(m.Who) }

// Code implements wire.Coded.
func (m *Member) Code(x *wire.Coder) {
	m.Participant.code(x)
	wire.Int(x, &m.Wall)
	m.Since.Code(x)
	x.Bool(&m.Operator)
	wire.Int(x, &m.Spoke)
}

func (m *Member) codeLastHere(x *wire.Coder) { wire.Uint(x, &m.LastHere) }

// Read says how far an identity has read a place: all events up to At.
type Read struct {
	Participant
	At id.Event
	// Wrote is set if the identity has written in the conversation, from feature level 3 on.
	Wrote bool
}

// Key returns the seat.
func (r Read) Key() Participant { return r.Participant }

func (r Read) cost() int { return 200 + len(r.Place) + len(r.Who) }

// Code implements wire.Coded.
func (r *Read) Code(x *wire.Coder) {
	r.Participant.code(x)
	r.At.Code(x)
}

func (r *Read) codeWrote(x *wire.Coder) { x.Bool(&r.Wrote) }

// Table holds rooms, members, read positions and invitations.
type Table struct {
	rooms   roomMap
	members memberMap
	reads   readMap
	invited invitationMap
	closed  closedMap
	// worked out from the rows
	byRoom        map[string]crowd         // room -> members
	roomsOf       map[id.Identity][]string // identity -> rooms that it is in, in byte order
	readsOf       map[id.Identity][]string // identity -> places with a read position, in byte order
	operators     map[string][]id.Identity // room -> its operators, in byte order
	invitedTo     map[string][]id.Identity // room -> invited identities, in byte order
	invitationsOf map[id.Identity][]string // identity -> rooms that it is invited to, in byte order
	bySkeleton    map[string]string        // skeleton -> room
}

type (
	roomMap       table.Map[string, Room]
	memberMap     table.Map[Participant, Member]
	readMap       table.Map[Participant, Read]
	invitationMap table.Map[Participant, Invitation]
	closedMap     table.Map[string, closed]
)

// crowd holds the members of a room, and since when they are there.
type crowd table.Ordered[id.Identity, id.Event]

// New returns a table with an empty lobby.
func New() *Table {
	t := &Table{
		rooms:         table.NewTextMap[string, Room](Room.cost),
		members:       table.NewMap[Participant, Member](Participant.shard, Participant.Compare, Member.cost),
		reads:         table.NewMap[Participant, Read](Participant.shard, Participant.Compare, Read.cost),
		invited:       table.NewMap[Participant, Invitation](Participant.shard, Participant.Compare, Invitation.cost),
		closed:        table.NewTextMap[string, closed](nil),
		byRoom:        map[string]crowd{},
		roomsOf:       map[id.Identity][]string{},
		readsOf:       map[id.Identity][]string{},
		operators:     map[string][]id.Identity{},
		invitedTo:     map[string][]id.Identity{},
		invitationsOf: map[id.Identity][]string{},
		bySkeleton:    map[string]string{},
	}
	t.addRoom(Room{Name: Lobby, Skeletons: [2]string{lobbySkeleton, lobbySkeleton}})
	return t
}

// Bytes returns about how much memory the table takes.
func (t *Table) Bytes() int {
	return t.rooms.Bytes() + t.members.Bytes() + t.reads.Bytes() + t.invited.Bytes()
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

// Of returns the rooms an identity is in, in byte order.
func (t *Table) Of(who id.Identity) []string { return t.roomsOf[who] }

// Join adds an identity to a room and uses up its invitation. If the room does not exist,
// it is created with these skeletons, and the identity is its operator. The identity must
// not be a member, and a new room must not look like another one.
func (t *Table) Join(tn *turn.Turn, m Member, skeletons [2]string, nick string) id.Event {
	r, exists := t.rooms.Get(m.Place)
	if !exists {
		r = Room{Name: m.Place, By: m.Who, Wall: tn.Wall, Skeletons: skeletons}
		t.addRoom(r)
		r.Code(tn.Journal.Put(table.Rooms))
	}
	t.uninvite(tn, m.Participant)
	at := tn.Emit(turn.Event{Kind: turn.RoomJoined, Place: m.Place, Identity: m.Who, Nick: nick})
	m.Wall = tn.Wall
	m.Since = at
	m.Operator = !exists
	if r.Slow > 0 {
		m.Spoke = tn.Now // so that joining again does not get around slow mode
	}
	t.addMember(m)
	t.putMember(tn, m)
	return at
}

// SetMade records the event that created a room, which must exist.
func (t *Table) SetMade(tn *turn.Turn, name string, at id.Event) {
	r, _ := t.rooms.Get(name)
	r.Made = at
	t.rooms.Put(r)
	r.codeMade(tn.Journal.Put(table.RoomsMade))
}

// Departure says who leaves a room, and why.
type Departure struct {
	Participant
	Nick   string
	Why    turn.Why    // zero: their own wish
	By     id.Identity // who removed them, if it was not their wish
	ByNick string
	Reason string
}

// PartTo is Part for a room that only some members are fit to run. When its last such operator
// leaves, the room passes to the longest such member. Without one, it has no operator and
// awaits the one who left, unless that is a guest, whose identity passes to the next guest of that name.
func (t *Table) PartTo(tn *turn.Turn, d Departure, fit func(id.Identity) bool) (at id.Event, gone bool) {
	s := d.Participant
	ran := t.Runs(s)
	t.members.Delete(s)
	tn.Journal.Delete(table.Memberships, s.Place)
	t.byRoom[s.Place].Delete(s.Who)
	t.roomsOf[s.Who] = without(t.roomsOf[s.Who], s.Place)
	if len(t.roomsOf[s.Who]) == 0 {
		delete(t.roomsOf, s.Who)
	}
	t.operators[s.Place] = without(t.operators[s.Place], s.Who)
	t.forget(tn, s)
	at = tn.Emit(turn.Event{
		Kind: turn.RoomParted, Why: d.Why, Place: s.Place, Identity: s.Who, Nick: d.Nick, By: d.By, ByNick: d.ByNick, Text: d.Reason,
	})
	if t.Size(s.Place) > 0 {
		if ran {
			t.inherit(tn, s.Place, fit)
			if len(t.operators[s.Place]) == 0 && !s.Who.Guest() {
				t.await(tn, s.Place, s.Who)
			}
		}
		return at, false
	}
	delete(t.byRoom, s.Place)
	delete(t.operators, s.Place)
	if s.Place == Lobby {
		return at, false
	}
	for _, who := range t.invitedTo[s.Place] {
		t.uninvite(tn, Participant{s.Place, who})
	}
	t.removeRoom(tn, s.Place)
	return at, true
}

// ReadAt returns how far an identity has read a place. It is zero if there is no read
// position.
func (t *Table) ReadAt(s Participant) id.Event {
	r, _ := t.reads.Get(s)
	return r.At
}

// ReadTo moves a read position forward. It never goes back.
func (t *Table) ReadTo(tn *turn.Turn, r Read) {
	old, _ := t.reads.Get(r.Participant)
	if !r.At.After(old.At) {
		return
	}
	r.Wrote = old.Wrote
	t.reads.Put(r)
	t.addRead(r.Participant)
	r.Code(tn.Journal.Put(table.Reads))
}

// Wrote reports whether SetWrote has marked a read position.
func (t *Table) Wrote(s Participant) bool {
	r, _ := t.reads.Get(s)
	return r.Wrote
}

// SetWrote records that an identity has written in a place. The mark lasts as long as its read position.
func (t *Table) SetWrote(tn *turn.Turn, s Participant) {
	if r, reads := t.reads.Get(s); reads && !r.Wrote {
		r.Wrote = true
		t.reads.Put(r)
		r.codeWrote(tn.Journal.Put(table.Writers))
	}
}

// Reads returns the places in which an identity has a read position, in byte order.
func (t *Table) Reads(who id.Identity) []string {
	return slices.Clone(t.readsOf[who])
}

// Forget removes an identity's read position in a place.
func (t *Table) Forget(tn *turn.Turn, s Participant) { t.forget(tn, s) }

func (t *Table) forget(tn *turn.Turn, s Participant) {
	if !t.reads.Has(s) {
		return
	}
	t.reads.Delete(s)
	tn.Journal.Delete(table.Reads, s.Place)
	all := t.readsOf[s.Who]
	at, _ := slices.BinarySearch(all, s.Place)
	switch {
	case len(all) == 1:
		delete(t.readsOf, s.Who)
	case at == 0: // so that it is cheap to forget thousands in their order
		all[0] = ""
		t.readsOf[s.Who] = all[1:]
	default:
		t.readsOf[s.Who] = slices.Delete(all, at, at+1)
	}
}

func (t *Table) addRoom(r Room) {
	t.rooms.Put(r)
	for _, sk := range r.Skeletons {
		t.bySkeleton[sk] = r.Name
	}
}

func (t *Table) removeRoom(tn *turn.Turn, name string) {
	r, _ := t.rooms.Get(name)
	for _, sk := range r.Skeletons {
		delete(t.bySkeleton, sk)
	}
	t.rooms.Delete(name)
	tn.Journal.Delete(table.Rooms, name)
	t.dropClosed(tn, name)
}

func (t *Table) addMember(m Member) {
	if t.byRoom[m.Place] == nil {
		t.byRoom[m.Place] = new(table.NewQueue(id.Event.Compare, cmp.Compare[id.Identity]))
	}
	t.byRoom[m.Place].Set(m.Who, m.Since)
	t.roomsOf[m.Who] = with(t.roomsOf[m.Who], m.Place)
	if m.Operator {
		t.operators[m.Place] = with(t.operators[m.Place], m.Who)
	}
}

func (t *Table) addRead(s Participant) {
	if at, has := slices.BinarySearch(t.readsOf[s.Who], s.Place); !has {
		t.readsOf[s.Who] = slices.Insert(t.readsOf[s.Who], at, s.Place)
	}
}

func (t *Table) putRoom(tn *turn.Turn, r Room) {
	t.rooms.Put(r)
	r.Code(tn.Journal.Put(table.Rooms))
}

func (t *Table) putMember(tn *turn.Turn, m Member) {
	t.members.Put(m)
	m.Code(tn.Journal.Put(table.Memberships))
}

func with[T cmp.Ordered](list []T, v T) []T {
	out := append(slices.Clone(list), v)
	slices.Sort(out)
	return out
}

func without[T comparable](list []T, v T) []T {
	out := make([]T, 0, len(list))
	for _, s := range list {
		if s != v {
			out = append(out, s)
		}
	}
	return out
}
