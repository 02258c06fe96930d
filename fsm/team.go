package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// The team is the users whom an operator keeps in a file. Each has one name that is marked as the team's. Such
// a name does not expire, and commands that would take it from its owner are refused with OfTeam. Only an
// erasure of the user frees it. The state has nothing else of the file: keys and access are those of keys.go
// and allowlist.go.

// TeamName returns the name that a user has in the team, and false if the user is not in the team.
func (s *State) TeamName(who id.Identity) (lease.Nick, bool) {
	for _, key := range s.lease.Owned(who) {
		if n := s.lease.Row(key); n.Team {
			return n.Nick, true
		}
	}
	return lease.Nick{}, false
}

// JoinTeam reserves a name for a user as ReserveName does, and makes it their name in the team. If they had
// another one there, its sessions move to the new name, and it is free.
type JoinTeam ReserveName

// Kind implements Command.
func (JoinTeam) Kind() Kind { return KindJoinTeam }

func (c JoinTeam) fields(x *wire.Coder) Command {
	return JoinTeam(ReserveName(c).fields(x).(ReserveName))
}

func (c JoinTeam) run(t *tx) Answer {
	if a, newer := RefuseNewer(c, t.meta.level); newer {
		return a
	}
	a := ReserveName(c).run(t)
	name := t.lease.Row(c.Nick.Key)
	if a.Code != OK || name.Team {
		return a
	}
	if old, renamed := t.TeamName(name.Owner); renamed {
		t.replaceTeamName(old.Key, name.Nick, c.By)
	}
	t.lease.SetTeam(t.Turn, c.Nick.Key, true, t.keep())
	return a
}

func (t *tx) replaceTeamName(old string, to lease.Nick, by id.Identity) {
	t.lease.SetTeam(t.Turn, old, false, t.keep())
	was := t.lease.Name(old)
	if was.State == lease.Held {
		t.lease.Rename(t.Turn, was, to, t.keep(), by)
	} else {
		t.lease.Expel(t.Turn, old, turn.ByOperator, by)
	}
	t.people.See(t.Turn, was.Owner, to.Display)
}

// LeaveTeam takes a user out of the team, off the allowlist and off the list of operators, in one step. The user
// keeps keys, rooms and messages. The name stays registered, and expires as any other.
type LeaveTeam struct {
	Who id.Identity
	By  id.Identity // empty if it came through the node's socket
}

// Kind implements Command.
func (LeaveTeam) Kind() Kind { return KindLeaveTeam }

func (c LeaveTeam) fields(x *wire.Coder) Command {
	wire.String(x, &c.Who, lease.MaxIdentity)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c LeaveTeam) run(t *tx) Answer {
	if a, newer := RefuseNewer(c, t.meta.level); newer {
		return a
	}
	name, ofTeam := t.TeamName(c.Who)
	if !ofTeam {
		return refuse(NotThere)
	}
	t.lease.SetTeam(t.Turn, name.Key, false, t.keep())
	t.keys.Close(t.Turn, c.Who) // a listed key could use the code to become this user
	t.disallowKeysOf(c.Who, c.By)
	RemoveOperator{Identity: c.Who}.run(t) // refused, and without effect, for other users
	return Answer{Code: OK}
}
