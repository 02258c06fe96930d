package table

import "moniker/fsm/wire"

// Section is the number of a table in snapshots and in the journal. Numbers are
// append-only.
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
	Names
	People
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
	Acts // from here on, of level 2
	Drafts
	Bots
	RefusedNames
	Origins
	RegisteredRooms
	Removals
	Purposes // from here on, of level 3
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
	TeamNames // from here on, of level 4
	RoomsLastHere
	MembersLastHere
)

// Level returns the feature level from which on snapshots have the section.
func (s Section) Level() uint64 {
	switch {
	case s <= Notices:
		return 1
	case s <= Removals:
		return 2
	case s <= Forgotten:
		return 3
	}
	return 4
}

// Journal collects the changes of one log entry for the rolling hash, so that replicas
// that reach the same answer by different changes are found.
type Journal struct{ enc wire.Encoder }

// Put records that a row was put into s. The caller codes the row with the returned Coder.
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
