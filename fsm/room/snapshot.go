package room

import "moniker/fsm/table"

const maxPlace = 200

// Parts returns the sections of the table.
func (t *Table) Parts() []table.Part {
	return []table.Part{
		table.Rows(table.Rooms, &t.rooms, t.addRoom),
		table.Rows(table.Memberships, &t.members, t.addMember),
		table.Rows(table.Reads, &t.reads, func(r Read) { t.addRead(r.Participant) }),
		table.Rows(table.Invitations, &t.invited, t.addInvitation),
		table.Rows(table.RegisteredRooms, &t.closed, nil),
		table.Column(table.RoomsMade, &t.rooms, (*Room).codeMade, nil),
		table.Column(table.ReadOnlyRooms, &t.rooms, (*Room).codeReadOnly, nil),
		table.Column(table.WaitingRooms, &t.rooms, (*Room).codeAwaits, nil),
		table.Column(table.Writers, &t.reads, (*Read).codeWrote, nil),
		table.Column(table.AlertedRooms, &t.rooms, (*Room).codeAlerted, nil),
		table.Column(table.RoomAges, &t.rooms, (*Room).codeKeeps, nil),
	}
}
