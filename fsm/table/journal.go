package table

import "moniker/fsm/wire"

// Section identifies a table in snapshots and in the journal. Existing values must not be renumbered.
type Section byte

// Sections of the state.
const (
	Meta Section = iota + 1
	Settings
	Members
	Tokens
	Operators
	Incarnations
	Streams
	Sessions
	Nicks
	Users
	Rooms
	Memberships
	Reads
	Histories
	OwnerLog
	Profiles
	Aways
	Idles
	Keys
	Codes
	Invitations
	Bans
	Allowances
	Notices
	AuditLog // first section of feature level 2
	Drafts
	Bots
	RefusedNicks
	Origins
	RegisteredRooms
	Removals
	Purposes // first section of feature level 3
	RoomsMade
	EarlierDrafts
	Offers
	ReadOnlyRooms
	WaitingRooms
	Writers
	Secrets
	LearnedHostKeys
	QuietRooms
	AlertedRooms
	SessionsBegan
	RoomAges
	Erased
	Forgotten
	TeamNicks // first section of feature level 4
	RoomsLastHere
	MembersLastHere
	DefaultRooms // first section of feature level 5
	InheritedKeys
	PushTopics
	RemovalCauses // first section of feature level 6
	CalledRooms
	ExposedPushTopics
)

// Level returns the lowest feature level whose snapshots include the section.
func (s Section) Level() uint64 {
	switch {
	case s <= Notices:
		return 1
	case s <= Removals:
		return 2
	case s <= Forgotten:
		return 3
	case s <= MembersLastHere:
		return 4
	case s <= PushTopics:
		return 5
	}
	return 6
}

// Journal collects the row changes made by one log entry, which are added to the rolling hash. Hashing the changes
// detects replicas that return the same answer but change their state differently.
type Journal struct{ enc wire.Encoder }

// Put records that a row was stored in section s. The caller encodes the row with the returned Coder.
func (j *Journal) Put(s Section) *wire.Coder {
	j.enc.Byte(byte(s))
	j.enc.Byte(1)
	return j.enc.Coder()
}

// Delete records that the row under key was removed from s.
func (j *Journal) Delete(s Section, key string) {
	j.enc.Byte(byte(s))
	j.enc.Byte(2)
	j.enc.String(key)
}

// Bytes returns the changes since the last Reset.
func (j *Journal) Bytes() []byte { return j.enc.Bytes() }

// Reset removes all changes.
func (j *Journal) Reset() { j.enc.Reset() }
