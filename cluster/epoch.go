package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster/internal/integrity"
	"moniker/cluster/store"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/wire"
)

// Remains is the data that ReadStore recovers from the store of a stopped node.
type Remains struct {
	State *fsm.State // the state after applying every entry in the log
	Alone bool       // this node is the only voter, so it can continue without recovery
	// Term and Index identify the last log entry. They tell which of two nodes is more up to date. The node with the
	// higher term has all of the other node's committed entries, even if its index is lower. If the terms are equal,
	// the higher index wins.
	Term  uint64
	Index id.Index
	// NeverJoined is true if the cluster began empty and certainly never had a second member.
	NeverJoined bool
	// Known maps each other node to the highest index that it is known to have applied.
	Known map[id.Node]id.Index
	// Archive holds the archive rows and erasures produced by the entries after the snapshot.
	Archive Sequel
}

// LaterChanges holds the changes in an archive that are newer than the state of its node.
type LaterChanges struct {
	Messages int64          // number of messages that are newer than the state; Sequel.Extend erases them
	Undo     archival.Batch // rows that undo later edits of older messages; the caller passes them to Sequel.Extend
	Erased   archival.Batch // later deletions and erasures; the caller passes them to fsm.State.RepeatErasures
}

// Later returns the changes in the archive that are newer than r.State.
func (r Remains) Later(ctx context.Context, a ArchiveStore) (later LaterChanges, err error) {
	last, end := archival.End(r.State.Applied()), archival.End(math.MaxInt64)
	for at := last; err == nil && end.After(at); {
		var b archival.Batch
		b, at, err = a.Changes(ctx, at, end, 1<<20)
		later.Erased.Erasures = append(later.Erased.Erasures, b.Erasures...)
		for _, row := range b.Rows {
			was, known := r.State.History().Find(row.Place, row.ID) // only messages that are still in memory can be edited
			switch {
			case row.Deleted():
				later.Erased.Rows = append(later.Erased.Rows, row)
			case row.ID.After(last):
				later.Messages++
			case known && was.Text != row.Text:
				row.Message = was
				row.Version.Sub += math.MaxUint32 / 4 // sorts after all events of the entry that made the edit
				later.Undo.Rows = append(later.Undo.Rows, row)
			}
		}
	}
	return later, err
}

// Sequel holds the archive rows and erasures of a range of log entries. Applying it brings the archive of a stopped
// node or a backup up to date with a later state, such as the first state of a new epoch.
type Sequel struct {
	Entries archival.Range
	archival.Batch

	recovered bool // the archive may have rows of entries that the state has never applied
}

// SequelOf returns an empty Sequel that starts after the last entry applied to s.
func SequelOf(s *fsm.State) Sequel {
	return Sequel{Entries: archival.Range{After: s.Applied(), Through: s.Applied()}}
}

// Extend appends the changes in b and extends the entry range to the last entry applied to s. A new epoch skips log
// indexes, and the extended range keeps the archive from treating the skipped indexes as a gap.
//
// If q was returned by ReadStore, Extend also erases all messages in the skipped index range. Such messages exist if
// the archive is newer than the log, and it is unknown who may read them. The erasure does not depend on the
// archive's coverage, which may be unreadable.
func (q *Sequel) Extend(b archival.Batch, s *fsm.State) {
	if q.recovered && s.Applied() > q.Entries.Through {
		at := id.Event{Index: s.Applied()}
		q.Erasures = append(q.Erasures, archival.Erasure{Version: at, After: archival.End(q.Entries.Through), Through: at})
		q.recovered = false
	}
	q.Add(b)
	q.Entries.Through = s.Applied()
}

// Coverage returns the coverage that results from applying q to an archive with coverage c.
func (q *Sequel) Coverage(c archival.Coverage) archival.Coverage {
	c.Gaps = c.Gaps.With(archival.Range{After: c.Through, Through: q.Entries.Through})
	c.Through = q.Entries.Through
	return c.Backfilled(q.Entries)
}

// Serialize implements wire.Serializable.
func (q *Sequel) Serialize(x *wire.Coder) {
	wire.Uint(x, &q.Entries.After)
	wire.Uint(x, &q.Entries.Through)
	q.Batch.Serialize(x)
}

func (q *Sequel) appendChanges(c archival.Changes, s *fsm.State) {
	if c.Begins { // the archive starts at this entry, so no earlier entry has rows
		q.Entries.After = 0
	}
	for _, l := range c.Seed {
		for _, m := range l.Messages {
			q.Rows = append(q.Rows, archival.Row{Place: l.Place, Version: m.ID, Message: m})
		}
	}
	q.Extend(c.Batch, s)
}

// ReadStore reads the store of the node self, which must be stopped. It applies every entry in the log, including
// entries that the node never saw committed. Any of those may have been acknowledged, and there is no way to find out
// once the majority is lost. progress is called with the number of entries applied so far and the total.
func ReadStore(ctx context.Context, s store.Store, self id.Node, progress func(done, all uint64)) (Remains, error) {
	state, from, err := restoreNewestSnapshot(s)
	if err != nil {
		return Remains{}, err
	}
	last, err := s.Log.LastIndex()
	if err != nil {
		return Remains{}, fmt.Errorf("read the log: %w", err)
	}
	servers, first := from.Configuration.Servers, from.Index+1
	remains := Remains{State: state, Term: from.Term, Index: id.Index(from.Index), Alone: true, Archive: SequelOf(state)}
	configured := from.ConfigurationIndex
	for index := first; index <= last && ctx.Err() == nil; index++ {
		var l raft.Log
		if err := s.Log.GetLog(index, &l); err != nil {
			return Remains{}, fmt.Errorf("read entry %d of the log: %w", index, err)
		}
		switch l.Type {
		case raft.LogCommand:
			// Skip the divergence check against the leader's state, because no other node is left to recover from.
			out, err := state.ApplyUnchecked(id.Index(index), l.Term, l.Data)
			if err != nil {
				return Remains{}, err
			}
			remains.Archive.appendChanges(out.Archive, state)
		case raft.LogConfiguration:
			servers, configured = raft.DecodeConfiguration(l.Data).Servers, index
		}
		remains.Term, remains.Index = l.Term, id.Index(index)
		progress(index-first+1, last-first+1)
	}
	remains.Known = integrity.NewWitness(s.Stable, hclog.NewNullLogger()).AppliedIndexes()
	remains.Archive.recovered = true
	for _, server := range servers {
		remains.Alone = remains.Alone && (server.Suffrage != raft.Voter || id.Node(server.ID) == self)
	}
	// The state eventually forgets removed members. A state that is old enough to have forgotten a member cannot
	// prove that no member was removed. In that case, raft must still have its initial configuration.
	noneForgotten := configured <= 1 || id.Duration(state.Time()) < member.KeepRemoved
	remains.NeverJoined = state.Epoch() == 0 && state.Members().Len() <= 1 && noneForgotten
	return remains, ctx.Err()
}

// restoreNewestSnapshot returns the state from the newest snapshot that can be restored, as raft does at startup.
// Falling back to an older snapshot is safe, because the log holds all entries since the oldest snapshot. If there is
// no snapshot, the state is empty.
func restoreNewestSnapshot(s store.Store) (*fsm.State, raft.SnapshotMeta, error) {
	all, err := s.Snapshots.List()
	if err != nil {
		return nil, raft.SnapshotMeta{}, fmt.Errorf("list the snapshots: %w", err)
	}
	var failed error
	for _, m := range all {
		_, source, err := s.Snapshots.Open(m.ID)
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		state, err := ReadSnapshot(source)
		if err = errors.Join(err, source.Close()); err == nil {
			return state, *m, nil
		}
		failed = errors.Join(failed, err)
	}
	if failed != nil {
		return nil, raft.SnapshotMeta{}, fmt.Errorf("restore a snapshot: %w", failed)
	}
	return fsm.New(), raft.SnapshotMeta{}, nil
}

// WriteStore creates the store of a new epoch in dir, which must not contain a store yet. s must come from
// fsm.State.NextEpoch and therefore has a single member. That member can then start from dir. WriteStore reads the
// store back and returns an error if the stored state differs from s.
func WriteStore(dir string, s *fsm.State) error {
	self := s.Members().Members()[0]
	origin := store.Origin{Index: uint64(s.Applied()), Term: s.Term(), Server: string(self.ID), Addr: self.Peer}
	owner := s.Cluster() + "/" + string(self.ID)
	if err := store.Create(dir, owner, origin, func(w io.Writer) error { return WriteSnapshot(w, s.Image()) }); err != nil {
		return err
	}
	if err := verifyStore(dir, owner, s); err != nil {
		return fmt.Errorf("the new data cannot be read back: %v", err) // not %w, because the advice attached to store errors applies only to existing members
	}
	return nil
}

// verifyStore returns an error unless the store in dir restores to a state equal to want.
func verifyStore(dir, owner string, want *fsm.State) error {
	disk, err := store.Open(dir, owner, false, hclog.NewNullLogger())
	if err != nil {
		return err
	}
	got, _, err := restoreNewestSnapshot(disk)
	if err == nil && got.Digest() != want.Digest() {
		err = errors.New("it differs from what was written")
	}
	return errors.Join(err, disk.Close())
}
