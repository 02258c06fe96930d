package room

import "moniker/fsm/table"

const maxPlace = 200

// Parts returns the table's snapshot sections.
func (t *Table) Parts() []table.Part {
	return []table.Part{
		table.RowsPart(table.Rooms, t.rooms, t.addRoom),
		table.RowsPart(table.Memberships, t.members, t.indexMember),
		table.RowsPart(table.Reads, t.reads, func(r Read) { t.indexReadPosition(r.Participant) }),
		table.RowsPart(table.Invitations, t.invitations, t.indexInvitation),
		table.RowsPart(table.RegisteredRooms, t.registeredOnly, nil),
		table.ColumnPart(table.RoomsMade, t.rooms, (*Room).serializeCreationEvent, nil),
		table.ColumnPart(table.ReadOnlyRooms, t.rooms, (*Room).serializeReadOnly, nil),
		table.ColumnPart(table.WaitingRooms, t.rooms, (*Room).serializeDepartedOperator, nil),
		table.ColumnPart(table.Writers, t.reads, (*Read).serializeHasPostedFlag, nil),
		table.ColumnPart(table.AlertedRooms, t.rooms, (*Room).serializeAlertTime, nil),
		table.ColumnPart(table.RoomAges, t.rooms, (*Room).serializeRetention, nil),
		table.ColumnPart(table.RoomsLastHere, t.rooms, (*Room).serializeLastHereMention, nil),
		table.ColumnPart(table.MembersLastHere, t.members, (*Member).serializeLastHereMention, nil),
		table.ColumnPart(table.DefaultRooms, t.rooms, (*Room).serializeDefault, t.indexDefault),
		table.ColumnPart(table.CalledRooms, t.rooms, (*Room).serializeCallTimes, nil),
	}
}
