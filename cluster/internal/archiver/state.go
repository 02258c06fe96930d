package archiver

import (
	"math"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
)

// The state has the newest messages and knows some erasures, but not their versions. The functions that write need the turn.

// madeUpVersion returns a version after all true events of an entry.
func madeUpVersion(entry id.Index) id.Event { return id.Event{Index: entry, Sub: math.MaxUint32 / 2} }

func (a *Archiver) stateLogs() (logs []archival.Log) {
	a.machine.View(func(s *fsm.State) { logs = s.Logs() })
	return logs
}

// writeUnchanged stores the state's messages of some entries that are as they were posted, so that their versions are known.
func (a *Archiver) writeUnchanged(entries archival.Ranges) error {
	return a.writeLogs(a.stateLogs(), func(m *history.Message) (id.Event, bool) {
		return m.ID, entries.Contains(m.ID.Index) && !m.Edited && len(m.Reactions) == 0
	})
}

// writeState stores what the state knows of the entries up to one that is lost. A message may have changed in that entry, so it
// gets a version after all its events.
func (a *Archiver) writeState(lost id.Index) error {
	if err := a.writeKnownErasures(lost); err != nil {
		return err
	}
	version := madeUpVersion(lost)
	return a.writeLogs(a.stateLogs(), func(m *history.Message) (id.Event, bool) {
		version.Sub++
		return version, m.ID.Index <= lost
	})
}

func (a *Archiver) writeKnownErasures(through id.Index) error {
	var b archival.Batch
	a.machine.View(func(s *fsm.State) { b.Erasures = s.KnownErasures(madeUpVersion(through)) })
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
