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

// Remains is what the store of a stopped node has.
type Remains struct {
	State *fsm.State // with all entries of the log
	Alone bool       // raft counts no vote but this node's, so it can continue as it is
	// Term and Index are those of the last entry. Of two nodes, the one with the higher term has all
	// accepted entries of the other, even if its index is lower. The index decides between equal terms.
	Term  uint64
	Index id.Index
	// NeverJoined is true if the cluster began empty and certainly never had a second member.
	NeverJoined bool
	// Known has the newest entry that each other node is known to have applied.
	Known map[id.Node]id.Index
	// Archive has the rows and erasures of the entries after the snapshot.
	Archive Sequel
}

// LaterChanges holds the changes in an archive that are newer than the state of its node.
type LaterChanges struct {
	Messages int64          // which the sequel erases
	Undo     archival.Batch // rows that undo the edits of older messages, for the sequel
	Erased   archival.Batch // deletions and erasures, for fsm.State.RepeatErasures
}

// Later reads what an archive has from after the state.
func (r Remains) Later(ctx context.Context, a ArchiveStore) (later LaterChanges, err error) {
	last, end := archival.End(r.State.Applied()), archival.End(math.MaxInt64)
	for at := last; err == nil && end.After(at); {
		var b archival.Batch
		b, at, err = a.Changes(ctx, at, end, 1<<20)
		later.Erased.Erasures = append(later.Erased.Erasures, b.Erasures...)
		for _, row := range b.Rows {
			was, known := r.State.History().Find(row.Place, row.ID) // only a message of the state can be edited
			switch {
			case row.Deleted():
				later.Erased.Rows = append(later.Erased.Rows, row)
			case row.ID.After(last):
				later.Messages++
			case known && was.Text != row.Text:
				row.Message = was
				row.Version.Sub += math.MaxUint32 / 4 // after all events of its entry
				later.Undo.Rows = append(later.Undo.Rows, row)
			}
		}
	}
	return later, err
}

// Sequel is the rows and erasures of some entries. The archive of a stopped node or of a backup needs it to
// continue with a later state, such as that of a new epoch.
type Sequel struct {
	Entries archival.Range
	archival.Batch

	recovered bool // the archive may have rows of entries that the state has never applied
}

// SequelOf returns the empty sequel that begins after a state.
func SequelOf(s *fsm.State) Sequel {
	return Sequel{Entries: archival.Range{After: s.Applied(), Through: s.Applied()}}
}

// Extend adds what has changed until the state s. So the jump of the index in a new epoch is no gap.
//
// The sequel of Remains also erases all messages in that jump. The archive may be newer than the log, and the rights
// to such messages are unknown. The erasure does not depend on the archive's coverage, which may be unreadable.
func (q *Sequel) Extend(b archival.Batch, s *fsm.State) {
	if q.recovered && s.Applied() > q.Entries.Through {
		at := id.Event{Index: s.Applied()}
		q.Erasures = append(q.Erasures, archival.Erasure{Version: at, After: archival.End(q.Entries.Through), Through: at})
		q.recovered = false
	}
	q.Add(b)
	q.Entries.Through = s.Applied()
}

// Coverage returns what becomes of an archive's coverage with the sequel.
func (q *Sequel) Coverage(c archival.Coverage) archival.Coverage {
	c.Gaps = c.Gaps.With(archival.Range{After: c.Through, Through: q.Entries.Through})
	c.Through = q.Entries.Through
	return c.Filled(q.Entries)
}

// Code implements wire.Coded.
func (q *Sequel) Code(x *wire.Coder) {
	wire.Uint(x, &q.Entries.After)
	wire.Uint(x, &q.Entries.Through)
	q.Batch.Code(x)
}

func (q *Sequel) record(c archival.Changes, s *fsm.State) {
	if c.Begins { // no earlier entry has rows
		q.Entries.After = 0
	}
	for _, l := range c.Seed {
		for _, m := range l.Messages {
			q.Rows = append(q.Rows, archival.Row{Place: l.Place, Version: m.ID, Message: m})
		}
	}
	q.Extend(c.Batch, s)
}

// ReadStore reads the store of node self, which must not run. It applies every entry of the
// log, also those that this node never knew to be committed: any of them may have been
// acknowledged, and with the majority gone nobody else can tell. progress is called with
// the entries applied so far and their number.
func ReadStore(ctx context.Context, s store.Store, self id.Node, progress func(done, all uint64)) (Remains, error) {
	state, from, err := newestSnapshot(s)
	if err != nil {
		return Remains{}, err
	}
	last, err := s.Log.LastIndex()
	if err != nil {
		return Remains{}, fmt.Errorf("read the log: %w", err)
	}
	servers, first := from.Configuration.Servers, from.Index+1
	left := Remains{State: state, Term: from.Term, Index: id.Index(from.Index), Alone: true, Archive: SequelOf(state)}
	configured := from.ConfigurationIndex
	for index := first; index <= last && ctx.Err() == nil; index++ {
		var l raft.Log
		if err := s.Log.GetLog(index, &l); err != nil {
			return Remains{}, fmt.Errorf("read entry %d of the log: %w", index, err)
		}
		switch l.Type {
		case raft.LogCommand:
			// The comparison with the leader's state helps no more, because nobody else is left.
			out, err := state.ApplyUnchecked(id.Index(index), l.Term, l.Data)
			if err != nil {
				return Remains{}, err
			}
			left.Archive.record(out.Archive, state)
		case raft.LogConfiguration:
			servers, configured = raft.DecodeConfiguration(l.Data).Servers, index
		}
		left.Term, left.Index = l.Term, id.Index(index)
		progress(index-first+1, last-first+1)
	}
	known, err := integrity.NewWitness(s.Stable)
	if err != nil {
		return Remains{}, err
	}
	left.Known = known.Known()
	left.Archive.recovered = true
	for _, server := range servers {
		left.Alone = left.Alone && (server.Suffrage != raft.Voter || id.Node(server.ID) == self)
	}
	// The state forgets removed members in the end. After that, only raft's first configuration proves
	// that there were none.
	noneForgotten := configured <= 1 || id.Duration(state.Time()) < member.KeepRemoved
	left.NeverJoined = state.Epoch() == 0 && state.Members().Len() <= 1 && noneForgotten
	return left, ctx.Err()
}

// newestSnapshot returns the newest snapshot that can be restored, as raft does at a start.
// The log reaches back to the oldest one. Without a snapshot the state is empty.
func newestSnapshot(s store.Store) (*fsm.State, raft.SnapshotMeta, error) {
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

// WriteStore writes the store of a new epoch into a folder without one. The state must
// come from fsm.State.BeginEpoch, so it has one node, and that node can start with the
// folder. WriteStore reads the store back, and returns an error unless it has the same state.
func WriteStore(dir string, s *fsm.State) error {
	self := s.Members().Members()[0]
	origin := store.Origin{Index: uint64(s.Applied()), Term: s.Term(), Server: string(self.ID), Addr: self.Peer}
	owner := s.Cluster() + "/" + string(self.ID)
	if err := store.Create(dir, owner, origin, func(w io.Writer) error { return WriteSnapshot(w, s.Image()) }); err != nil {
		return err
	}
	if err := checkStore(dir, owner, s); err != nil {
		return fmt.Errorf("the new data cannot be read back: %v", err) // without the store's advice, which is for a member
	}
	return nil
}

// checkStore returns an error unless a node would start from the store in dir with the state want.
func checkStore(dir, owner string, want *fsm.State) error {
	disk, err := store.Open(dir, owner, false, hclog.NewNullLogger())
	if err != nil {
		return err
	}
	got, _, err := newestSnapshot(disk)
	if err == nil && got.Digest() != want.Digest() {
		err = errors.New("it differs from what was written")
	}
	return errors.Join(err, disk.Close())
}
