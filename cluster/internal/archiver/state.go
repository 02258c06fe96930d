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

// The state machine holds the newest messages and knows some erasures, but not their versions. The functions in this
// file that write to the store require a.writeLock.

func (a *Archiver) inMemoryHistory() []archival.Log {
	return fsm.Query(a.machine.View, (*fsm.State).Logs)
}

// writeMessagesFromState archives the in-memory messages to make up for the log entries in lost, which no running
// member has archived. If a modified message differs from its stored row, the modification must have been in a lost
// entry. Its real version is unknown, so the row gets a synthetic version that sorts after all lost entries.
func (a *Archiver) writeMessagesFromState(ctx context.Context, lost archival.Ranges) error {
	defer a.copied.Notify()
	logs := a.inMemoryHistory()
	for i := range logs {
		var err error
		if logs[i], err = a.filterUnarchived(ctx, logs[i]); err != nil {
			return err
		}
	}
	version := archival.MadeUpVersion(lost[len(lost)-1].Through)
	return a.writeHistory(logs, func(m *history.Message) (id.Event, bool) {
		if lost.Contains(m.ID.Index) && !m.Edited && len(m.Reactions) == 0 {
			return m.ID, true
		}
		version.Sub++
		return version, version.After(m.ID)
	})
}

// filterUnarchived returns the messages of l that are missing from the store or are stored with different content.
func (a *Archiver) filterUnarchived(ctx context.Context, l archival.Log) (archival.Log, error) {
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
	defer a.copied.Notify()
	return a.writeBatch(b, 0, nil)
}

// writeErasuresForLostRanges reconstructs erasures from the state machine for the entry ranges marked as lost, and
// stores them. Release 0.3.0 marks ranges as lost without storing their erasures.
func (a *Archiver) writeErasuresForLostRanges() error {
	lost := a.Report().Lost
	if len(lost) == 0 {
		return nil
	}
	return a.writeKnownErasures(lost[len(lost)-1].Through)
}

// updateFromState replaces the message in each backup row with its in-memory version if the texts differ. This
// preserves later edits and deletions whose log entries are lost.
func (a *Archiver) updateFromState(rows []archival.Row) {
	a.machine.View(func(s *fsm.State) {
		for i, r := range rows {
			if m, found := s.History().Find(r.Place, r.ID); found && m.Text != r.Text {
				rows[i].Message = m
			}
		}
	})
}
