package room

import "moniker/fsm/table"

const maxPlace = 200

// Parts returns the sections of the table.
func (t *Table) Parts() []table.Part {
	return []table.Part{
		table.RowsPart(table.Rooms, t.rooms, t.addRoom),
		table.RowsPart(table.Memberships, t.members, t.addMember),
		table.RowsPart(table.Reads, t.reads, func(r Read) { t.addRead(r.Participant) }),
		table.RowsPart(table.Invitations, t.invited, t.addInvitation),
		table.RowsPart(table.RegisteredRooms, t.closed, nil),
		table.ColumnPart(table.RoomsMade, t.rooms, (*Room).codeMade, nil),
		table.ColumnPart(table.ReadOnlyRooms, t.rooms, (*Room).codeReadOnly, nil),
		table.ColumnPart(table.WaitingRooms, t.rooms, (*Room).codeAwaits, nil),
		table.ColumnPart(table.Writers, t.reads, (*Read).codeWrote, nil),
		table.ColumnPart(table.AlertedRooms, t.rooms, (*Room).codeAlerted, nil),
		table.ColumnPart(table.RoomAges, t.rooms, (*Room).codeKeeps, nil),
		table.ColumnPart(table.RoomsLastHere, t.rooms, (*Room).codeLastHere, nil),
		table.ColumnPart(table.MembersLastHere, t.members, (*Member).codeLastHere, nil),
	}
}
