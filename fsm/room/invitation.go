package room

import (
	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Invitation lets an identity join a room once. It is deleted together with the room.
type Invitation struct {
	Participant
	By   id.Identity
	Nick string  // the inviter's nickname when the invitation was sent
	Wall id.Wall // when the invitation was sent, for display
}

// Key returns the room and the invited identity.
func (i Invitation) Key() Participant { return i.Participant }

func (i Invitation) cost() int { return 350 + len(i.Place) + len(i.Who) + len(i.Nick) }

// Serialize implements wire.Serializable.
func (i *Invitation) Serialize(x *wire.Coder) {
	i.Participant.serialize(x)
	wire.String(x, &i.By, maxPlace)
	wire.String(x, &i.Nick, maxPlace)
	wire.Int(x, &i.Wall)
}

// Invite invites an identity that is not a member, or renews its invitation.
func (t *Table) Invite(tn *turn.Turn, s Participant, nick string, by Actor) id.Event {
	i := Invitation{Participant: s, By: by.Who, Nick: by.Nick, Wall: tn.Wall}
	if !t.invitations.Has(s) {
		t.indexInvitation(i)
	}
	t.invitations.Put(i)
	i.Serialize(tn.Journal.Put(table.Invitations))
	return tn.Emit(turn.Event{Kind: turn.Invited, Place: s.Place, Identity: by.Who, Nick: by.Nick, To: s.Who, ToNick: nick})
}

// Withdraw removes an invitation, which must exist, and emits an event.
func (t *Table) Withdraw(tn *turn.Turn, s Participant, nick string, by Actor, reason string) id.Event {
	t.uninvite(tn, s)
	return tn.Emit(turn.Event{
		Kind: turn.Uninvited, Place: s.Place, Identity: by.Who, Nick: by.Nick, To: s.Who, ToNick: nick, Text: reason,
	})
}

// Invitation returns an identity's invitation to a room.
func (t *Table) Invitation(s Participant) (Invitation, bool) { return t.invitations.Get(s) }

// Invited returns the identities invited to a room, in byte order.
func (t *Table) Invited(name string) []id.Identity { return t.inviteesByRoom[name] }

// InvitedTo returns the rooms that an identity is invited to, in byte order.
func (t *Table) InvitedTo(who id.Identity) []string { return t.invitationsByUser[who] }

// Uninvite removes an invitation, if it exists, without emitting an event.
func (t *Table) Uninvite(tn *turn.Turn, s Participant) { t.uninvite(tn, s) }

func (t *Table) uninvite(tn *turn.Turn, s Participant) {
	if !t.invitations.Has(s) {
		return
	}
	t.invitations.Delete(s)
	tn.Journal.Delete(table.Invitations, s.Place)
	t.inviteesByRoom[s.Place] = cloneAndRemove(t.inviteesByRoom[s.Place], s.Who)
	if len(t.inviteesByRoom[s.Place]) == 0 {
		delete(t.inviteesByRoom, s.Place)
	}
	t.invitationsByUser[s.Who] = cloneAndRemove(t.invitationsByUser[s.Who], s.Place)
	if len(t.invitationsByUser[s.Who]) == 0 {
		delete(t.invitationsByUser, s.Who)
	}
}

func (t *Table) indexInvitation(i Invitation) {
	t.inviteesByRoom[i.Place] = cloneAndInsertSorted(t.inviteesByRoom[i.Place], i.Who)
	t.invitationsByUser[i.Who] = cloneAndInsertSorted(t.invitationsByUser[i.Who], i.Place)
}
