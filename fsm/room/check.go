package room

import (
	"fmt"
	"iter"
	"slices"

	"moniker/fsm/scan"
)

// Check returns an error for the first violated invariant, or nil.
func (t *Table) Check() error {
	if !t.rooms.Has(Lobby) {
		return fmt.Errorf("room: there is no %s", Lobby)
	}
	if err := scan.Check(t.members.Shard, t.members.Sorted, t.checkMembers); err != nil {
		return err
	}
	if err := scan.Check(t.reads.Shard, t.reads.Sorted, t.checkReadPositions); err != nil {
		return err
	}
	for _, i := range t.invitations.Sorted() {
		if !t.rooms.Has(i.Place) || t.In(i.Place, i.Who) {
			return fmt.Errorf("room: %s is invited to %s, which is not there or has them", i.Who, i.Place)
		}
	}
	for _, r := range t.rooms.Sorted() {
		for _, sk := range r.Skeletons {
			if sk == "" || t.bySkeleton[sk] != r.Name {
				return fmt.Errorf("room: %s looks like %q, which is %q's", r.Name, sk, t.bySkeleton[sk])
			}
		}
		switch {
		case r.Name == Lobby && (r.Private || len(t.operators[Lobby]) > 0):
			return fmt.Errorf("room: %s is private: %v, and is run by %v", Lobby, r.Private, t.operators[Lobby])
		case r.Default && (r.Private || r.Name == Lobby):
			return fmt.Errorf("room: %s is a default room, and is private or the lobby", r.Name)
		case r.Default != slices.Contains(t.defaults, r.Name):
			return fmt.Errorf("room: the index of default rooms is wrong about %s", r.Name)
		case !r.Permanent() && t.Size(r.Name) == 0:
			return fmt.Errorf("room: nobody is in %s", r.Name)
		case r.Awaits != "" && (len(t.operators[r.Name]) > 0 || t.In(r.Name, r.Awaits)):
			return fmt.Errorf("room: %s awaits %s, and has them or an operator", r.Name, r.Awaits)
		case r.Slow < 0 || len(r.Topic.Text) > MaxTopic:
			return fmt.Errorf("room: %s has a topic of %d bytes and a span of %d", r.Name, len(r.Topic.Text), r.Slow)
		}
	}
	return t.checkRegisteredOnlyRooms()
}

func (t *Table) checkMembers(members iter.Seq[Member]) error {
	for m := range members {
		switch r, exists := t.rooms.Get(m.Place); {
		case !exists:
			return fmt.Errorf("room: %s is in %s, which does not exist", m.Who, m.Place)
		case r.Made.After(m.Since):
			return fmt.Errorf("room: %s joined %s before it was created", m.Who, m.Place)
		}
	}
	return nil
}

func (t *Table) checkReadPositions(reads iter.Seq[Read]) error {
	for r := range reads {
		a, b, private := Partners(r.Place)
		if (private && r.Who != a && r.Who != b) || (!private && !t.In(r.Place, r.Who)) {
			return fmt.Errorf("room: %s has read %s and does not belong there", r.Who, r.Place)
		}
	}
	return nil
}
