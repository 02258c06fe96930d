package archiver

import (
	"context"
	"slices"

	"moniker/cluster/internal/peer"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
)

// The state has the newest messages and knows some erasures, but not their versions. The functions that write need the turn.

func (a *Archiver) stateLogs() []archival.Log {
	return fsm.Query(a.machine.View, (*fsm.State).Logs)
}

// writeState stores the state's messages in place of entries that no running member has. A message that differs from its row
// and is not as it was posted has changed in one of them, so it gets a version after all their events.
func (a *Archiver) writeState(ctx context.Context, lost archival.Ranges) error {
	defer a.copied.Poke()
	logs := a.stateLogs()
	for i := range logs {
		var err error
		if logs[i], err = a.withoutStored(ctx, logs[i]); err != nil {
			return err
		}
	}
	version := archival.MadeUpVersion(lost[len(lost)-1].Through)
	return a.writeLogs(logs, func(m *history.Message) (id.Event, bool) {
		if lost.Contains(m.ID.Index) && !m.Edited && len(m.Reactions) == 0 {
			return m.ID, true
		}
		version.Sub++
		return version, version.After(m.ID)
	})
}

// withoutStored returns the messages of a place that the store lacks, or has with another content.
func (a *Archiver) withoutStored(ctx context.Context, l archival.Log) (archival.Log, error) {
	if len(l.Messages) == 0 {
		return l, nil
	}
	stored := map[string]bool{}
	q := archival.Query{Spans: []archival.Span{{Place: l.Place}}, After: l.Messages[0].ID.Previous(), Forward: true, Limit: len(l.Messages)}
	for more := true; more; {
		p, err := a.store.Select(ctx, q)
		if err != nil {
			return l, err
		}
		for _, r := range p.Rows {
			stored[string(peer.Encode(&r.Message))] = true
		}
		q, more = q.Continued(p), !p.Next.IsZero()
	}
	l.Messages = slices.DeleteFunc(slices.Clone(l.Messages), func(m history.Message) bool { return stored[string(peer.Encode(&m))] })
	return l, nil
}

func (a *Archiver) writeKnownErasures(through id.Index) error {
	var b archival.Batch
	a.machine.View(func(s *fsm.State) { b.Erasures = s.KnownErasures(archival.MadeUpVersion(min(through, s.Applied()))) })
	if b.Len() == 0 {
		return nil
	}
	defer a.copied.Poke()
	return a.write(b, 0, nil)
}

// eraseInLost stores the erasures that the state knows of the lost ranges. Release 0.3.0 accepts a loss without them.
func (a *Archiver) eraseInLost() error {
	lost := a.Report().Lost
	if len(lost) == 0 {
		return nil
	}
	return a.writeKnownErasures(lost[len(lost)-1].Through)
}

// updateFromState gives the rows of a backup the text that the state has, in case an edit or a deletion since then is lost.
func (a *Archiver) updateFromState(rows []archival.Row) {
	a.machine.View(func(s *fsm.State) {
		for i, r := range rows {
			if m, found := s.History().Find(r.Place, r.ID); found && m.Text != r.Text {
				rows[i].Message = m
			}
		}
	})
}
