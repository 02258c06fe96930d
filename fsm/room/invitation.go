package room

import (
	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Invitation lets an identity join a room once. It ends with the room.
type Invitation struct {
	Participant
	By   id.Identity
	Nick string  // the name of By at that time
	Wall id.Wall // for display
}

// Key returns the seat.
func (i Invitation) Key() Participant { return i.Participant }

func (i Invitation) cost() int { return 350 + len(i.Place) + len(i.Who) + len(i.Nick) }

// Code implements wire.Coded.
func (i *Invitation) Code(x *wire.Coder) {
	i.Participant.code(x)
	wire.String(x, &i.By, maxPlace)
	wire.String(x, &i.Nick, maxPlace)
	wire.Int(x, &i.Wall)
}

// Invite invites an identity that is not a member, or renews its invitation.
func (t *Table) Invite(tn *turn.Turn, s Participant, nick string, by Actor) id.Event {
	i := Invitation{Participant: s, By: by.Who, Nick: by.Nick, Wall: tn.Wall}
	if !t.invited.Has(s) {
		t.addInvitation(i)
	}
	t.invited.Put(i)
	i.Code(tn.Journal.Put(table.Invitations))
	return tn.Emit(turn.Event{Kind: turn.Invited, Place: s.Place, Identity: by.Who, Nick: by.Nick, To: s.Who, ToNick: nick})
}

// Withdraw removes an invitation, which must exist, and reports it.
func (t *Table) Withdraw(tn *turn.Turn, s Participant, nick string, by Actor, why string) id.Event {
	t.uninvite(tn, s)
	return tn.Emit(turn.Event{
		Kind: turn.Uninvited, Place: s.Place, Identity: by.Who, Nick: by.Nick, To: s.Who, ToNick: nick, Text: why,
	})
}

// Invitation returns an identity's invitation to a room.
func (t *Table) Invitation(s Participant) (Invitation, bool) { return t.invited.Get(s) }

// Invited returns the identities invited to a room, in byte order.
func (t *Table) Invited(name string) []id.Identity { return t.invitedTo[name] }

// InvitedTo returns the rooms that an identity is invited to, in byte order.
func (t *Table) InvitedTo(who id.Identity) []string { return t.invitationsOf[who] }

// Uninvite removes an invitation, if there is one, without an event.
func (t *Table) Uninvite(tn *turn.Turn, s Participant) { t.uninvite(tn, s) }

func (t *Table) uninvite(tn *turn.Turn, s Participant) {
	if !t.invited.Has(s) {
		return
	}
	t.invited.Delete(s)
	tn.Journal.Delete(table.Invitations, s.Place)
	t.invitedTo[s.Place] = without(t.invitedTo[s.Place], s.Who)
	if len(t.invitedTo[s.Place]) == 0 {
		delete(t.invitedTo, s.Place)
	}
	t.invitationsOf[s.Who] = without(t.invitationsOf[s.Who], s.Place)
	if len(t.invitationsOf[s.Who]) == 0 {
		delete(t.invitationsOf, s.Who)
	}
}

func (t *Table) addInvitation(i Invitation) {
	t.invitedTo[i.Place] = with(t.invitedTo[i.Place], i.Who)
	t.invitationsOf[i.Who] = with(t.invitationsOf[i.Who], i.Place)
}
